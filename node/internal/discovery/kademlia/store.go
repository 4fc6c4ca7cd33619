package kademlia

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/ipfs/go-datastore"
	dssync "github.com/ipfs/go-datastore/sync"
	leveldb "github.com/ipfs/go-ds-leveldb"
	"github.com/p2pshare/p2pshare/node/kit/errno"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

// openOrReplaceStore opens the store for provider records, values and the state of the regular announcements (see
// sweeper). kad-dht's default is a map that it scans completely on each miss, which is too slow for a server.
// All data in the store can be recreated. So a store that can't be opened is moved aside and replaced. If the
// disk is full, the records stay in memory until the next start.
func (r *DHT) openOrReplaceStore() (datastore.Batching, error) {
	inMemory := dssync.MutexWrap(datastore.NewMapDatastore())
	if r.Dir == "" || r.Role == Visitor {
		return inMemory, nil
	}
	dir := filepath.Join(r.Dir, "dht")
	if err := dropRecordsOfOtherNetwork(dir, r.ClosedNetwork); err != nil {
		r.Log.Warn("the DHT store is of another network: records are kept in memory", "dir", dir, "err", err)
		return inMemory, nil
	}
	store, err := openStore(dir)
	if err == nil {
		return store, nil
	}
	if errors.Is(err, errno.NoSpace) || errors.Is(err, errno.QuotaExceeded) { // the store itself is intact, so it is not replaced
		r.Log.Warn("the disk is full: DHT records are kept in memory", "dir", dir, "err", err)
		return inMemory, nil
	}
	r.Log.Warn("DHT store does not open, beginning a new one", "dir", dir, "err", err)
	aside := dir + ".broken"
	if err := errors.Join(osfile.RemoveAll(aside), osfile.Rename(dir, aside)); err != nil {
		return nil, fmt.Errorf("put aside broken DHT store: %w", err)
	}
	store, err = openStore(dir)
	if err != nil {
		return nil, fmt.Errorf("open DHT store %s: %w", dir, err)
	}
	return store, nil
}

// dropRecordsOfOtherNetwork empties the store in dir if it was last used in another network. Its records would reveal the
// names and members of a closed one.
func dropRecordsOfOtherNetwork(dir, now string) error {
	mark := dir + ".network"
	last, _ := os.ReadFile(mark) // missing until the first closed network
	if string(last) == now {
		return nil
	}
	if err := osfile.RemoveAll(dir); err != nil {
		return err
	}
	return osfile.WriteFile(mark, []byte(now))
}

// unsyncedStore does not wait for the disk after each record. That wait would limit a server to about a thousand records
// a second, and the records that a power cut loses are sent again. LevelDB still syncs what keeps the store intact.
type unsyncedStore struct{ *leveldb.Datastore }

func openStore(dir string) (unsyncedStore, error) {
	store, err := leveldb.NewDatastore(dir, nil)
	return unsyncedStore{store}, err
}

func (s unsyncedStore) Put(_ context.Context, key datastore.Key, value []byte) error {
	return s.DB.Put(key.Bytes(), value, nil)
}

func (s unsyncedStore) Delete(_ context.Context, key datastore.Key) error {
	return s.DB.Delete(key.Bytes(), nil)
}
