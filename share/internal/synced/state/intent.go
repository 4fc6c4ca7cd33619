package state

import (
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/synced/messages"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
)

// Intent is a rename that an update is about to make. Only the intents of a journal's last commit count. Earlier releases ignore them.
type Intent struct {
	Path names.Path `json:"path"`           // gets the version that the index has for it
	From string     `json:"from,omitempty"` // local path of the file in disk.OldDir that moves there
	Dir  names.Path `json:"dir,omitempty"`  // instead of From: the directory that is renamed
	// Files is set if From is a directory. It has the names of some of the files that move with it.
	Files []string `json:"files,omitempty"`
}

// filesPerIntent lets an intent fit into a line.
const filesPerIntent = 32

// NewDirIntents returns the intents for a directory in disk.OldDir that moves to p with these files.
func NewDirIntents(p names.Path, from string, files []string) (intents []Intent) {
	for some := range slices.Chunk(files, filesPerIntent) {
		intents = append(intents, Intent{Path: p, From: from, Files: some})
	}
	return intents
}

func (i Intent) isInvalid() bool {
	if slices.ContainsFunc(i.Files, func(name string) bool { return strings.Contains(name, "/") }) {
		return true
	}
	return !messages.IsValidPath(i.Path) || (!messages.IsValidPath(i.Dir) && (i.Dir != "" || !strings.HasPrefix(i.From, disk.OldDir+"/")))
}

// intentions is the part of a Folder that has the intents. Only its loop may use it.
type intentions struct {
	intents     []Intent
	unsaved     bool
	uncommitted []Intent // while the journal is loaded
}

// Intents returns the renames whose results are not recorded yet.
func (s *Folder) Intents() []Intent { return s.intents }

// SetIntents replaces the result of Intents.
func (s *Folder) SetIntents(intents []Intent) {
	s.unsaved = s.unsaved || len(s.intents)+len(intents) > 0
	s.intents = intents
}

// HasUnsaved reports whether the journal lacks a record or an intent.
func (s *Folder) HasUnsaved() bool { return s.Unsaved.Len() > 0 || s.unsaved }

// MarkSaved is called when the journals are up to date.
func (s *Folder) MarkSaved() {
	s.Unsaved.Clear()
	s.unsaved = false
}

// splitIntents yields groups that fit into a line, even if JSON needs six bytes for each byte of their paths.
func (s *Folder) splitIntents(yield func([]Intent) bool) {
	const bytesMax, fieldBytes = wire.MetaLineMax / 8, 4
	start := 0
	size := 0
	for i, intent := range s.intents {
		more := len(intent.Path) + len(intent.From) + len(intent.Dir) + fieldBytes
		for _, name := range intent.Files {
			more += len(name) + 1
		}
		if size+more > bytesMax && i > start {
			if !yield(s.intents[start:i]) {
				return
			}
			start = i
			size = 0
		}
		size += more
	}
	if size > 0 {
		yield(s.intents[start:])
	}
}
