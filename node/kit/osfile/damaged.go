package osfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"
)

// DamagedMark follows the original name in the name of a damaged file that was set aside. The commands status and doctor
// list the files of the data directory that have it, until the user deletes them.
const DamagedMark = ".damaged"

// DamagedName returns an unused name under which the damaged file name can be kept.
func DamagedName(name string) string { return MarkedName(name, DamagedMark) }

// MarkedName returns an unused name that consists of name, mark and the time.
func MarkedName(name, mark string) string {
	first := name + mark + time.Now().Format("-20060102-150405")
	for unused, n := first, 2; ; unused, n = fmt.Sprintf("%s-%d", first, n), n+1 {
		if _, err := os.Lstat(unused); err != nil {
			return unused
		}
	}
}

// SetAside renames a damaged file, so that the next write does not replace it and the user learns of it.
func SetAside(name string) error { return Rename(name, DamagedName(name)) }

// LoadJSON returns the value in a JSON file that this program has written. If the file is missing, the value is zero.
// It is also zero after an error. If the file can't be decoded, or has more than limit bytes, LoadJSON sets it aside.
func LoadJSON[T any](name string, limit int64) (T, error) {
	var value, zero T
	err := ReadJSON(name, limit, &value)
	if err == nil {
		return value, nil
	}
	if errors.Is(err, fs.ErrNotExist) {
		return zero, nil
	}
	if failed, ok := errors.AsType[*fs.PathError](err); ok && failed.Op == "open" { // the content may be intact
		return zero, err
	}
	return zero, errors.Join(fmt.Errorf("%s is damaged: %w", name, err), SetAside(name))
}
