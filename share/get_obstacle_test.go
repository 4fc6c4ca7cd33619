package share

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/sharetest"
	"github.com/p2pshare/p2pshare/share/report"
)

// Files of a directory that can't be saved are reported, and all others are saved.
func TestOneFileInTheWayKeepsNoOtherBack(t *testing.T) {
	t.Parallel()
	sharer, _ := startPeer(t, node.Config{NoDHT: true})
	large := sharetest.Bytes(3*content.GroupSize, "large")
	for name, data := range map[string][]byte{"a": []byte("a"), "b": []byte("b"), "c/d": []byte("d"), "c/large": large, "large": large[1:]} {
		sharer.write(t, filepath.Join("tree", name), data)
	}
	sharer.add(t, filepath.Join(sharer.dir, "tree"), AddOptions{})
	getter, _ := startPeer(t, node.Config{NoDHT: true})
	o := GetOptions{Peers: []peer.AddrInfo{sharer.AddrInfo()}}
	getter.write(t, "tree/c", []byte("mine"))
	getter.write(t, "tree/b/mine", []byte("mine"))
	if _, err := getter.get(t, "tree", o); !errors.Is(err, ErrInTheWay) || !errors.Is(err, report.ErrExists) {
		t.Errorf("Get over other things = %v, want ErrInTheWay", err)
	}
	if _, err := os.Stat(filepath.Join(getter.dir, "tree/a")); err == nil {
		t.Error("something was written beside what must stay")
	}
	o.Force = true
	got, err := getter.get(t, "tree", o)
	if !errors.Is(err, ErrPartial) || got.ProblemCount != 3 || len(got.Problems) != 3 || got.Files != 2 {
		t.Fatalf("Get = %+v, %v, want ErrPartial and three problems", got, err)
	}
	for i, path := range []string{"b", "c/d", "c/large"} {
		if got.Problems[i].Path != path {
			t.Errorf("problem %d is %v, want one of %s", i, got.Problems[i], path)
		}
	}
	sharetest.MustHold(t, filepath.Join(getter.dir, "tree/a"), []byte("a"))
	sharetest.MustHold(t, filepath.Join(getter.dir, "tree/large"), large[1:])
	sharetest.MustHold(t, filepath.Join(getter.dir, "tree/c"), []byte("mine"))
	sharetest.MustHold(t, filepath.Join(getter.dir, "tree/b/mine"), []byte("mine"))
	if r, ok, err := getter.lib.catalog.ByPath(got.Path); err != nil || ok {
		t.Errorf("what is not whole is shared on: %+v, %v", r, err)
	}
	if err := errors.Join(os.Remove(filepath.Join(getter.dir, "tree/c")), os.RemoveAll(filepath.Join(getter.dir, "tree/b"))); err != nil {
		t.Fatal(err)
	}
	if _, err := getter.get(t, "tree", o); err != nil {
		t.Fatal(err)
	}
	sharetest.MustHold(t, filepath.Join(getter.dir, "tree/c/large"), large)
}
