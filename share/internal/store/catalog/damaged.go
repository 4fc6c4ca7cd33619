package catalog

import (
	"errors"
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"

	bbolterrors "go.etcd.io/bbolt/errors"
)

// ErrDamaged is matched by *DamagedError.
var ErrDamaged = errors.New("the catalog is damaged")

// DamagedError is returned when the file of the catalog is damaged. Stop using the catalog, and call Repair
// before the next Open.
type DamagedError struct {
	Path string
	Err  error
}

func (e *DamagedError) Error() string {
	return fmt.Sprintf("%s, the catalog of what this device shares, is damaged: %v", e.Path, e.Err)
}

func (e *DamagedError) Is(target error) bool { return target == ErrDamaged }
func (e *DamagedError) Unwrap() error        { return e.Err }

var (
	errTruncated = errors.New("the file was truncated")
	errBadRecord = errors.New("a record is invalid")
)

func asBadRecord(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", errBadRecord, err)
}

// isDamagedFileError reports whether an error of Open means that the file is damaged.
func isDamagedFileError(err error) bool {
	signs := []error{errTruncated, errBadRecord, bbolterrors.ErrInvalid, bbolterrors.ErrChecksum, bbolterrors.ErrVersionMismatch}
	return slices.ContainsFunc(signs, func(e error) bool { return errors.Is(err, e) })
}

// damageFound has the damage that was found while the catalog was in use.
type damageFound struct {
	signal chan struct{} // closed when err is set

	mu  sync.Mutex
	err error // guarded by mu: a *DamagedError; nil: none
}

func (d *damageFound) get() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.err
}

// Damaged returns a channel that is closed when a damaged page was found. Damage returns the error then.
func (c *Catalog) Damaged() <-chan struct{} { return c.db.damage.signal }

// Damage returns a *DamagedError if a damaged page was found.
func (c *Catalog) Damage() error { return c.db.damage.get() }

// runDetectingDamage runs a transaction. At a damaged page, bbolt panics or reads from an invalid address.
// runDetectingDamage then returns an error, and runs no more transactions, because they could spread the damage.
func (d database) runDetectingDamage(transaction func() error) (err error) {
	if err := d.damage.get(); err != nil {
		return err
	}
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		r := recover()
		if r == nil {
			return
		}
		if !isDamagedPagePanic(r) {
			panic(r)
		}
		d.damage.mu.Lock()
		defer d.damage.mu.Unlock()
		if d.damage.err == nil {
			d.damage.err = &DamagedError{d.Path(), fmt.Errorf("%v", r)}
			close(d.damage.signal)
		}
		err = d.damage.err
	}()
	err = translateClosedError(transaction())
	if errors.Is(err, errBadRecord) && !errors.Is(err, ErrDamaged) { // the pages are intact, so other transactions may continue
		return &DamagedError{d.Path(), err}
	}
	return err
}

// isDamagedPagePanic reports whether the panic r comes from a damaged page, and not from a mistake in our code. Two panics
// count: a read from an invalid address other than nil, and a panic in a function of bbolt. Only the deferred function that has
// recovered r may call isDamagedPagePanic.
func isDamagedPagePanic(r any) bool {
	if _, fault := r.(interface{ Addr() uintptr }); fault {
		return true
	}
	callers := make([]uintptr, 32)
	frames := runtime.CallersFrames(callers[:runtime.Callers(1, callers)])
	panicked := false
	for {
		f, more := frames.Next()
		if panicked && !strings.HasPrefix(f.Function, "runtime.") {
			return strings.HasPrefix(f.Function, "go.etcd.io/bbolt")
		}
		panicked = panicked || f.Function == "runtime.gopanic"
		if !more {
			return false
		}
	}
}
