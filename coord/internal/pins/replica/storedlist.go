package replica

import (
	"encoding/json"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

// storedListBytesMax limits the file of a storedList.
const storedListBytesMax = 256 << 20

// storedList is a list that survives a restart, newest first. Its methods are safe for concurrent use. The zero value is
// empty, and must not be changed.
type storedList[T any] struct {
	path string
	log  *slog.Logger

	mu      sync.Mutex
	entries []T // guarded by mu
}

// open only logs an error, because a member must go on without the list. The status names a damaged file.
func (l *storedList[T]) open(c Config, name string) {
	l.path = filepath.Join(c.Dir, name)
	l.log = c.Log

	var err error
	l.entries, err = osfile.LoadJSON[[]T](l.path, storedListBytesMax)
	if err != nil {
		l.log.Warn("reading a list of versions failed", "path", l.path, "err", err)
	}
}

func (l *storedList[T]) find(matches func(T) bool) (found []T) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, entry := range l.entries {
		if matches(entry) {
			found = append(found, entry)
		}
	}
	return found
}

// add puts an entry in place of those that one of the functions matches. Only one write reaches the disk.
func (l *storedList[T]) add(entry T, replaces ...func(T) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, matches := range replaces {
		l.entries = slices.DeleteFunc(l.entries, matches)
	}
	l.entries = slices.Insert(l.entries, 0, entry)
	l.save()
}

func (l *storedList[T]) remove(matches func(T) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if slices.ContainsFunc(l.entries, matches) {
		l.entries = slices.DeleteFunc(l.entries, matches)
		l.save()
	}
}

// The caller holds l.mu.
func (l *storedList[T]) save() {
	data, _ := json.Marshal(l.entries) // it has only strings and numbers
	if err := osfile.WriteFile(l.path, data); err != nil {
		l.log.Warn("saving a list of versions failed: a restart forgets its last change", "path", l.path, "err", err)
	}
}
