package health

import (
	"context"

	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

func (p *Peer) examineMainline(ctx context.Context) []api.Finding {
	if setting := p.Node.SettingAgainstMainline(); setting != "" && p.Node.WantsMainline() {
		return []api.Finding{{
			Check: "mainline", Subject: "network", State: api.OK,
			Message: "BitTorrent's network is not used, because of the setting " + setting,
			Key:     "doctor.mainline_off", Values: share.Values{"name": setting},
		}}
	}
	if !p.Node.HasMainline() {
		return nil
	}
	p.Node.TestMainline(ctx)
	return []api.Finding{JudgeMainline(p.Node.AwaitMainline(ctx))}
}

// JudgeMainline returns the finding for a peer that has tried BitTorrent's Mainline DHT.
func JudgeMainline(status node.MainlineStatus) api.Finding {
	f := api.Finding{Check: "mainline", Subject: "network", State: api.Warn}
	switch {
	case status.Nodes == 0:
		f.Key, f.Message, f.Remedy = "doctor.mainline_silent", "no node of BitTorrent's network answers", fault.MainlineRemedy
	case status.IsStrict:
		f.Key, f.Message, f.Remedy = "doctor.mainline_strict", "your network is too strict for direct connections to other homes", fault.RelayRemedy
	default:
		f.Key, f.Message, f.State = "doctor.mainline", "codes and known devices are found through BitTorrent's network", api.OK
	}
	return f
}
