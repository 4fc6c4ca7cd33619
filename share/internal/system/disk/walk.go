package disk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// WalkEntry is an entry that is to be shared.
type WalkEntry struct {
	Local string     // path on disk, relative to the root, with '/'
	Path  names.Path // path in the listing
	Dir   bool       // a directory; Visit gets it only if it is empty, or if Passing is true
	Link  bool       // a symbolic link; Info describes its target
	Real  string     // like Local, but without links; empty if Local has none
	Info  fs.FileInfo

	Passing bool  // a non-empty directory that has an attributes line (see DirAttrs); Visit is called with it before its entries
	trouble error // reason why the entry can't be read, or nil
}

// Walker visits a directory in the order of its listing, which is sorted by the bytes of the whole path. To
// get this order, it sorts the entries of each directory by name, as if the name of a directory that is not
// empty ended in '/'.
type Walker struct {
	moved renamedDir // see Rules.AfterRename

	Root    *os.Root
	Hidden  bool
	Exclude []Pattern                                      // patterns of entries to leave out; the ignore files can't include these entries again
	Skip    func(local string, id Identity, dir bool) bool // returns true for entries that must never be shared
	Problem func(report.Problem)                           // called for each entry that can't be shared, but not for entries that the user has excluded
	Omitted func(local string)                             // if set, called for each entry that is left out without being a problem, maybe twice
	Visit   func(WalkEntry) error
	Enter   func(local string) // if set, called before a directory is read
	// IsTransient, if set, returns true for files that will soon be gone. They are left out, and are no problem unless it reports one.
	IsTransient func(local string, problem func(report.Problem)) bool
	// Inherited has the rules of other directories.
	Inherited Inherited
	// Includes, if set, returns false for entries that are left out without being a problem.
	Includes func(p names.Path, isDir bool) bool
	// Only, if set, limits the walk: it returns the names to visit in a directory. An entry need not exist.
	Only func(dir string) []string
	// Visits, if set, also limits the walk: it returns false for the entries that are not looked at, unless a pattern of the
	// visited ones reaches them through a link.
	Visits func(local string) bool
	// LinkToHidden, if set, is called for each symbolic link to a directory that is left out as hidden, maybe twice. Such a link
	// is then left out too.
	LinkToHidden func(local string)
	// Keep, if set, is called for an entry that can't be read at the moment. It shares the entries that the
	// previous version of the share had at this path, and reports whether there were any.
	Keep func(l UnreadableEntry) (bool, error)
	// Unreadable, if set, takes the place of Keep and Problem for such an entry. It is called once, whether that is a file or not.
	Unreadable func(UnreadableEntry)
	// Directory, if set, is called for each readable directory that is no link, in case the caller knows that it lacks entries.
	Directory func(_ UnreadableEntry, isOnOtherDevice bool)
	// Meant, if set, is called for each directory, and for each path that a symbolic link leads to. It returns an error if
	// the entry must be left out because it is restricted to fewer people than the share.
	Meant func(local string) error

	Mounted []string // paths where another disk was mounted at the previous walk
	Mounts  []string // set by Walk: paths where another disk is mounted now, and the paths in Mounted whose disk is missing
	// HiddenCount is set by Walk: number of hidden files and directories that are left out because Hidden is false.
	HiddenCount int
	Away        bool // set by Walk: the disk at a path in Mounted or Mounts is missing or was replaced
	// Disk, if set, is called with each directory where a disk is mounted. It returns an error if a different
	// disk was mounted there before.
	Disk func(local string) error

	// Links, if set, gets the targets of the symbolic links that are neither left out nor below another link, by their paths.
	Links map[string]string

	Ignores *IgnoreFiles // records the ignore files; may be nil

	excluded *patterns       // patterns of Exclude
	above    *patterns       // patterns of the ignore files in Inherited.Above
	ctx      context.Context // context of Walk
	linked   linkedDirs
	through  linkedRules
	surveyed *surveyedNames
}

