package human

import (
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

func TestLocalFilesAreNoSources(t *testing.T) {
	for want, via := range map[string][]node.Via{
		"1 peer":               {share.ViaLocal, node.ViaDirect},
		"this device":          {share.ViaLocal},
		"2 peers and 1 mirror": {node.ViaLAN, share.ViaMirror, node.ViaDirect},
		"2 mirrors":            {share.ViaMirror, share.ViaLocal, share.ViaMirror},
	} {
		var sources []share.SourceStat
		for _, v := range via {
			sources = append(sources, share.SourceStat{Via: v})
		}
		if got := Sources(sources); got != want {
			t.Errorf("Sources(%v) = %q, want %q", via, got, want)
		}
	}
	if got := sourcesText([]share.SourceProgress{{Via: share.ViaLocal}, {Via: node.ViaLAN}}); got != "1 peer" {
		t.Errorf("a running download is from %q, want 1 peer", got)
	}
}
