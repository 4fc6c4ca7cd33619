package exclusion

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Findings are the entries of a directory that the user may not expect to be left out, or to be included. The zero value is
// ready, and safe for concurrent use. A nil *Findings records nothing.
type Findings struct {
	mu    sync.Mutex
	first map[cause][]string // guarded by mu: the first entries, sorted; those of directories end in '/'
}

// entriesNamed is how many entries a message names.
const entriesNamed = 5

type cause struct {
	kind causeKind
	path string // of the share or the ignore file
}

type causeKind int

const (
	excludedByShare causeKind = iota
	ignoredAbove
	movedInside
	onceExcluded
	privateDownload
	linkToHidden
)

// wordings has the key and the text of each kind of cause. The arguments are the entries and the path of the cause.
var wordings = map[causeKind]struct{ key, format string }{
	excludedByShare: {"add.excluded_by_share", "left out, as in your share %[2]s: %[1]s; to pass one on, name its own path"},
	ignoredAbove:    {"add.ignored_above", "left out by %[2]s: %[1]s; to pass one on, name its own path"},
	movedInside:     {"add.excluded_moved", "still left out after a folder was renamed: %[1]s"},
	onceExcluded:    {"add.once_excluded", "included, although your earlier share %[2]s left it out: %[1]s"},
	privateDownload: {"add.private_included", "included, although it was sent to you privately: %[1]s"},
	linkToHidden:    {"add.link_to_hidden", "symbolic links to hidden folders are left out: %[1]s; to pass one on, name its own path"},
}

// NotePrivateDownload records that a private download is included.
func (f *Findings) NotePrivateDownload(local string, isDir bool) {
	f.note(cause{kind: privateDownload}, local, isDir)
}

// NoteLinkToHidden records that a symbolic link is left out because it leads to a hidden directory.
func (f *Findings) NoteLinkToHidden(local string) { f.note(cause{kind: linkToHidden}, local, false) }

// noteFirstMatch reports whether one of the rules matches an entry.
func (f *Findings) noteFirstMatch(rules []rule, local string, isDir bool) bool {
	for _, r := range rules {
		if r.matches(local, isDir) {
			f.note(r.cause, local, isDir)
			return true
		}
	}
	return false
}

func (f *Findings) note(c cause, local string, isDir bool) {
	if f == nil {
		return
	}
	if isDir {
		local += "/"
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	list := f.first[c]
	isCovered := func(entry string) bool {
		return entry == local || (strings.HasSuffix(entry, "/") && strings.HasPrefix(local, entry))
	}
	if slices.ContainsFunc(list, isCovered) {
		return
	}

	if f.first == nil {
		f.first = map[cause][]string{}
	}
	at, _ := slices.BinarySearch(list, local)
	list = slices.Insert(list, at, local)
	f.first[c] = list[:min(len(list), entriesNamed+1)] // one more shows that the list goes on
}

// Describe returns one message for each cause.
func (f *Findings) Describe() (messages []report.Message) {
	f.mu.Lock()
	defer f.mu.Unlock()

	byKind := func(a, b cause) int { return cmp.Or(cmp.Compare(a.kind, b.kind), cmp.Compare(a.path, b.path)) }
	for _, c := range slices.SortedFunc(maps.Keys(f.first), byKind) {
		list := f.first[c]
		entries := names.Escape(strings.Join(list[:min(len(list), entriesNamed)], ", "))
		if len(list) > entriesNamed {
			entries += ", …"
		}

		path := names.Escape(c.path)
		messages = append(messages, report.Message{
			Text:   fmt.Sprintf(wordings[c.kind].format, entries, path),
			Key:    wordings[c.kind].key,
			Values: report.Values{"names": entries, "path": path},
		})
	}
	return messages
}