// isExcluded reports whether rules exclude the entry at the path local.
func (w *Walker) isExcluded(local string, dir bool, ignored *patterns) bool {
	seen := names.Normalize(local)
	if w.excluded.excludesPath(seen, dir) {
		return true
	}

	file := ignored.findExcludingFile(seen, dir)
	if file == nil {
		return (w.Inherited.Excludes != nil && w.Inherited.Excludes(local, dir)) || w.through.excludes(local, dir)
	}
	w.noteIgnored(local, dir, file)
	return true
}

func (w *Walker) noteIgnored(local string, dir bool, by *patterns) {
	if by.above.Dir != "" && w.Inherited.NoteIgnored != nil {
		w.Inherited.NoteIgnored(local, dir, by.above)
	}
}

var errUnmounted = errors.New("its disk is no longer mounted")

// checkAndRecordMount adds the directory local to w.Mounts if a disk is mounted there now, or was at the previous walk.
// onOtherDisk is true if the directory and its parent are on different disks. If the disk is missing or was replaced,
// checkAndRecordMount sets w.Away and returns an error.
func (w *Walker) checkAndRecordMount(local string, onOtherDisk bool) error {
	was := slices.Contains(w.Mounted, local)
	if onOtherDisk || was {
		w.Mounts = append(w.Mounts, local)
	}
	if was && !onOtherDisk {
		w.Away = true
		return errUnmounted
	}
	if onOtherDisk && w.Disk != nil {
		if err := w.Disk(local); err != nil {
			w.Away = true
			return err
		}
	}
	return nil
}

// recordVanishedMounts records and returns the mount points in dir that have disappeared together with their disk. The last
// argument lists the entries that still exist.
func (w *Walker) recordVanishedMounts(dir string, ignored *patterns, there []*WalkEntry) (gone []*WalkEntry) {
	for _, local := range w.Mounted {
		if path.Dir(local) != dir || slices.ContainsFunc(there, func(e *WalkEntry) bool { return e.Local == local }) {
			continue
		}
		p, err := names.ParsePath(local)
		if err == nil && !w.isExcluded(local, true, ignored) {
			gone = append(gone, &WalkEntry{Local: local, Path: p, trouble: w.checkAndRecordMount(local, false)})
		}
	}
	return gone
}

// UnreadableEntry is an entry that exists, but can't be read at the moment.
type UnreadableEntry struct {
	Path  names.Path
	Local string
	Why   error
	Dir   bool // true: the entries below Path can't be read; false: the entry at Path itself can't be read
	// leaveOut reports whether the ignore patterns exclude a path below Path.
	leaveOut func(p names.Path, dir bool) bool
}

// forEachSharedChild calls each() for every entry of the directory dir ("." or "a/b") that belongs to the share, in any
// order. It stops when each() returns false. It returns the ignore patterns that apply in dir. seen is as in openDir.
func (w *Walker) forEachSharedChild(dir string, seen Identity, ignored *patterns, each func(WalkEntry) bool) (*patterns, error) {
	if w.Enter != nil {
		w.Enter(dir)
	}
	// Looking up names relative to their directory, not to the root, saves opening and closing the directory
	// for each name.
	in, now, err := w.openDir(dir, seen)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	names, err := w.readDirNames(in, dir, now)
	if err != nil {
		return nil, err
	}
	base := ""
	if dir != "." {
		base = dir + "/"
	}
	ignored, err = w.loadIgnorePatterns(in, base, names, ignored)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if err := w.ctx.Err(); err != nil {
			return nil, err
		}
		if w.Visits != nil && !w.Visits(base+name) && !w.through.mayReach(base+name) {
			continue
		}
		if c, ok := w.decideWhetherToShare(in, base, name, ignored); ok && !each(c) {
			break
		}
	}
	return ignored, nil
}

// errHidden is returned by statInRoot for a file that file managers hide because of its attribute.
var errHidden = errors.New("hidden")

