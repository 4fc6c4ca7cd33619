package coord

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"github.com/p2pshare/p2pshare/coord/internal/pinning"
	"github.com/p2pshare/p2pshare/node/osfile"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// Two folders of one device may have the same name. This file tells them apart by their paths.

const originsBytesMax = 1 << 20

// originStore has a file with the pinning.Origins of each name.
type originStore struct {
	dir string
	mu  sync.Mutex // held while a file is updated
}

func (st *originStore) fileOf(key ownedKey) string {
	sum := sha256.Sum256([]byte(key.group.String() + key.lookup))
	return filepath.Join(st.dir, fmt.Sprintf("%x", sum[:16]))
}

func (st *originStore) read(key ownedKey) (origins pinning.Origins) {
	if osfile.ReadJSON(st.fileOf(key), originsBytesMax, &origins) != nil {
		return pinning.Origins{} // the next version begins a new file
	}
	return origins
}

func (st *originStore) add(key ownedKey, id content.ID, path string) error {
	st.mu.Lock()
	defer st.mu.Unlock()
	origins := st.read(key)
	if path == "" || origins.PathOf(id) == path {
		return nil
	}
	text, err := json.Marshal(origins.With(id, path))
	if err != nil {
		return err
	}
	if err := os.MkdirAll(st.dir, 0o700); err != nil {
		return err
	}
	return osfile.WriteFile(st.fileOf(key), text)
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
	path, lastPath := r.pathForUser(), origins.PathOf(last.ID)
	isOtherPath := path != "" && lastPath != "" && path != lastPath
	if !isOtherPath || r.here.downloaded == last.ID {
		return nil, own, nil
	}
	if !last.hasCopies && isMissing(lastPath) { // it will never get any
		complete, found := pinning.FindLastComplete(r.versions(), r.pinner.self())
		if found && origins.PathOf(complete.ID) == lastPath {
			last = describeEarlier(complete, last)
		}
	}
	other := &otherFolder{last, lastPath, origins.NameKept(last.Name, lastPath)}
	b, _, err := r.client.Resolve(ctx, string(origins.NameKept(last.Name, path)), ReadOptions{})
	if err == nil { // the two paths take turns
		own, err = readBoundVersion(ctx, r.client, last.Name, b)
		return other, own, err
	}
	if !errors.Is(err, ErrNotFound) {
		return nil, own, err
	}
	if difference, _ := r.pinner.compareVersions(ctx, last, r.new); difference.IsMostSame() {
		return nil, own, nil
	}
	return other, own, nil
}

func (r *replacer) key() ownedKey { return ownedKey{r.group, r.new.Name.Lookup()} }

// recordOrigin is called when the name has the content of the request, or may have it.
func (r *replacer) recordOrigin() {
	r.pinner.origins.add(r.key(), r.new.ID, r.pathForUser()) // a full disk must not fail the pin
}

func (r *replacer) explainOtherPath() error {
	return pinning.Errorf(share.ErrRefused, "%q was pinned from another path, %s", share.Escape(r.nameForUser()), share.Escape(r.other.path)).OfKind(kindOtherPath)
}
