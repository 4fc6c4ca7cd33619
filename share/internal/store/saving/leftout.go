package saving

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"syscall"

	"github.com/p2pshare/p2pshare/node/kit/errno"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/seal"
)

// ErrInTheWay means that the target exists and can't be replaced, even on request, for example because it is
// a directory and not a file. Such errors also match ErrExists.
var ErrInTheWay = errors.New("the existing item can't be replaced")

// InTheWay is an error that matches ErrInTheWay. Its text names the existing item and explains the conflict,
// for example "a is a directory, but a file must be saved there".
type InTheWay string

func (e InTheWay) Error() string { return string(e) }

func (e InTheWay) Is(target error) bool { return target == ErrInTheWay || target == report.ErrExists }

type saveError struct {
	name   string // escaped; empty after WithoutName
	reason string
	err    error
}

func (e *saveError) Error() string {
	if e.name == "" {
		return e.reason
	}
	return e.name + " can't be saved: " + e.reason
}

func (e *saveError) Unwrap() error { return e.err }

// Is makes errors.Is match errno.NameTooLong on every system if the name is too long.
func (e *saveError) Is(target error) bool {
	return target == errno.NameTooLong && e.reason == disk.LongName
}

// Explain converts a system error about one file to an error that users understand.
func Explain(name string, err error) error {
	if err == nil || errors.As(err, new(*saveError)) {
		return err
	}
	if why := disk.Reason(err); why != "" {
		return &saveError{names.Escape(name), why, err}
	}
	return err
}

// WithoutName returns err without the name that Explain has put before its reason, for a line that has this name already.
func WithoutName(name string, err error) error {
	if e, ok := err.(*saveError); ok && e.name == names.Escape(name) {
		return &saveError{reason: e.reason, err: e.err}
	}
	return err
}

// ConcernsOneFile reports whether err concerns only one file, so that others can still be saved.
func ConcernsOneFile(err error) bool {
	if bad, ok := errors.AsType[*report.CorruptError](err); ok {
		return bad.Modified
	}
	switch {
	case errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded):
		return false
	case errors.Is(err, report.ErrExists) || errors.Is(err, report.ErrRefused) || errors.Is(err, fs.ErrExist) || errors.Is(err, syscall.EFBIG):
		return true
	case errors.Is(err, seal.ErrDamaged):
		return true
	case errors.Is(err, report.ErrNoSpace) || errors.Is(err, errno.ReadOnly):
		return false
	}
	return errors.As(err, new(*saveError))
}

// skipFileOrFail records that a file can't be saved, so that the download can continue with the other files. If
// err also affects other files, skipFileOrFail returns it instead.
func (t *Tree) skipFileOrFail(e names.Entry, err error) (fatal error) {
	err = Explain(string(e.Path), err)
	if (t.store != nil && !t.SkipBad) || (!ConcernsOneFile(err) && !t.isFileUnavailable(err)) {
		return t.addDirToExistsError(err)
	}
	why := err.Error()
	var bad *report.CorruptError
	if words, ok := errors.AsType[*saveError](err); ok {
		why = words.reason
		if why == disk.LongName {
			why += ": download it separately with --path, and set a shorter name with -o"
		}
	} else if errors.As(err, &bad) {
		why = bad.Reason
	}
	t.Missing.Add(e.Size)
	if t.listing != nil || (bad == nil && !errors.Is(err, report.ErrNotFound)) { // see NewTree
		t.Problems.Add(report.Problem{Path: names.Escape(string(e.Path)), Why: why, Key: report.ProblemKeyOf(err)})
	}
	t.job.Meter.Held(e.Size)
	return nil
}

// skipFileOrFail is like that of Tree. In a new directory, it removes what an interrupted download has saved of another version, which
// would later count as an edit.
func (f *filler) skipFileOrFail(file *fetch.SmallFile, why error) (fatal error) {
	if err := f.tree.skipFileOrFail(file.Entry, why); err != nil || !f.tree.isResumed() {
		return err
	}

	if f.root.Remove(file.Local) == nil { // usually there is no such file
		f.tree.disk.MarkChanged(path.Dir(file.Local))
	}
	return nil
}

// isFileUnavailable reports whether err means that no source has this file, although there are sources for other
// files.
func (t *Tree) isFileUnavailable(err error) bool {
	if !errors.Is(err, report.ErrNotFound) {
		return false
	}
	live, _, _ := t.job.Sources.Current()
	return len(live) > 0
}

// CheckComplete returns an error that names the first missing file, if any.
func (t *Tree) CheckComplete() error {
	t.Problems.Mu.Lock()
	defer t.Problems.Mu.Unlock()
	if t.Problems.Count == 0 {
		return nil
	}
	first := t.Problems.First[0]
	if t.Problems.Count == 1 {
		return fmt.Errorf("%s: %w: %s: %s", names.Escape(t.Target), report.ErrPartial, first.Path, first.Why)
	}
	return fmt.Errorf("%s: %w: %s: %s, and %d more", names.Escape(t.Target), report.ErrPartial, first.Path, first.Why, t.Problems.Count-1)
}

func (t *Tree) noneSavedError() error {
	first := t.Problems.First[0]
	return fmt.Errorf("%s: none of its files can be saved: %s: %s", names.Escape(t.Target), first.Path, first.Why)
}
