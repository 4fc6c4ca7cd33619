package synced

import (
	"context"
	"path/filepath"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/shares/inuse"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// folder is one synced folder. Its parts own their state, and outlast the loop, which ends with each pause.
type folder struct {
	site
	store    *store
	board    *board
	holdings *holdings
	exchange *exchange
	tasks    chan *task // for the loop; unbuffered
	end      func()     // guarded by Syncer.mu: ends the goroutines and waits for them; nil: they do not run
}

// site says which folder a part belongs to. It never changes, and is safe for concurrent use.
type site struct {
	syncer  *Syncer
	id, dir string
	wake    chan struct{} // has a value when the loop has something to do; capacity 1
	growing *inuse.GrowingFiles
}

// assembleFolder returns a folder without a record and without devices.
func assembleFolder(at site) *folder {
	at.wake = make(chan struct{}, 1)
	at.growing = new(inuse.GrowingFiles)
	f := &folder{site: at, store: &store{site: at}, tasks: make(chan *task)}
	f.board = &board{site: at, store: f.store, status: report.Synced{State: report.FollowUpdating}}
	f.holdings = &holdings{site: at, store: f.store, inOld: map[content.ID]string{}, disclaimed: map[names.Path]int{},
		mismatches: map[names.Path]catalog.HashedFile{}}
	f.exchange = &exchange{site: at, store: f.store, board: f.board, holdings: f.holdings, devices: map[peer.ID]*device{}}
	return f
}

// keepInSync runs the loop until ctx ends, after the end of a pause.
func (f *folder) keepInSync(ctx context.Context) {
	if f.awaitEndOfPause(ctx) == nil {
		f.newLoop().run(ctx)
	}
}

func (at *site) wakeUp() { chans.TrySend(at.wake, struct{}{}) }

func (at *site) makeAbsolute(local string) string {
	return filepath.Join(at.dir, filepath.FromSlash(local))
}