// statInRoot follows links, but never out of the root.
func (w *Walker) statInRoot(in *os.Root, base, name string) (info fs.FileInfo, link bool, err error) {
	info, err = LstatIn(in, name)
	if err == nil && !w.Hidden && osfile.IsHidden(info) {
		return nil, false, errHidden
	}
	if err == nil && info.Mode()&fs.ModeSymlink != 0 {
		info, err = StatIn(w.Root, base+name)
		link = true
	}
	return info, link, err
}

// isHidden reports whether file managers hide the name. macOS stores the icon of a folder in a file whose
// name is "Icon" and a carriage return; each folder of Dropbox and Google Drive has one.
func isHidden(name string) bool { return strings.HasPrefix(name, ".") || name == "Icon\r" }

// isInternalFileName reports whether name is one that this program uses for its own files: ignore files, partial files, and all
// names that begin with ".p2pshare-". The copies of sent files in the folder of the web interface are an example. Only the name
// is checked, not who has created the file.
func isInternalFileName(name string) bool {
	return IsIgnoreFile(name) || HasPartialName(name) || strings.HasPrefix(name, ".p2pshare-")
}

// decideWhetherToShare decides whether to share one directory entry. It reports a problem if the entry is left out for
// a reason that the user did not choose.
func (w *Walker) decideWhetherToShare(in *os.Root, base, name string, ignored *patterns) (WalkEntry, bool) {
	local := base + name
	switch {
	case isInternalFileName(name):
		return w.omitEntry(local)
	case !w.Hidden && isHidden(name):
		w.countHidden(local, ignored)
		return w.omitEntry(local)
	}
	info, link, err := w.statInRoot(in, base, name)
	real := ""
	if err == nil {
		real = w.findRealPath(local, link)
	}
	switch {
	case err == errHidden:
		w.countHidden(local, ignored)
		return w.omitEntry(local)
	case err == nil && w.isExcluded(local, info.IsDir(), ignored), err != nil && (w.isExcluded(local, false, ignored) || w.isExcluded(local, true, ignored)):
		return w.omitEntry(local)
	case err == nil && w.isExcludedByRealPath(local, real, link, info.IsDir()):
		return w.omitEntry(local)
	case err == nil && link && info.IsDir() && w.leavesOutAsHidden(real):
		delete(w.linked.at, local)
		w.LinkToHidden(local)
		return w.omitEntry(local)
	case err == nil && link && w.isSyncedLinkToHidden(local, real):
		delete(w.linked.at, local)
		w.countHidden(local, ignored)
		return w.omitEntry(local)
	case !w.includesEntry(local, info) && !isCircle(local, real): // no list of paths has a circle
		return w.omitEntry(local)
	case link && err != nil && !mayBeTemporary(err):
		w.Problem(w.explainUnusableLink(local, err))
		return WalkEntry{}, false
	case errors.Is(err, fs.ErrNotExist): // deleted since the directory was read
		return WalkEntry{}, false
	case err == nil && !info.IsDir() && w.IsTransient != nil && w.IsTransient(local, w.Problem):
		return w.omitEntry(local)
	case err == nil && w.Skip(local, IdentityOf(info), info.IsDir()):
		w.Problem(report.Problem{Path: names.Escape(local), Why: "it is in a p2pshare data directory", Key: KeyDataDirectory})
		return WalkEntry{}, false
	case err == nil && !info.IsDir() && !osfile.IsRegular(info):
		w.Problem(report.Problem{Path: names.Escape(local), Why: "it is " + DescribeMode(info.Mode()), Key: "not_shareable"})
		return WalkEntry{}, false
	}
	p, bad := names.ParsePath(local)
	if bad == nil && err == nil && info.IsDir() && w.Meant != nil {
		bad = w.Meant(local)
	}
	if bad == nil {
		bad = w.checkRealPath(real, link)
	}
	if bad != nil {
		w.Problem(report.ProblemOf(local, bad))
		return WalkEntry{}, false
	}
	if err != nil {
		return WalkEntry{Local: local, Path: p, trouble: err}, true
	}
	if w.Inherited.NoteIncluded != nil {
		w.Inherited.NoteIncluded(local, info.IsDir())
	}
	if link {
		w.recordLink(in, local, p)
	}
	return WalkEntry{Local: local, Path: p, Dir: info.IsDir(), Link: link, Real: real, Info: CompactInfo(info)}, true
}

