package watch

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/fsnotify/fsnotify"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"golang.org/x/sys/windows"
)

// notifier reports the changes in the directories that were added to it, like fsnotify.Watcher. But it opens only the root of
// a tree, because Windows lets nobody rename a directory while one below it is open. It is safe for concurrent use.
type notifier struct {
	Events chan fsnotify.Event
	Errors chan error // some changes were not reported

	running sync.WaitGroup // one goroutine for each watch

	mu      sync.Mutex           // guards the fields below
	root    string               // see BeginTree
	watches map[string]*dirWatch // by directory; nil after Close
	added   map[string]bool      // the directories whose changes are reported
	folded  map[string]int       // a path in capitals -> the number of its spellings in added
}

const (
	// watchesMax is the limit for open directories. Each takes a thread, and twice the size of its buffer.
	watchesMax = 512
	// watchAgainAfter is how long a directory is only scanned after its watch has failed.
	watchAgainAfter = time.Minute
)

var errWatchesMax = fmt.Errorf("%d folders are watched already, which is the maximum", watchesMax)

func newNotifier() (*notifier, error) {
	return &notifier{Events: make(chan fsnotify.Event), Errors: make(chan error),
		watches: map[string]*dirWatch{}, added: map[string]bool{}, folded: map[string]int{}}, nil
}

// BeginTree announces that root and directories below it are added next, parents first. They share one watch.
func (d *dirEvents) BeginTree(root string) {
	if d.simulated != nil {
		return
	}

	d.notify.mu.Lock()
	defer d.notify.mu.Unlock()
	d.notify.root = root
}

// IsReported reports whether the system reports all changes in dir, which must have been added. A file server may leave some out.
func (d *dirEvents) IsReported(dir string) bool {
	if d.simulated != nil {
		return true
	}

	d.notify.mu.Lock()
	defer d.notify.mu.Unlock()
	w := d.notify.watches[dir]
	return w == nil || !w.remote // without a watch of its own, it is like its parent
}

// Add begins to report the changes in dir. Calling it again renews a watch that has ended.
func (n *notifier) Add(dir string) error {
	n.mu.Lock()
	w := n.watches[dir]
	known := n.added[dir]
	root := n.root
	if !known {
		n.added[dir] = true
		n.folded[strings.ToUpper(dir)]++
	}
	n.mu.Unlock()
	subtree := disk.IsWithin(dir, root)
	if w == nil && subtree && dir != root && (known || !isLink(dir)) {
		if underWine && !known {
			introduceToWine(dir)
		}
		return nil // the watch of the root covers it
	}
	err := n.renewWatch(w, dir, subtree)
	if err != nil && !known {
		n.Remove(dir)
	}
	return err
}

// isLink reports whether dir is a symbolic link, a junction or a mount point. A watch of a tree does not follow these.
func isLink(dir string) bool {
	info, err := os.Lstat(dir)
	return err == nil && !info.IsDir()
}

// renewWatch opens dir, unless its watch old, which may be nil, is sufficient.
func (n *notifier) renewWatch(old *dirWatch, dir string, subtree bool) error {
	if old != nil {
		select {
		case <-old.ended:
			if old.err != nil && time.Since(old.began) < watchAgainAfter {
				return old.err
			}
		default:
			if (old.subtree || !subtree) && old.isInPlace() {
				return nil
			}
		}
		defer old.stop() // not earlier, or another share would miss changes
	}
	w, err := openDirWatch(dir, subtree || (old != nil && old.subtree))
	if err != nil {
		return err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case n.watches == nil:
		err = fsnotify.ErrClosed
	case old == nil && len(n.watches) >= watchesMax:
		err = errWatchesMax
	}
	if err != nil {
		w.end(err)
		return err
	}
	n.watches[dir] = w
	n.running.Go(func() { n.forwardChanges(w) })
	return nil
}

