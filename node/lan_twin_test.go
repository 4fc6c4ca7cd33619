package node

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/node/internal/self/home"
)

func TestMachinesWithOneIdentityFindEachOther(t *testing.T) {
	t.Parallel()
	port := lanPort(t)
	dir := t.TempDir()
	copied := t.TempDir()
	a := onLAN(t, port, Config{Dir: dir})
	key, err := os.ReadFile(filepath.Join(dir, home.IdentityFile))
	if err == nil {
		err = os.WriteFile(filepath.Join(copied, home.IdentityFile), key, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	b := onLAN(t, port, Config{Dir: copied, Alias: "copy"})
	for _, n := range []*Node{a, b} {
		awaitNeighbors(t, n, "the twin", func([]Neighbor) bool { _, ok := n.Twin(); return ok })
	}
	if twin, _ := a.Twin(); twin.Alias != "copy" || !twin.From.IsValid() {
		t.Errorf("the twin is %+v", twin)
	}
}