// includesEntry asks w.Includes. info is nil if the entry can't be read.
func (w *Walker) includesEntry(local string, info fs.FileInfo) bool {
	if w.Includes == nil {
		return true
	}
	p, err := names.ParsePath(local)
	switch {
	case err != nil:
		return false
	case info == nil:
		return w.Includes(p, false) || w.Includes(p, true)
	}
	return w.Includes(p, info.IsDir())
}

func (w *Walker) omitEntry(local string) (WalkEntry, bool) {
	if w.Omitted != nil {
		w.Omitted(local)
	}
	return WalkEntry{}, false
}

func (w *Walker) countHidden(local string, ignored *patterns) {
	if !w.isExcluded(local, false, ignored) && !w.isExcluded(local, true, ignored) {
		w.HiddenCount++
	}
}

// mayBeTemporary reports whether err is a disk or permission error, which may be temporary. Errors about the
// target of a link do not count.
func mayBeTemporary(err error) bool {
	var number syscall.Errno
	return errors.As(err, &number) && !errors.Is(err, fs.ErrNotExist) && number != syscall.ENOTDIR && number != syscall.ELOOP
}

// Walk visits all entries below the root until ctx ends. It returns the first error of Visit, or of reading
// the root itself. Other directories that can't be read are reported as problems.
func (w *Walker) Walk(ctx context.Context) error {
	w.excluded = newPatterns("", w.Exclude, nil)
	w.ctx = ctx
	w.linked = linkedDirs{at: map[string]string{}, ignored: map[string]*patterns{}, deep: map[string]bool{}}
	info, err := StatIn(w.Root, ".")
	if err != nil {
		return err
	}
	w.above, err = w.readIgnoreFilesAbove()
	if err != nil {
		return err
	}
	w.surveyed = &surveyedNames{began: time.Now(), dirs: map[string]cachedNames{}}
	w.through = w.findLinkedRules()

	err = w.walkDir(".", w.above, []Identity{IdentityOf(info)})
	if closed, ok := errors.AsType[*closedDir](err); ok {
		return closed.err
	}
	return err
}

// sortedEntry is an entry of a directory with its place in the listing. An entry that can't be read may be a file
// or a directory, so it has two places: one with a '/' at the end of the key, and one without.
type sortedEntry struct {
	*WalkEntry
	key   string // sort key: Path, with a '/' at the end where the walk visits the entry as a directory
	empty bool
	last  bool  // true for the second of the two places of an entry that can't be read
	kept  *bool // for an entry that can't be read: true if files of the previous version stay shared; both places of the entry in the sort order use this variable
}

// closedDir is the error for a directory that can't be read. None of its entries was visited.
type closedDir struct{ err error }

func (e *closedDir) Error() string { return e.err.Error() }

func (w *Walker) isFatalWalkError(err error) bool {
	return w.ctx.Err() != nil || errors.Is(err, report.ErrIgnoreFile)
}