// Remove ends the reports for dir.
func (n *notifier) Remove(dir string) {
	n.mu.Lock()
	w := n.watches[dir]
	delete(n.watches, dir)
	if key := strings.ToUpper(dir); n.added[dir] {
		delete(n.added, dir)
		n.folded[key]--
		if n.folded[key] == 0 {
			delete(n.folded, key)
		}
	}
	n.mu.Unlock()
	if w != nil {
		w.stop()
	}
}

// Close ends all watches, and closes the channels.
func (n *notifier) Close() {
	n.mu.Lock()
	watches := n.watches
	n.watches = nil
	n.mu.Unlock()
	for _, w := range watches {
		w.stop()
	}
	n.running.Wait()
	close(n.Events)
	close(n.Errors)
}

func (n *notifier) isAdded(dir string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.folded[strings.ToUpper(dir)] > 0
}

// forwardChanges reports the changes of a watch until it is stopped, or fails. The scan that follows a failure renews the watch.
func (n *notifier) forwardChanges(w *dirWatch) {
	for {
		changes, err := w.awaitChanges()
		for _, c := range changes {
			for _, e := range n.makeEvents(w.dir, c) {
				select {
				case n.Events <- e:
				case <-w.stopping:
				}
			}
		}
		if err == nil {
			continue
		}
		goesOn := errors.Is(err, fsnotify.ErrEventOverflow)
		if !goesOn {
			w.end(err)
		}
		select {
		case <-w.stopping:
		default:
			select {
			case n.Errors <- err:
			case <-w.stopping:
			}
		}
		if !goesOn {
			return
		}
	}
}

// underWine is true if Wine stands in for Windows.
var underWine = windows.NewLazySystemDLL("ntdll.dll").NewProc("wine_get_version").Find() == nil

// introduceToWine makes Wine include dir in the watch of its tree. Wine includes a directory when it is first opened, and remembers
// it by its number, with its name at that time. It forgets both only when a watch of the directory itself ends.
func introduceToWine(dir string) {
	if w, err := openDirWatch(dir, false); err == nil {
		w.end(errMoved)
		w.isInPlace() // opens it
	}
}

// shortName matches the second name that Windows gives to a file with a long one, such as PROGRA~1.
var shortName = regexp.MustCompile(`^[^.]{1,6}~[0-9]{1,6}(\.[^.]{1,3})?$`)

// makeEvents returns the events for a change below dir. Windows may name a file as a program has spelled it: by its short name,
// or in another case. The events have the names that a scan finds.
func (n *notifier) makeEvents(dir string, change fsnotify.Event) []fsnotify.Event {
	path := dir
	for name := range strings.SplitSeq(change.Name, `\`) {
		dir = path
		if !n.isAdded(dir) {
			return nil
		}
		path = filepath.Join(dir, name)
		if shortName.MatchString(name) {
			path, _ = findSpelling(path)
			if path == "" { // it is gone, so only a scan of dir can tell what it was
				return []fsnotify.Event{{Name: dir, Op: change.Op}}
			}
		}
	}
	events := []fsnotify.Event{{Name: path, Op: change.Op}}
	// These two cases need no search. Under Wine, a search keeps a program from removing the directory that it has just emptied.
	switch {
	case change.Has(fsnotify.Remove):
		return events
	case change.Op == fsnotify.Write && n.isAdded(path):
		return nil // one of its entries has changed, which has an event of its own
	}
	switch spelled, isDir := findSpelling(path); {
	case change.Op == fsnotify.Write && isDir:
		return nil
	case spelled != "" && spelled != path:
		events = append(events, fsnotify.Event{Name: spelled, Op: change.Op})
	}
	return events
}

// findSpelling returns path with the last name as it is on the disk, or "" if there is no such file.
func findSpelling(path string) (spelled string, isDir bool) {
	name, err := windows.UTF16PtrFromString(path)
	if err != nil {
		return "", false
	}
	var found windows.Win32finddata
	search, err := windows.FindFirstFile(name, &found)
	if err != nil {
		return "", false
	}
	windows.FindClose(search)
	return filepath.Join(filepath.Dir(path), windows.UTF16ToString(found.FileName[:])), found.FileAttributes&windows.FILE_ATTRIBUTE_DIRECTORY != 0
}
