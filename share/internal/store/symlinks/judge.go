package symlinks

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"sort"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

const (
	// hopsMax is the number of links that one path may pass. It is the limit of os.Root, and below those of all systems.
	hopsMax = 8
	// targetBytesMax is the limit of macOS.
	targetBytesMax = 1023
	// roundsMax limits the work for a publisher whose links fail one after the other. After that, all are copies.
	roundsMax = 32
	// spareLinks is the number of links that a directory may have beyond one for each entry.
	spareLinks = 1000
)

// Disk describes the directory in which the links are to be made. The zero value is an empty one that allows all names.
type Disk struct {
	System   disk.System
	HasNone  bool              // it can't store links
	Links    map[string]string // the targets of the links that it has, by their paths
	Replaced map[string]bool   // those of Links that will give way
	Occupied map[string]bool   // paths with files or directories that will not give way to a link
	Edited   map[string]bool   // files that will keep another content than the listed one
}

// Accepted is a link that may be made.
type Accepted struct {
	Link
	Real  string  // the file or directory that it leads to, by a path without links
	Files []Alias // the listed files at and below Path

	hops int
}

// Alias is a listed file that needs no copy, because a link leads to it.
type Alias struct {
	Path string
	Real string // as in Accepted
}

// Verdict is the result of Judge. The zero value has no links.
type Verdict struct {
	Links   []*Accepted // each one after those that it passes
	Copies  []string    // sorted paths of refused links that are in the listing
	LeftOut int         // number of refused links that are not, such as those to a parent directory

	Files, Size int64 // totals of the aliases

	byPath map[string]*Accepted
}

// At returns the link with this path, or nil.
func (v *Verdict) At(p string) *Accepted { return v.byPath[p] }

// Covering returns the link at or above a path, or nil. Nothing may be written at a path that has one.
func (v *Verdict) Covering(p string) *Accepted {
	if len(v.byPath) == 0 {
		return nil
	}
	return v.byPath[findAtOrAbove(v.byPath, p)]
}

// findAtOrAbove returns the key that is p or one of its parent directories, or "".
func findAtOrAbove[V any](set map[string]V, p string) string {
	for ; p != "." && p != "/"; p = path.Dir(p) {
		if _, found := set[p]; found {
			return p
		}
	}
	return ""
}

// Judge returns the claimed links that may stand in for their entries. The entries are all that will be saved, with the paths
// that they get on the disk, and sorted by these. It trusts nothing about the claims. If all other entries are saved as files
// and directories, then:
//
//   - each entry can be read at its path, with its listed content;
//   - a link to a directory shows no further files, except through links to directories, which a listing may leave out;
//   - no link leads out, even after other versions were saved in the same directory. A target climbs with ".." only out of
//     real directories, and none of these becomes a link while that target is on the disk.
func Judge(entries []names.Entry, claimed []Link, d Disk) Verdict {
	j := &judgment{entries: entries, disk: d, targets: map[string]string{}}
	claims := j.selectClaims(claimed)
	j.admitClaims(claims)

	accepted := j.checkAll()
	for round := 1; len(accepted) < len(j.targets); round++ { // a refused link becomes a copy, which changes what others lead to
		maps.DeleteFunc(j.targets, func(at, _ string) bool { return accepted[at] == nil || round == roundsMax })
		accepted = j.checkAll()
	}

	return j.summarize(claims, accepted)
}

type judgment struct {
	entries []names.Entry
	disk    Disk
	targets map[string]string // of the links that are not refused yet, by their paths

	// These depend on targets.
	reached map[string]place // where the links lead
	leaves  []names.Entry    // the files that are not below a link
}

// selectClaims returns the claims that name a place in a real directory, sorted by path.
func (j *judgment) selectClaims(claimed []Link) []Link {
	targets := map[string]string{}
	for _, l := range claimed {
		p, err := names.ParsePath(l.Path)
		isValid := err == nil && string(p) == l.Path && !disk.HasPartialName(l.Path) && !disk.IsIgnoreFile(path.Base(l.Path))
		if isValid && j.isDir(path.Dir(l.Path)) {
			targets[l.Path] = l.Target
		}
	}

	var claims []Link
	for _, at := range slices.Sorted(maps.Keys(targets)) {
		if findAtOrAbove(targets, path.Dir(at)) == "" {
			claims = append(claims, Link{at, targets[at]})
		}
	}
	return claims
}

