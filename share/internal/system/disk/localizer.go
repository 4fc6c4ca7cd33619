package disk

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/p2pshare/p2pshare/share/names"
)

// Localizer maps the paths of one listing to local paths, one at a time, so that no two files of the listing
// become the same local file. It is not safe for concurrent use.
//
// Call Path with every path of the listing, in the listing's order, even for files that are not needed. The
// result then depends only on the listing, so that a resumed or partial download gives each file the same
// name. If the names of siblings collide, the first one keeps its name.
//
// In a listing, other paths may come between a directory "a" and its files, because "a.txt" sorts before
// "a/b". Therefore the Localizer compares each name with all earlier names in the same directory. It stores a
// hash of each of these names, about 40 bytes, until the listing has left the directory. If the system allows
// all names (the zero value of System), it stores nothing.
type Localizer struct {
	sys System
	// The function There, if set, returns the names of the existing entries of a local directory. The
	// directory is "" or ends in '/'. If the name of an existing entry differs from one in the listing only
	// in spelling, both may mean the same file. The existing file belongs to the user and must not be
	// overwritten, so the new one gets a number in its name.
	There func(dir string) []string

	Last names.Path // the last mapped path; not set if the disk supports all names (sys is the zero value), because paths are then not changed
	dirs []localDir // directories that contain the path in the field Last, beginning with the root
}

// localDir is a parent directory of the path that was mapped last.
type localDir struct {
	name  string                  // name of the directory in the listing; "" for the root
	local string                  // local path with a '/' at the end; "" for the root
	taken map[siblingKey]struct{} // keys of the local names that are in use
	// own contains the names of entries that existed before the download, and ownKeys the keys of these
	// names.
	own     map[string]struct{}
	ownKeys map[siblingKey]struct{}
	// next is the first number to try for a colliding name, by the key of that name. Without it, the time for
	// a malicious directory would grow with the square of its size.
	next map[siblingKey]int
}

// siblingKey is the same for all names that could mean the same file. It is a hash, so that long names need
// no more memory than short ones. The hash is cryptographic, so that a publisher can't construct names that
// collide.
type siblingKey [16]byte

// NewLocalizer returns a Localizer for one listing that is saved on a disk with the rules of sys.
func NewLocalizer(sys System) *Localizer {
	return &Localizer{sys: sys, dirs: []localDir{{}}}
}

// Path returns the local path of p, with '/' as separator and relative to the directory where the listing is
// saved. renamed is true if the local path differs from p. Path returns an error if p does not sort after the
// previous path, because the listing is then not sorted.
func (l *Localizer) Path(p names.Path) (local string, renamed bool, err error) {
	if l.sys == (System{}) {
		return string(p), false, nil
	}
	if p <= l.Last {
		return "", false, fmt.Errorf("listing is not sorted: \"%s\" after \"%s\"",
			names.EscapeCut(string(p), 80), names.EscapeCut(string(l.Last), 80))
	}
	if l.Last == "" {
		l.dirs = l.dirs[:0]
		l.enterDir("", "")
	}
	l.Last = p

	parts := strings.Split(string(p), "/")
	above := parts[:len(parts)-1]
	name := parts[len(parts)-1]
	depth := 1 // number of directories in l.dirs that also contain p
	for depth < len(l.dirs) && depth <= len(above) && l.dirs[depth].name == above[depth-1] {
		depth++
	}
	clear(l.dirs[depth:])
	l.dirs = l.dirs[:depth]
	for _, dir := range above[depth-1:] {
		parent := &l.dirs[len(l.dirs)-1]
		l.enterDir(dir, parent.local+parent.reserveLocalName(l.sys, dir)+"/")
	}
	dir := &l.dirs[len(l.dirs)-1]
	local = dir.local + dir.reserveLocalName(l.sys, name)
	return local, local != string(p), nil
}

