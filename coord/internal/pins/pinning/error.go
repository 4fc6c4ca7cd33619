package pinning

import (
	"fmt"

	"github.com/p2pshare/p2pshare/share"
	sharereport "github.com/p2pshare/p2pshare/share/report"
)

// Error explains to a user why a pin was not made or removed.
type Error struct {
	Cause   error // for errors.Is; may be nil
	Message string
	Parts   sharereport.Sentence // Message with its values; may be nil
	Hint    string               // what a user of the commands can do

	Kind, Key string // as in the errors of the HTTP API
	Values    share.Values
}

// The values of Error.Kind that clients act on.
const (
	kindEmpty       = "pin_empty"
	kindPinConflict = "pin_conflict"
	kindDenied      = "denied"

	kindHomeFolder = "pin_home_folder"
	kindOpenGroup  = "pin_open_group"
)

// Errorf returns an Error without a hint. Text from other peers in args must be escaped.
func Errorf(cause error, format string, args ...any) *Error {
	return &Error{Cause: cause, Message: fmt.Sprintf(format, args...), Parts: sharereport.Sentencef(format, args...)}
}

func (e *Error) Error() string { return e.Message }
func (e *Error) Unwrap() error { return e.Cause }

// WithHint sets the hint, and returns e.
func (e *Error) WithHint(format string, args ...any) *Error {
	e.Hint = fmt.Sprintf(format, args...)
	return e
}

// OfKind sets the kind, and returns e.
func (e *Error) OfKind(kind string) *Error {
	e.Kind = kind
	return e
}

// WithKey sets the key and the values, and returns e.
func (e *Error) WithKey(key string, values share.Values) *Error {
	e.Key = key
	e.Values = values
	return e
}