// admitClaims fills j.targets with the links for which the disk has a place.
func (j *judgment) admitClaims(claims []Link) {
	if j.disk.HasNone || len(claims) > len(j.entries)+spareLinks {
		return
	}

	climbed := listClimbedDirs(j.disk.Links)
	spellings := j.countSpellings(claims)
	for _, l := range claims {
		_, isLink := j.disk.Links[l.Path]
		_, isRenamed := j.disk.System.Name(names.Name(path.Base(l.Path)))
		switch {
		case l.Target == "" || path.IsAbs(l.Target) || len(l.Target) > targetBytesMax:
		case isRenamed || spellings[names.Caseless(l.Path)] > 1:
		case j.disk.Occupied[l.Path] || j.isBelowStayingLink(l.Path):
		case !isLink && climbed[names.Caseless(l.Path)]:
		default:
			j.targets[l.Path] = l.Target
		}
	}
}

// listClimbedDirs returns the caseless paths that the targets enter before their last "..".
func listClimbedDirs(links map[string]string) map[string]bool {
	climbed := map[string]bool{}
	for at, target := range links {
		dir := path.Dir(at)
		var entered []string
		for part := range strings.SplitSeq(target, "/") {
			dir = path.Join(dir, part)
			if part != ".." {
				entered = append(entered, dir)
				continue
			}
			for _, p := range entered {
				climbed[names.Caseless(p)] = true
			}
			entered = nil
		}
	}
	return climbed
}

// countSpellings returns how many paths of entries, directories and links have each caseless form, if the disk ignores case.
func (j *judgment) countSpellings(claims []Link) map[string]int {
	if !j.disk.System.FoldCase {
		return nil
	}

	seen := map[string]bool{}
	counts := map[string]int{}
	add := func(p string) {
		for ; p != "." && !seen[p]; p = path.Dir(p) {
			seen[p] = true
			counts[names.Caseless(p)]++
		}
	}
	for _, e := range j.entries {
		add(string(e.Path))
	}
	for _, l := range claims {
		add(l.Path)
	}
	return counts
}

func (j *judgment) isBelowStayingLink(p string) bool {
	above := findAtOrAbove(j.disk.Links, path.Dir(p))
	return above != "" && !j.disk.Replaced[above]
}

// checkAll returns the links in j.targets that are right if all of them are made.
func (j *judgment) checkAll() map[string]*Accepted {
	if len(j.targets) == 0 {
		return nil
	}

	j.reached = map[string]place{}
	j.leaves = j.leaves[:0]
	for _, e := range j.entries {
		if e.Kind == names.KindFile && findAtOrAbove(j.targets, path.Dir(string(e.Path))) == "" {
			j.leaves = append(j.leaves, e)
		}
	}

	accepted := map[string]*Accepted{}
	for at, target := range j.targets {
		if l := j.checkLink(Link{at, target}); l != nil {
			accepted[at] = l
		}
	}
	return accepted
}

// checkLink returns nil unless l gives exactly the entries that are listed at and below its path.
func (j *judgment) checkLink(l Link) *Accepted {
	end, ok := j.followLink(l.Path, 1)
	if !ok {
		return nil
	}

	accepted := &Accepted{Link: l, Real: end.path, hops: end.hops}
	listed := FindEntries(j.entries, l.Path)
	isAltered := end.isAltered
	matched := 0
	for _, e := range listed {
		rest := strings.TrimPrefix(string(e.Path)[len(l.Path):], "/")
		at, ok := j.walkPath(end, rest, 0)
		if !ok || !j.hasContent(at, e) {
			return nil
		}
		isAltered = isAltered || at.isAltered
		if e.Kind == names.KindFile {
			accepted.Files = append(accepted.Files, Alias{string(e.Path), at.path})
			matched += len(FindEntries(j.leaves, path.Join(end.path, rest)))
		}
	}

	leadsToParent := end.path == "." || strings.HasPrefix(l.Path, end.path+"/")
	isCircle := leadsToParent && len(listed) == 0
	showsMore := matched != len(FindEntries(j.leaves, end.path))
	if (showsMore && !isCircle) || (isAltered && !j.hasStayingLink(l.Path)) {
		return nil
	}
	return accepted
}

func (j *judgment) hasContent(at place, e names.Entry) bool {
	if e.Kind == names.KindDir || at.isDir {
		return e.Kind == names.KindDir && at.isDir
	}
	found, _ := FindEntry(j.entries, at.path)
	found.Path = e.Path
	return found == e
}

