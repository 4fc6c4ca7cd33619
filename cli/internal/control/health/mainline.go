package health

import (
	"context"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/finding"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

func (p *Peer) examineMainline(ctx context.Context) []api.Finding {
	if setting := p.Node.SettingAgainstMainline(); setting != "" && p.Node.WantsMainline() {
		if setting == "proxy" { // it may also come from the environment
			return []api.Finding{finding.MainlineBehindProxy.Report(nil)}
		}
		return []api.Finding{finding.MainlineOff.Report(share.Values{"name": setting})}
	}
	if !p.Node.HasMainline() {
		return nil
	}
	p.Node.TestMainline(ctx)
	return []api.Finding{JudgeMainline(p.Node.AwaitMainline(ctx))}
}

// JudgeMainline returns the finding for a peer that has tried BitTorrent's Mainline DHT.
func JudgeMainline(status node.MainlineStatus) api.Finding {
	switch {
	case status.Nodes == 0:
		return finding.MainlineSilent.Report(nil)
	case status.IsStrict:
		return finding.MainlineStrict.Report(nil)
	}
	return finding.MainlineWorks.Report(nil)
}
