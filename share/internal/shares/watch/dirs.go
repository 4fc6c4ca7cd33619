package watch

import (
	"errors"
	"fmt"
	"iter"
	"syscall"

	"github.com/fsnotify/fsnotify"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// dirEvents requests the system's notifications of changes in up to dirsMax directories. Only the watcher's
// loop, and the scan that the loop waits for, may use it.
type dirEvents struct {
	notify *notifier      // nil: the system reports no changes
	failed error          // why notify is nil
	uses   map[string]int // directory -> number of shares that need its notifications
	budget *entryBudget   // nil: the entries of a directory cost nothing

	found  map[string]disk.Identity // directory -> its identity when it was added
	remote map[uint64]bool          // device number -> true if other computers may change files on the disk
	named  map[dirNumber]string     // path under which the system reports the changes of a directory that has several

	simulated chan fsnotify.Event // replaces notify if Simulated is set
}

// newDirEvents starts the system's notifications. The caller must call Close.
func newDirEvents() dirEvents {
	d := dirEvents{uses: map[string]int{}, found: map[string]disk.Identity{}, remote: map[uint64]bool{}, named: map[dirNumber]string{}}
	if Simulated != nil {
		d.simulated = make(chan fsnotify.Event, simulatedMax)
		return d
	}
	d.notify, d.failed = newNotifier()
	d.budget = processBudget
	return d
}

// Close ends all notifications. Unlike the other methods, any goroutine may call it.
func (d *dirEvents) Close() {
	if d.notify != nil {
		d.notify.Close()
		d.budget.refundNotifier(d.notify)
	}
}

// dirNumber identifies a directory that may have several paths, for example because of a bind mount.
type dirNumber struct{ dev, ino uint64 }

func dirDeviceAndInode(id disk.Identity) dirNumber { return dirNumber{id.Dev, id.Ino} }

// forgetWatchedPath lets another path of the directory get the notifications, when it is added again.
func (d *dirEvents) forgetWatchedPath(dir string) {
	if at := dirDeviceAndInode(d.found[dir]); d.named[at] == dir {
		delete(d.named, at)
	}
	delete(d.found, dir)
	d.budget.refundDir(d.notify, dir)
}

// IsRemote reports whether dir is on a disk that other computers may change without a notification here. dir
// must have been added before.
func (d *dirEvents) IsRemote(dir string) bool {
	dev := d.found[dir].Dev
	remote, known := d.remote[dev]
	if !known {
		remote = disk.IsRemote(dir)
		d.remote[dev] = remote
	}
	return remote
}

var errDirsMax = fmt.Errorf("it has more than %d folders, which is the maximum for watching", dirsMax)

// Add requests notifications for dir. The parameter more is true if the share had no notifications for dir
// before. Add is called for each directory at each scan, because the system's notifications end when a
// directory is moved. After errOverBudget, the caller must release dir if it has added it before.
func (d *dirEvents) Add(dir string, more bool) error {
	if d.simulated != nil {
		Simulated(dir, d.simulated)
		return nil
	}
	if d.notify == nil {
		return d.failed
	}
	if d.uses[dir] == 0 && len(d.uses) >= dirsMax {
		return errDirsMax
	}

	if err := d.budget.chargeDir(d.notify, dir); err != nil {
		return err
	}
	if err := d.notify.Add(dir); err != nil {
		if d.budget != nil {
			d.notify.Remove(dir) // closes the entries that kqueue has opened so far; it fails if there are none
			d.budget.refundDir(d.notify, dir)
		}
		if errors.Is(err, syscall.ENOSPC) { // the limit of inotify
			return errors.New("the system's limit for watched folders is reached (sysctl fs.inotify.max_user_watches)")
		}
		return err
	}

	if more {
		d.uses[dir]++
	}
	if _, known := d.found[dir]; !known {
		d.found[dir], _ = disk.Identify(dir)
	}
	if at := dirDeviceAndInode(d.found[dir]); d.named[at] == "" {
		d.named[at] = dir
	}
	return nil
}

// HasOutgrownBudget counts the entries of the added directories again, because kqueue opens each new entry automatically.
func (d *dirEvents) HasOutgrownBudget() bool {
	if d.budget == nil {
		return false
	}
	for dir := range d.found {
		if d.IsRemote(dir) { // it may not respond, and its frequent scans call Add anyway
			continue
		}
		if errors.Is(d.budget.chargeDir(d.notify, dir), errOverBudget) { // a scan reports the other errors
			return true
		}
	}
	return false
}

// DropStale ends the notifications for directories that were replaced or moved, so that Add requests them again.
// Otherwise the system would report the directories below a renamed one by their old paths, and a later
// Release of an old path would also end the notifications for the new one.
func (d *dirEvents) DropStale(dirs iter.Seq[string]) {
	for dir := range dirs {
		was, known := d.found[dir]
		if !known {
			continue
		}
		if now, err := disk.Identify(dir); err == nil && (now.Ino == 0 || now.SameFile(was)) {
			continue
		}
		d.forgetWatchedPath(dir)
		d.notify.Remove(dir) // ignore the error: the watch has already ended if the directory itself was renamed
	}
}

// Release records that one share no longer needs the notifications for dir. If no other share needs them,
// they end.
func (d *dirEvents) Release(dir string) {
	d.uses[dir]--
	if d.uses[dir] > 0 {
		return
	}
	delete(d.uses, dir)
	d.forgetWatchedPath(dir)
	if d.notify != nil {
		d.notify.Remove(dir) // ignore the error: the watch of a deleted directory has already ended
	}
}
