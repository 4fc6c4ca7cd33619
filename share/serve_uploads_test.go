package share

import (
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// Uploads of files from a shared directory have the names of these files.
func TestNamesOfUploads(t *testing.T) {
	t.Parallel()
	p, _ := startPeer(t, node.Config{NoDHT: true})
	film := sharetest.Bytes(1000, "film")
	p.write(t, "films/2026/holiday.bin", film)
	dir := p.add(t, filepath.Join(p.dir, "films"), AddOptions{})
	file := p.add(t, p.write(t, "alone", []byte("alone")), AddOptions{})
	for _, c := range []struct {
		id   [32]byte
		want names.Name
	}{{content.Root(film), "holiday.bin"}, {dir.ID, "films"}, {dir.Attrs, "films"}, {file.ID, "alone"}, {[32]byte{1}, ""}} {
		if got, err := p.lib.catalog.NameOf(c.id); err != nil || got != c.want {
			t.Errorf("nameOf = %q, %v, want %q", got, err, c.want)
		}
	}
}
