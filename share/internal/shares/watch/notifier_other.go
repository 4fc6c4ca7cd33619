//go:build !windows

package watch

import "github.com/fsnotify/fsnotify"

// notifier reports the changes in the directories that were added to it.
type notifier = fsnotify.Watcher

func newNotifier() (*notifier, error) { return fsnotify.NewWatcher() }

// BeginTree does nothing, because this system watches each directory by itself.
func (d *dirEvents) BeginTree(root string) {}

// IsReported reports whether the system reports changes in dir under this path. If the directory was added under
// another path before, the system reports them only there. dir must have been added.
func (d *dirEvents) IsReported(dir string) bool {
	id := d.found[dir]
	return id.Ino == 0 || d.named[dirDeviceAndInode(id)] == dir
}
