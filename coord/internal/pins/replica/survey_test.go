package replica

import (
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share/content"
)

func TestVersionOnAnOutdatedMemberDoesNotLast(t *testing.T) {
	v := report.Version{ID: content.ID{1}}
	has := []report.Version{v}
	s := &survey{answers: map[pinset.Peer]wire.Answer{
		"current":  {Versions: has, KeepsVersions: true, CopiesVersions: true, KeepsFirst: true},
		"outdated": {Versions: has, KeepsVersions: true, CopiesVersions: true},
	}}

	if got := s.listLastingCopies(v); !slices.Equal(got, []pinset.Peer{"current"}) {
		t.Errorf("the lasting copies are on %q, want only the current member", got)
	}
}