// enterDir adds a directory to l.dirs. The argument name is its name in the listing, and local its path on this
// machine.
func (l *Localizer) enterDir(name, local string) {
	d := localDir{name: name, local: local, taken: map[siblingKey]struct{}{}, next: map[siblingKey]int{}}
	if l.There != nil && l.sys.FoldCase && !l.sys.respells {
		d.own = map[string]struct{}{}
		d.ownKeys = map[siblingKey]struct{}{}
		for _, own := range l.There(local) {
			d.own[own], d.ownKeys[nameCollisionKey(own)] = struct{}{}, struct{}{}
		}
	}
	l.dirs = append(l.dirs, d)
}

// reserveLocalName returns an unused local name for a new entry of the directory, and marks it as used.
func (d *localDir) reserveLocalName(sys System, name string) string {
	local, _ := sys.Name(names.Name(name))
	key := nameCollisionKey(local)
	if d.hasCollision(key, local) {
		local, key = d.numberedName(local)
	}
	d.taken[key] = struct{}{}
	return local
}

// hasCollision reports whether the given local name collides with the name of an earlier sibling, or with a
// differently spelled name of an existing entry. Two names collide if some file systems treat them as equal.
func (d *localDir) hasCollision(key siblingKey, local string) bool {
	if _, taken := d.taken[key]; taken {
		return true
	}
	_, taken := d.ownKeys[key]
	_, itself := d.own[local]
	return taken && !itself
}

// NumberedName returns name with a number, for example "README (2).md". It shortens a name that would be too
// long. The first file has no number, so a number below 2 leaves name unchanged.
func NumberedName(name string, number int) string {
	if number < 2 {
		return name
	}
	stem, ext := splitForNumber(name)
	return fmt.Sprintf("%s (%d)%s", stem, number, ext)
}

// MarkedName inserts a mark such as " (ann)" before the extension of a name, and shortens a name that would be too long. The
// extension of "a.tar.gz" is ".tar.gz", and "Dr. Who" has none.
func MarkedName(name, mark string) string {
	stem, ext := splitExt(name)
	if strings.Contains(ext, " ") {
		stem = name
		ext = ""
	}
	if archive, ok := strings.CutSuffix(stem, ".tar"); ok && archive != "" {
		stem = archive
		ext = ".tar" + ext
	}
	return cutBytes(stem, max(0, names.NameBytesMax-len(mark)-len(ext))) + mark + ext
}

// splitForNumber splits name where a number such as " (2)" can be inserted. It shortens name if the number
// would not fit.
func splitForNumber(name string) (stem, ext string) {
	const numberBytesMax = len(" (10000000)")
	stem, ext = splitExt(name)
	return cutBytes(stem, names.NameBytesMax-len(ext)-numberBytesMax), ext
}

// numberedName returns name with the first free number, for example "README (2).md".
func (d *localDir) numberedName(name string) (string, siblingKey) {
	stem, ext := splitForNumber(name)
	counter := nameCollisionKey(stem + "/" + ext) // the '/' makes this key differ from the key of any name
	for i := max(d.next[counter], 2); ; i++ {
		local := fmt.Sprintf("%s (%d)%s", stem, i, ext)
		key := nameCollisionKey(local)
		if !d.hasCollision(key, local) {
			d.next[counter] = i + 1
			return local, key
		}
	}
}

// nameCollisionKey returns the same key for all names that some file system treats as equal. File systems differ:
// NTFS compares upper-case letters by a table of its own, APFS folds case, and HFS+ also ignores invisible
// characters. Some names therefore get a number that they would not need on this disk.
func nameCollisionKey(name string) siblingKey {
	sum := sha256.Sum256([]byte(names.Caseless(name)))
	return siblingKey(sum[:])
}

// splitExt splits name before its last dot. If that dot is at the start or far from the end, the name has no
// extension.
func splitExt(name string) (stem, ext string) {
	const extBytesMax = 32
	i := strings.LastIndexByte(name, '.')
	if i <= 0 || len(name)-i > extBytesMax {
		return name, ""
	}
	return name[:i], name[i:]
}
