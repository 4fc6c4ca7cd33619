package synced

import (
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
)

func TestMain(m *testing.M) {
	testset.SpeedUp()
	m.Run()
}

// newTestLoop returns the loop of an empty folder at dir. It does not run.
func newTestLoop(t *testing.T, dir string) *loop {
	f := assembleFolder(site{dir: dir, syncer: &Syncer{readName: func() string { return "ann" }}})
	f.store.state = state.New()
	l := f.newLoop()
	t.Cleanup(func() { l.scanner.tree.Run(t.Context()) }) // closes it
	return l
}
