package spelling

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

// entry is what the disk has at a path whose parent is real.
type entry struct {
	kind   entryKind
	target string // the absolute path that a link or a miscased name stands for
}

type entryKind int

const (
	unknown entryKind = iota // its disk does not respond
	missing
	file
	directory
	link
	miscased
)

// reader asks the disk about each entry once.
type reader struct {
	entries map[string]entry
	dirs    map[string]*dirNames // a nil value: the directory distinguishes letter case
	stamps  map[string]stamp     // of the directories whose known entries were all read
	links   []string             // those that RefreshFiles has listed
	watch   *watchdog            // nil: the reader waits for any disk
}

func newReader() *reader {
	return &reader{entries: map[string]entry{}, dirs: map[string]*dirNames{}, stamps: map[string]stamp{}}
}

// readEntry must have been called for the parent of path first.
func (r *reader) readEntry(path string) entry {
	e, isRead := r.entries[path]
	if isRead {
		return e
	}

	dir := filepath.Dir(path)
	switch parent := r.entries[dir]; {
	case dir == path:
		e = describeRoot(path)
	case parent.kind == directory:
		r.watch.call(path, func() { e = r.readFromDisk(path) })
	case parent.kind != unknown:
		e.kind = missing
	}

	r.entries[path] = e
	return e
}

func describeRoot(root string) entry {
	isDrive := strings.HasSuffix(filepath.VolumeName(root), ":")
	if upper := strings.ToUpper(root); isDrive && upper != root {
		return entry{miscased, upper}
	}
	return entry{kind: directory}
}

func (r *reader) readFromDisk(path string) entry {
	info, err := os.Lstat(path)
	if err != nil {
		return entry{kind: missing}
	}
	if name := r.findNameOnDisk(path, info); name != filepath.Base(path) {
		return entry{miscased, filepath.Join(filepath.Dir(path), name)}
	}

	switch {
	case osfile.IsLink(info):
		return readLink(path)
	case info.IsDir():
		return entry{kind: directory}
	}
	return entry{kind: file}
}

func readLink(path string) entry {
	target, err := os.Readlink(path)
	if err != nil || strings.HasPrefix(target, `\\?\Volume`) { // Windows has mounted a disk or a cloud folder there
		return entry{kind: directory}
	}

	isFromRootOfDrive := !filepath.IsAbs(target) && strings.HasPrefix(target, string(filepath.Separator))
	goesBack := strings.Contains(strings.TrimLeft(target, `./\`), "..") // only the disk knows the parent of another link
	if isFromRootOfDrive || goesBack {
		if real, err := filepath.EvalSymlinks(path); err == nil {
			target = real
		}
	}

	if !filepath.IsAbs(target) {
		target = filepath.Join(filepath.Dir(path), target)
	}
	return entry{link, filepath.Clean(target)}
}
