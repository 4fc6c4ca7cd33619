package symlinks

import (
	"cmp"
	"crypto/sha256"
	"path"
	"runtime"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// Link is a symbolic link in a directory. Both fields have '/' as separator.
type Link struct {
	Path   string
	Target string // the text of the link; empty: the publisher does not reveal it
}

// A link is a line of the attributes whose path no listing can contain, so that earlier releases pass it on and ignore it:
//
//	{"path":"..p2p-part/bin/tool/..p2p-part/.up.p2p-part/lib/run","mtime":0,"mode":0}
//
// The paths of all such lines sort from FirstLine up to, but not including, AfterLines.
const (
	FirstLine  = disk.AttrsRoot + "/"
	AfterLines = disk.AttrsRoot + "0"

	targetMark = "/" + string(disk.AttrsRoot) + "/"
)

// standIns has names for the components of a target that a path can't have.
var standIns = [][2]string{{"..", ".up.p2p-part"}, {".", ".here.p2p-part"}, {"", ".empty.p2p-part"}}

func swapComponents(target string, from, to int) string {
	parts := strings.Split(target, "/")
	for i, part := range parts {
		for _, pair := range standIns {
			if part == pair[from] {
				parts[i] = pair[to]
			}
		}
	}
	return strings.Join(parts, "/")
}

// formatLine returns the line of l. It has no path if l can't be written, for example because it is too long.
func formatLine(l Link) disk.Attrs {
	text := string(FirstLine) + l.Path
	if l.Target != "" {
		text += targetMark + swapComponents(l.Target, 0, 1)
	}

	p, err := names.ParsePath(text)
	if err != nil {
		return disk.Attrs{}
	}
	return disk.Attrs{Path: p}
}

// FormatLines returns the sorted lines of the links.
func FormatLines(links []Link) (lines []disk.Attrs) {
	for _, l := range links {
		if line := formatLine(l); line.Path != "" {
			lines = append(lines, line)
		}
	}
	slices.SortFunc(lines, func(a, b disk.Attrs) int { return cmp.Compare(a.Path, b.Path) })
	return lines
}

// ParseLine returns the link of a line. ok is false if the line describes something else.
func ParseLine(line disk.Attrs) (l Link, ok bool) {
	text, ok := strings.CutPrefix(string(line.Path), string(FirstLine))
	at, target, _ := strings.Cut(text, targetMark)
	if target != "" {
		target = swapComponents(target, 1, 0)
	}
	return Link{at, target}, ok
}

// Publish returns the links that go with a listing, in the order of their lines, and Verdict.Size. found has the targets by the
// paths of the links. A link that Judge refuses loses its target, which may have the name of a hidden or excluded entry.
func Publish(entries []names.Entry, found map[string]string) (links []Link, linkedSize int64) {
	for at, target := range found {
		l := Link{at, target}
		if formatLine(l).Path == "" {
			l.Target = ""
		}
		links = append(links, l)
	}

	verdict := Judge(entries, links, Disk{})
	links = nil
	for _, l := range verdict.Links {
		links = append(links, l.Link)
	}
	for _, at := range verdict.Copies {
		links = append(links, Link{Path: at})
	}

	var published []Link
	for _, line := range FormatLines(links) {
		l, _ := ParseLine(line)
		published = append(published, l)
	}
	return published, verdict.Size
}

// Resolve returns the path that p stands for, if links has the targets by the paths of the links. It only reads their texts, so
// the result is a claim like them.
func Resolve(links map[string]string, p string) string {
	for range hopsMax {
		at := findAtOrAbove(links, p)
		if links[at] == "" {
			break
		}
		p = path.Join(path.Dir(at), links[at], p[len(at):])
	}
	return p
}

// ForDownload returns the links below the directory part, as this system would make them there. part may be empty, or behind a
// link.
func ForDownload(links []Link, part names.Path) (inside []Link) {
	targets := map[string]string{}
	for _, l := range links {
		targets[l.Path] = l.Target
	}
	prefix := strings.TrimPrefix(Resolve(targets, path.Clean(string(part)))+"/", "./")

	for _, l := range links {
		at, isInside := strings.CutPrefix(l.Path, prefix)
		if runtime.GOOS == "windows" && l.Target != "" { // its links can't have empty components
			l.Target = path.Clean(l.Target)
		}
		if isInside {
			inside = append(inside, Link{at, l.Target})
		}
	}
	return inside
}

// VersionOf returns what stands for a link in records of contents. No file has this ID, because it is another kind of hash.
func VersionOf(target string) content.ID { return sha256.Sum256([]byte(target)) }
