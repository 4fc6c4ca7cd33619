package disk

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// trySetTime sets the modification time without looking up the file's name, which takes longer than the change itself. It needs
// Linux 5.8. The access time is set as well; see Attrs.SetTime.
func trySetTime(f *os.File, t time.Time) (set bool) {
	modified, err := unix.TimeToTimespec(t)
	times := []unix.Timespec{unix.NsecToTimespec(time.Now().UnixNano()), modified}
	return err == nil && unix.UtimesNanoAt(int(f.Fd()), "", times, unix.AT_EMPTY_PATH) == nil
}
