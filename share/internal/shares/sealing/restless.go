package sealing

import (
	"context"
	"errors"
	"io"
	"os"

	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/seal"
)

// The sizes of all files are fixed before the first one is encrypted. So if one changes, the sealing has to begin again.

const (
	restlessAfter = 2  // a file that has spoilt so many attempts is left out
	triesMax      = 12 // for a directory in which one file after the other changes
)

// errRestless is the reason why a file is left out.
var errRestless = errors.New("it keeps changing")

// changedError is a seal.ErrChanged that knows the path of the file inside the directory.
type changedError struct {
	error
	local string
}

func (e *changedError) Unwrap() error { return e.error }

// SealWithRetries is like Seal, but begins again if a file changes. It leaves out the files of a directory that keep changing,
// and reports them as problems. w must be io.Discard or an empty file.
func SealWithRetries(ctx context.Context, path string, chosen Selection, w io.Writer, progress func(report.Progress)) (seal.Head, *report.Problems, error) {
	spoilt := map[string]int{} // number of attempts, by the path of the file; "" is a single file
	check := chosen.Check
	chosen.Check = func(local string, isDir bool) error {
		switch {
		case spoilt[local] >= restlessAfter:
			return errRestless
		case check != nil:
			return check(local, isDir)
		}
		return nil
	}
	for try := 1; ; try++ {
		head, problems, err := Seal(ctx, path, chosen, w, progress)
		if !errors.Is(err, seal.ErrChanged) || try == triesMax || spoilt[""] == restlessAfter {
			return head, problems, err
		}
		var local string
		if changed, isInDir := errors.AsType[*changedError](err); isInDir {
			local = changed.local
		}
		spoilt[local]++
		if err := discardWritten(w); err != nil {
			return head, problems, err
		}
	}
}

func discardWritten(w io.Writer) error {
	f, isFile := w.(*os.File)
	if !isFile {
		return nil
	}
	_, err := f.Seek(0, io.SeekStart)
	return errors.Join(err, f.Truncate(0))
}