// walkDir visits one directory. The argument chain contains this directory and its parent directories, because a
// symbolic link to one of them would cause an endless walk.
func (w *Walker) walkDir(dir string, ignored *patterns, chain []Identity) error {
	var entries []*WalkEntry // allocated one by one, so that the memory of each is free after its visit
	ignored, err := w.forEachSharedChild(dir, chain[len(chain)-1], ignored, func(c WalkEntry) bool {
		entries = append(entries, &c)
		return true
	})
	delete(w.surveyed.dirs, dir)
	if err != nil && w.isFatalWalkError(err) {
		return err
	}
	if err != nil {
		return &closedDir{err}
	}
	entries = append(entries, w.recordVanishedMounts(dir, ignored, entries)...)
	order := make([]sortedEntry, 0, len(entries))
	spelled := map[names.Path]string{} // paths for which an entry has another spelling on the disk; each with the entry that is shared
	for _, c := range entries {
		if string(c.Path) != c.Local {
			spelled[c.Path] = ""
		}
		f := sortedEntry{WalkEntry: c, key: string(c.Path)}
		if c.Dir {
			id := IdentityOf(c.Info)
			if slices.ContainsFunc(chain, id.SameFile) {
				w.Problem(report.Problem{Path: names.Escape(c.Local), Why: Circle, Key: "entry.circle"})
				continue
			}
			holds, err := w.hasSharedEntry(c.Local, ignored, append(slices.Clip(chain), id))
			if !c.Link {
				err = cmp.Or(err, w.checkAndRecordMount(c.Local, id.Dev != chain[len(chain)-1].Dev))
			}
			if w.Directory != nil && err == nil && !c.Link {
				w.Directory(w.describeUnreadable(c, true, ignored), id.Dev != chain[len(chain)-1].Dev)
			}
			switch {
			case err != nil && w.isFatalWalkError(err):
				return err
			case err != nil:
				f.trouble = err
			case holds:
				f.key += "/"
			default:
				f.empty = true
			}
		}
		if f.trouble != nil {
			f.kept = new(bool)
			order = append(order, f)
			f.key = string(c.Path) + "/"
			f.last = true
		}
		order = append(order, f)
		// Visit a directory with an unusual mode as well, so that the attributes get its mode. Leave it out
		// if it can't be read, unless w.Keep may share its previous entries.
		if c.Dir && !f.empty && (f.trouble == nil || w.Keep != nil) && DirAttrs(c.Path, c.Info.Mode()).Path != "" {
			passing := *c
			passing.Passing = true
			order = append(order, sortedEntry{WalkEntry: &passing, key: string(c.Path)})
		}
	}
	// If two names have the same path in the listing, only the first is shared, so the order must be the same
	// on every system.
	slices.SortFunc(order, func(a, b sortedEntry) int {
		if c := strings.Compare(a.key, b.key); c != 0 {
			return c
		}
		return strings.Compare(a.Local, b.Local)
	})
	for _, f := range order {
		if first, ok := spelled[f.Path]; ok && first == "" && !f.Passing { // the choice must not depend on modes
			spelled[f.Path] = f.Local
		}
	}
	for i, f := range order {
		if other, ok := spelled[f.Path]; ok && other != f.Local {
			if !f.Passing {
				w.Problem(report.Problem{Path: names.Escape(f.Local), Why: fmt.Sprintf("its name differs from %s only in Unicode spelling", names.Escape(other)), Key: "entry.same_name"})
			}
			continue
		}
		switch {
		case f.Passing:
			err = w.Visit(*f.WalkEntry)
		case f.trouble != nil:
			err = w.keepAndReportUnreadable(f, ignored)
		case f.Dir && !f.empty && f.Link && w.isRepeatedLink(f.Local):
		case f.Dir && !f.empty:
			err = w.walkDir(f.Local, ignored, append(slices.Clip(chain), IdentityOf(f.Info)))
			if closed, ok := errors.AsType[*closedDir](err); ok {
				f.trouble = closed.err
				f.kept = new(bool)
				f.last = true
				err = w.keepAndReportUnreadable(f, ignored)
			}
		default:
			err = w.Visit(*f.WalkEntry)
			order[i] = sortedEntry{} // free the memory, because visiting all files can take long
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// keepAndReportUnreadable handles an entry that can't be read. If the previous version of the share had entries at this
// path, they stay shared. If it is unknown whether f is a directory or a file, keepAndReportUnreadable is called twice,
// because the listing sorts directories and files differently.
func (w *Walker) keepAndReportUnreadable(f sortedEntry, ignored *patterns) error {
	if errors.Is(f.trouble, fs.ErrNotExist) {
		return nil // deleted in the meantime
	}
	if w.Unreadable != nil {
		if f.last {
			w.Unreadable(w.describeUnreadable(f.WalkEntry, true, ignored))
		}
		return nil
	}
	if w.Keep != nil {
		kept, err := w.Keep(w.describeUnreadable(f.WalkEntry, f.last, ignored))
		if err != nil {
			return err
		}
		*f.kept = *f.kept || kept
	}
	if f.last {
		p := report.ProblemOf(f.Local, f.trouble)
		p.Kept = *f.kept
		w.Problem(p)
	}
	return nil
}

func (w *Walker) describeUnreadable(e *WalkEntry, isDir bool, ignored *patterns) UnreadableEntry {
	return UnreadableEntry{Path: e.Path, Local: e.Local, Why: e.trouble, Dir: isDir, leaveOut: func(p names.Path, dir bool) bool {
		name := path.Base(string(p))
		return (!w.Hidden && isHidden(name)) || IsIgnoreFile(name) || w.isExcluded(string(p), dir, ignored)
	}}
}

// KeyDataDirectory is the key of the problem of an entry that Walker.Skip refuses.
const KeyDataDirectory = "data_directory"

// Circle is the reason for leaving out a symbolic link that points to one of its parent directories. The
// share has all files without the link.
const Circle = "the symbolic link points to a parent folder"

// hasSharedEntry reports whether a walk would visit at least one entry of dir. If not, dir is shared as an empty
// directory, and the problems of its entries are reported to w.Problem.
func (w *Walker) hasSharedEntry(dir string, ignored *patterns, chain []Identity) (found bool, err error) {
	var problems []report.Problem
	quiet := *w
	quiet.Only = nil
	quiet.Problem = func(p report.Problem) { problems = append(problems, p) }
	_, err = quiet.forEachSharedChild(dir, chain[len(chain)-1], ignored, func(c WalkEntry) bool {
		// A directory counts as an entry, unless it is a link to a parent directory.
		found = !c.Dir || !slices.ContainsFunc(chain, IdentityOf(c.Info).SameFile)
		if !found {
			quiet.Problem(report.Problem{Path: names.Escape(c.Local), Why: Circle, Key: "entry.circle"})
		}
		return !found
	})
	if err != nil || found {
		return found, err
	}
	for _, p := range problems {
		w.Problem(p)
	}
	w.HiddenCount = quiet.HiddenCount
	return false, nil
}

// LeavesOut reports whether the ignore patterns exclude e, or one of its parent directories below u.Path.
func (u UnreadableEntry) LeavesOut(e names.Entry) bool {
	if u.leaveOut == nil { // it is known to be a file
		return e.Path != u.Path || e.Kind != names.KindFile
	}
	for i := len(u.Path) + 1; i < len(e.Path); i++ {
		if e.Path[i] == '/' && u.leaveOut(e.Path[:i], true) {
			return true
		}
	}
	return len(e.Path) > len(u.Path) && u.leaveOut(e.Path, e.Kind == names.KindDir)
}

// ReadDir is like os.ReadDir, but returns no entries and no error for a missing directory.
func ReadDir(dir string) ([]fs.DirEntry, error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return entries, err
}

// NamesIn returns the names of the entries of a directory in root, in the Unicode form of listings (NFC).
func NamesIn(root *os.Root, dir string) []string {
	entries, _ := ReadNames(root, dir) // the directory may not exist yet
	for i := range entries {
		entries[i] = names.NFC(entries[i])
	}
	return entries
}

// ReadNames returns the sorted names of the entries of a directory in root, in the Unicode form of the disk. It returns each
// name once, although the system may list an entry twice if it is replaced meanwhile.
func ReadNames(root *os.Root, dir string) ([]string, error) {
	d, err := OpenFileIn(root, dir, os.O_RDONLY)
	if err != nil {
		return nil, err
	}
	defer d.Close()
	all, err := d.Readdirnames(-1) // ReadDir would also read the file information of each entry
	slices.Sort(all)
	return slices.Compact(all), err
}
