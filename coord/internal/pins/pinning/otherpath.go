package pinning

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
)

// Two folders of one device may have the same name. This file tells them apart by their paths.

const originsBytesMax = 1 << 20

// originStore has a file with the Origins of each name.
type originStore struct {
	dir string

	mu    sync.Mutex // held while a file is updated
	added int        // guarded by mu: number of calls of add

	byBase map[string][]string // guarded by mu: names of the files, by Origin.listKeys; nil until it is needed
}

func (st *originStore) fileOf(key ownedKey) string {
	sum := sha256.Sum256([]byte(key.group.String() + key.lookup))
	return filepath.Join(st.dir, fmt.Sprintf("%x", sum[:16]))
}

func (st *originStore) read(key ownedKey) Origins { return readOrigins(st.fileOf(key)) }

// add records a version of a name. plainName is empty unless it is sealed.
func (st *originStore) add(group report.GroupID, name, plainName share.Name, v Origin) error {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.added++
	key := ownedKey{group, name.Lookup()}
	origins := st.read(key)
	if len(v.Path) == 0 || (origins.Has(v) && origins.Name == name) {
		return nil
	}

	st.loadIndex()
	st.addToIndex(filepath.Base(st.fileOf(key)), v)

	origins.Name = name
	origins.PlainName = plainName
	text, err := json.Marshal(origins.With(v))
	if err != nil {
		return err
	}
	if err := os.MkdirAll(st.dir, 0o700); err != nil {
		return err
	}
	return osfile.WriteFile(st.fileOf(key), text)
}

// remove is called when this device has unpinned a name.
func (st *originStore) remove(key ownedKey) {
	st.mu.Lock()
	defer st.mu.Unlock()
	os.Remove(st.fileOf(key)) // most names have no file
}

// listFiles also returns the argument added of removeFiles.
func (st *originStore) listFiles() (files map[string]bool, added int) {
	st.mu.Lock()
	defer st.mu.Unlock()
	files = map[string]bool{}
	entries, _ := os.ReadDir(st.dir) // it is missing before the first pin
	for _, e := range entries {
		files[filepath.Join(st.dir, e.Name())] = true
	}
	return files, st.added
}

// removeFiles does nothing if a name was pinned since listFiles, because it may need one of the files.
func (st *originStore) removeFiles(files map[string]bool, added int) {
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.added != added {
		return
	}
	for file := range files {
		os.Remove(file) // after an error, the next sweep tries again
	}
}

const (
	sweepFirst = 10 * time.Minute // after the start, so that the groups have their leaders
	sweepAgain = 23 * time.Hour   // not a day, so that it does not always meet a nightly job
	sweepWait  = 30 * time.Second
)

// sweepOrigins removes the origins of names that have expired, or that other devices have unpinned. It removes none unless all
// groups answer.
func (pn *Pinner) sweepOrigins(ctx context.Context) {
	unneeded, added := pn.origins.listFiles()
	if len(unneeded) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, sweepWait)
	defer cancel()
	for _, g := range pn.groups.Known() {
		for p, err := range pn.groups.Client(g.ID).Pins(ctx, wire.ReadFresh) {
			if err != nil && !pn.hasLeftGroup(g.ID, err) {
				return
			}
			for _, name := range p.Names {
				delete(unneeded, pn.origins.fileOf(ownedKey{g.ID, share.Name(name).Lookup()}))
				if second, _ := ParseSecondName(name); second.IsKeptFor(pn.self) {
					delete(unneeded, pn.origins.fileOf(ownedKey{g.ID, second.base.Lookup()}))
				}
			}
		}
	}
	pn.origins.removeFiles(unneeded, added)
}

// otherFolder is the last version of this device, if it is from another path than the new one.
type otherFolder struct {
	version
	path   string
	second share.Name
}

// findOtherFolder returns nil if last is from the path of the request, or has been moved or downloaded there. Otherwise it also
// returns the last version from that path, which is zero if there is none.
func (r *replacer) findOtherFolder(ctx context.Context, last version) (_ *otherFolder, own version, _ error) {
	origins := r.pinner.origins.read(r.key())
	path := r.pathForUser()
	lastPath := origins.PathOf(last.ID)
	isOtherPath := path != "" && lastPath != "" && !share.IsSamePlace(path, lastPath)
	if !isOtherPath || r.here.downloaded == last.ID {
		return nil, own, nil
	}
	if !last.hasCopies && isMissing(lastPath) { // it will never get any
		complete, found := FindLastComplete(r.versions(), r.pinner.self)
		if found && share.IsSamePlace(origins.PathOf(complete.ID), lastPath) {
			last = describeEarlier(complete, last)
		}
	}
	other := &otherFolder{last, lastPath, origins.NameKept(last.Name, origins.Respell(lastPath))}
	b, err := r.client.Resolve(ctx, string(origins.NameKept(last.Name, origins.Respell(path))), wire.ReadFresh)
	if err == nil { // the two paths take turns
		own, err = readBoundVersion(ctx, r.client, last.Name, b)
		return other, own, err
	}
	if !errors.Is(err, wire.ErrNotFound) {
		return nil, own, err
	}
	if difference, _ := r.pinner.compareVersions(ctx, last, r.new); difference.IsMostSame() {
		return nil, own, nil
	}
	return other, own, nil
}

func (r *replacer) key() ownedKey { return ownedKey{r.group, r.new.Name.Lookup()} }

// recordOrigin is called when the name o.Name has the content o.ID, or may have it.
func (job *Job) recordOrigin(o PinOptions) {
	origins := &job.pinner.origins
	group := job.client.GroupID()

	path := job.here.path
	var plainName share.Name
	if sealed := job.order.Sealed; sealed != nil {
		path = sealed.Path
		plainName = sealed.Head.Name
	}

	v := Origin{ID: o.ID, Path: []byte(path)}
	if path != "" {
		v.Target = readTarget(path)
		v.Rank = origins.findRank(ownedKey{group, o.Name.Lookup()}, path, job.order.renewedName != "")
	}
	origins.add(group, o.Name, plainName, v) // a full disk must not fail the pin
}
