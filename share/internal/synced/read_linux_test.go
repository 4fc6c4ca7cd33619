package synced

import (
	"os"
	"sync"
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestFileWithAWriterIsNotReadWhileItsDirectoryMoves(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	sharetest.NeedVisibleWriters(t)
	f := newTestLoop(t, t.TempDir())
	root, err := os.OpenRoot(f.dir)
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	root.Mkdir("here", 0o777) // Create reports the error
	writer, err := root.Create("here/half-written")
	if err != nil {
		t.Fatal(err)
	}
	defer writer.Close()

	var moving sync.WaitGroup
	defer moving.Wait()
	moving.Go(func() {
		for range 20_000 {
			root.Rename("here", "there")
			root.Rename("there", "here")
		}
	})
	for range 20_000 {
		if _, err := f.hashFile(t.Context(), root, "here/half-written"); err == nil {
			t.Fatal("the file was read")
		}
	}
}
