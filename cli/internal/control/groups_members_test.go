package control

import (
	"archive/zip"
	"bytes"
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
)

// Only one member leads, and only one has the original files. The others must not show less.
func TestPinLooksTheSameOnEveryMember(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	o := startOffice(t)
	dir, _ := writeTaxes(t, o.ann.dir)
	pinned := must(o.client[o.ann].Pin(t.Context(), groups.PinRequest{What: dir, Path: dir, Replicas: 3, Wait: true}, func(api.Event) {}))(t)
	for p, c := range o.client {
		awaitThat(t, "a healthy group", func() bool {
			g := listed(t, "groups", c.Groups(t.Context(), ""))[0]
			hasProblem := slices.ContainsFunc(g.Findings, func(f api.Finding) bool { return f.State != api.OK })
			return g.Pins == 1 && !g.Stale && !hasProblem
		})
		awaitThat(t, "gc to spare only the pin", func() bool {
			return p.coord.MayNeedReplica(pinned.ID) && !p.coord.MayNeedReplica(content.ID{1})
		})
		_, data, err := p.get(t, "GET", "/b3/"+pinned.ID.Hex()+"?format=zip")
		if err != nil {
			t.Fatal(err)
		}
		archive := must(zip.NewReader(bytes.NewReader(data), int64(len(data))))(t)
		if info := must(must(archive.Open("2025/return.pdf"))(t).Stat())(t); info.ModTime().Unix() != 1700000000 {
			t.Errorf("the archive has the time %s, want that of the original", info.ModTime())
		}
	}
}
