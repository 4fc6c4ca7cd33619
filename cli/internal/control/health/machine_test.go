package health

import (
	"reflect"
	"testing"

	"github.com/libp2p/go-libp2p/core/network"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/findingtest"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

// Each finding that reports a problem has a remedy, and no other has one.
func TestCheckup(t *testing.T) {
	addrs := func(texts ...string) (list []ma.Multiaddr) {
		for _, s := range texts {
			list = append(list, ma.StringCast(s))
		}
		return list
	}
	both := addrs("/ip4/192.168.1.2/tcp/4001", "/ip4/192.168.1.2/udp/4001/quic-v1")
	public := addrs("/ip4/8.8.8.8/tcp/4001", "/ip4/8.8.8.8/udp/4001/quic-v1")
	const relay = "/ip4/8.8.4.4/udp/4001/quic-v1/p2p/12D3KooWKnDdG3iXw9eTFijk3EWSunZcFi54Zka4wmtqtt6rPxc8/p2p-circuit"
	for name, row := range map[string]struct {
		got  api.Finding
		want api.FindingState
	}{
		"ports, both":       {examineListenAddrs(both, node.RolePeer), api.OK},
		"ports, visitor":    {examineListenAddrs(nil, node.RoleVisitor), api.OK},
		"ports, none":       {examineListenAddrs(nil, node.RolePeer), api.Fail},
		"ports, loopback":   {examineListenAddrs(addrs("/ip4/127.0.0.1/tcp/1"), node.RolePeer), api.Warn},
		"ports, no QUIC":    {examineListenAddrs(both[:1], node.RolePeer), api.Warn},
		"ports, a relay's":  {examineListenAddrs(addrs("/ip4/192.168.1.2/tcp/4001", relay), node.RolePeer), api.Warn},
		"dht":               {examineDHT(true, 1, 3), api.OK},
		"dht, off":          {examineDHT(false, 0, 0), api.Warn},
		"dht, nobody named": {examineDHT(true, 0, 0), api.Warn},
		"dht, unreachable":  {examineDHT(true, 2, 0), api.Fail},
		"nat, public":       {examineNAT(network.ReachabilityPublic, true, both, true), api.OK},
		"nat, private":      {examineNAT(network.ReachabilityPrivate, true, both, true), api.Warn},
		"nat, firewall":     {examineNAT(network.ReachabilityPrivate, true, public, true), api.Warn},
		"nat, a relay":      {examineNAT(network.ReachabilityUnknown, true, addrs("/ip4/192.168.1.2/tcp/4001", relay), true), api.Warn},
		"nat, not tested":   {examineNAT(network.ReachabilityUnknown, true, both, true), api.OK},
		"nat, a command's":  {examineNAT(network.ReachabilityPrivate, true, both, false), api.OK},
		"nat, no slot":      {relaysOf(true), api.Fail},
		"trust book":        {UnreadableTrustFinding(share.ErrBadBook), api.Fail},
		"disk":              {examineDisk(share.Usage{Free: 5 << 30}, "/home"), api.OK},
		"disk, unknown":     {examineDisk(share.Usage{Free: -1}, "/home"), api.OK},
		"disk, low":         {examineDisk(share.Usage{Free: 500 << 20}, "/home"), api.Warn},
		"disk, full":        {examineDisk(share.Usage{Free: 1 << 20}, "/home"), api.Fail},
		"disk, just enough": {examineDisk(share.Usage{Free: diskLow}, "/home"), api.OK},
		"disk, nearly full": {examineDisk(share.Usage{Free: diskOut}, "/home"), api.Warn},
		"disk, over quota":  {examineDisk(share.Usage{Free: 5 << 30, Used: 2 << 20, Quota: 1 << 20}, "/home"), api.Warn},
	} {
		if row.got.State != row.want || row.got.Message == "" {
			t.Errorf("%s: %+v, want %s", name, row.got, row.want)
		}
		findingtest.CheckKey(t, row.got)
		if (row.got.Remedy == "") != (row.want == api.OK) {
			t.Errorf("%s: %s with the remedy %q", name, row.got.State, row.got.Remedy)
		}
	}
}

// relaysOf returns the finding for a peer that has only a private address, or the zero value.
func relaysOf(full bool) api.Finding {
	return append(examineRelays(full, []ma.Multiaddr{ma.StringCast("/ip4/192.168.1.2/tcp/1")}), api.Finding{})[0]
}

func TestFullRelaysMatterToWhoNeedsThem(t *testing.T) {
	if f := relaysOf(false); !reflect.DeepEqual(f, api.Finding{}) {
		t.Errorf("relays that have room are told of: %+v", f)
	}
	for _, reached := range []string{"/ip4/44.0.0.1/tcp/1", "/ip4/44.0.0.1/tcp/1/p2p/12D3KooWPmZov2VC7oq4XnaKCiPJmWvjwhurEGtsjFkrQPAssVG9/p2p-circuit"} {
		if f := examineRelays(true, []ma.Multiaddr{ma.StringCast(reached)}); len(f) > 0 {
			t.Errorf("a peer that is reached at %s is told %+v", reached, f)
		}
	}
}
