package replica

import (
	"context"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/share/content"
)

// fakeMember is a member of one group, whose leader accepts all reports.
type fakeMember struct {
	Member
	reports []wire.Report
}

func (*fakeMember) Name() string                    { return "office" }
func (*fakeMember) Adopts() bool                    { return false }
func (*fakeMember) WantedElsewhere(content.ID) bool { return false }
func (*fakeMember) SettleQuota()                    {}

func (m *fakeMember) Report(_ context.Context, _ peer.ID, r wire.Report) error {
	m.reports = append(m.reports, r)
	return nil
}
