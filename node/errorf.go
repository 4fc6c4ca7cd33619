package node

import "fmt"

// FormattedError is the result of Errorf.
type FormattedError struct {
	Format string
	Args   []any

	err error
}

// Errorf is like fmt.Errorf, but keeps its arguments, so that a screen can show a name in place of a peer's ID.
func Errorf(format string, args ...any) error {
	return &FormattedError{Format: format, Args: args, err: fmt.Errorf(format, args...)}
}

func (e *FormattedError) Error() string { return e.err.Error() }
func (e *FormattedError) Unwrap() error { return e.err }