func (j *judgment) hasStayingLink(p string) bool {
	_, isLink := j.disk.Links[p]
	return isLink && !j.disk.Replaced[p]
}

// isAltered reports whether the user has something else at a path than the publisher.
func (j *judgment) isAltered(p string) bool {
	return j.disk.Edited[p] || (j.hasStayingLink(p) && j.disk.Links[p] != j.targets[p])
}

// place is where a path has led so far.
type place struct {
	path      string // it has no links
	isDir     bool
	hops      int  // number of links on the way
	isAltered bool // the user has changed something on the way
}

// followLink returns where a link leads. depth is the number of links that are being followed, including this one.
func (j *judgment) followLink(at string, depth int) (place, bool) {
	if end, isKnown := j.reached[at]; isKnown {
		return end, true
	}
	if depth > hopsMax {
		return place{}, false
	}

	end, ok := j.walkPath(place{path: path.Dir(at), isDir: true}, j.targets[at], depth)
	end.hops++
	if !ok || end.hops > hopsMax {
		return place{}, false
	}
	j.reached[at] = end
	return end, true
}

// walkPath resolves a relative path, which may be empty, as a disk does.
func (j *judgment) walkPath(at place, text string, depth int) (_ place, ok bool) {
	if text == "" {
		return at, true
	}

	for part := range strings.SplitSeq(text, "/") {
		switch {
		case !at.isDir:
			return at, false
		case part == "" || part == ".":
		case part != "..":
			at, ok = j.enterName(at, part, depth)
			if !ok {
				return at, false
			}
		case at.path == "." || at.hops > 0: // after a link, ".." depends on the system and on later versions
			return at, false
		default:
			at.path = path.Dir(at.path)
		}
	}
	return at, true
}

func (j *judgment) enterName(dir place, name string, depth int) (_ place, ok bool) {
	p := path.Join(dir.path, name)
	next := place{path: p}
	if _, isLink := j.targets[p]; isLink {
		next, ok = j.followLink(p, depth+1)
	} else {
		next.isDir = j.isDir(p)
		ok = next.isDir || IsListed(j.entries, p)
	}

	next.hops += dir.hops
	next.isAltered = next.isAltered || dir.isAltered || j.isAltered(p)
	return next, ok && next.hops <= hopsMax
}

func (j *judgment) isDir(p string) bool {
	found := FindEntries(j.entries, p)
	return p == "." || (len(found) > 0 && (found[0].Kind == names.KindDir || string(found[0].Path) != p))
}

func (j *judgment) summarize(claims []Link, accepted map[string]*Accepted) Verdict {
	v := Verdict{byPath: accepted}
	for _, l := range claims {
		listed := FindEntries(j.entries, l.Path)
		switch {
		case accepted[l.Path] != nil:
			v.Links = append(v.Links, accepted[l.Path])
			v.Files += int64(len(accepted[l.Path].Files))
			for _, e := range listed {
				v.Size += e.Size
			}
		case len(listed) > 0:
			v.Copies = append(v.Copies, l.Path)
		default:
			v.LeftOut++
		}
	}

	slices.SortStableFunc(v.Links, func(a, b *Accepted) int { return cmp.Compare(a.hops, b.hops) })
	return v
}

// IsListed reports whether the sorted entries have one at or below a path.
func IsListed(entries []names.Entry, p string) bool { return len(FindEntries(entries, p)) > 0 }

// FindEntry returns the one of the sorted entries that has this path.
func FindEntry(entries []names.Entry, p string) (names.Entry, bool) {
	found := FindEntries(entries, p)
	if len(found) == 0 || string(found[0].Path) != p {
		return names.Entry{}, false
	}
	return found[0], true
}

// FindEntries returns the one of the sorted entries that is at p, or those below it.
func FindEntries(entries []names.Entry, p string) []names.Entry {
	if p == "." {
		return entries
	}

	search := func(from string) int {
		return sort.Search(len(entries), func(i int) bool { return string(entries[i].Path) >= from })
	}
	if i := search(p); i < len(entries) && string(entries[i].Path) == p {
		return entries[i : i+1]
	}
	return entries[search(p+"/"):search(p+"0")] // '0' follows '/'
}

// SortEntries sorts entries for Judge, after their paths were changed to those on a disk.
func SortEntries(entries []names.Entry) {
	slices.SortFunc(entries, func(a, b names.Entry) int { return cmp.Compare(a.Path, b.Path) })
}
