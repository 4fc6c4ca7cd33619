package report

import (
	"errors"
	"io/fs"

	"github.com/p2pshare/p2pshare/share/names"
)

// Values has the numbers and names that a message mentions. A name that ends in "_bytes" is a size. Control
// characters in texts are escaped.
type Values map[string]any

// Message is an English text for the user, with a key and values from which programs can make a text in
// another language.
type Message struct {
	Text   string // one line, safe for a terminal
	Key    string // such as "add.hidden"; empty: the message has none
	Values Values
	Parts  Sentence // Text with its values; may be nil.
}

// NoteReceiver returns the function that receives the notes for the options NoteMessage and Note, or nil.
func NoteReceiver(noteMessage func(Message), note func(string)) func(Message) {
	if noteMessage != nil || note == nil {
		return noteMessage
	}
	return func(m Message) { note(m.Text) }
}

type keyedError struct {
	error
	key    string
	values Values
}

func (e *keyedError) Unwrap() error { return e.error }

// WithKey returns an error that wraps err and has its text. KeyOf returns the key and the values.
func WithKey(err error, key string, values Values) error { return &keyedError{err, key, values} }

// KeyOf returns the arguments of WithKey for the first error in the chain of err that has a key. If there is
// none, the key is empty.
func KeyOf(err error) (string, Values) {
	if e, ok := errors.AsType[*keyedError](err); ok {
		return e.key, e.values
	}
	return "", nil
}

// ProblemKeyOf returns the Problem.Key for a file that can't be shared or saved because of err, or "".
func ProblemKeyOf(err error) string {
	var keyed interface{ ProblemKey() string }
	if errors.As(err, &keyed) {
		return keyed.ProblemKey()
	}
	bad, isCorrupt := errors.AsType[*CorruptError](err)
	switch {
	case isCorrupt && bad.Modified:
		return "edited"
	case errors.Is(err, names.ErrBadName):
		return "bad_name"
	case errors.Is(err, ErrNotShareable):
		return "not_shareable"
	case errors.Is(err, ErrModified):
		return "modified"
	case errors.Is(err, ErrExists):
		return "exists"
	case errors.Is(err, fs.ErrPermission):
		return "no_permission"
	case errors.Is(err, fs.ErrNotExist):
		return "entry.gone"
	}
	return ""
}
