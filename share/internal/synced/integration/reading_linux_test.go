package integration

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestJoiningDeviceWaitsUntilAllFilesAreRead(t *testing.T) {
	t.Parallel()
	sharetest.NeedVisibleWriters(t) // otherwise a large new file waits before it is read
	ann := newDevice(t, "ann", with(filler, tree{"film": "begins"}))
	bob := newDevice(t, "bob", nil)
	must(t, os.Truncate(ann.path("film"), 200<<30))
	s, err := ann.Lib.Sync(t.Context(), ann.dir, share.SyncOptions{Detached: true})
	must(t, err)
	code, err := names.ParseCode(s.Code)
	must(t, err)
	var note string
	s, err = bob.Lib.JoinSync(t.Context(), code, bob.dir, share.SyncOptions{Peers: []peer.AddrInfo{ann.AddrInfo()}, Note: func(text string) {
		note = text
		must(t, errors.Join(os.Rename(ann.path("film"), ann.dir+"-film"), os.Truncate(ann.dir+"-film", 0)))
	}})
	if err != nil || !strings.HasPrefix(note, "ann is still reading") || s.Files != 5 {
		t.Errorf("JoinSync = %+v, %v, with the note %q; want the files, after a note that ann is reading", s, err, note)
	}
}
