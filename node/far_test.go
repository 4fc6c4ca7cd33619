package node

import (
	"testing"

	"github.com/libp2p/go-libp2p/core/network"
	ma "github.com/multiformats/go-multiaddr"
)

func TestJudgeFarReach(t *testing.T) {
	private, public := ma.StringCast("/ip4/192.168.1.5/tcp/1"), ma.StringCast("/ip4/11.1.1.1/tcp/1") // only parsed
	relay := ma.StringCast("/ip4/11.1.1.1/tcp/1/p2p/12D3KooWDpJ7As7BWAwRMfu1VU2WCqNjvq387JEYKDBj4kx6nXTN/p2p-circuit")
	const behindNAT = network.ReachabilityPrivate
	for name, c := range map[string]struct {
		facts farFacts
		addrs []ma.Multiaddr
		want  FarReach
	}{
		"no DHT":                 {farFacts{}, []ma.Multiaddr{private}, FarReach{Way: FarNoDHT}},
		"only a public address":  {farFacts{hasDHT: true}, []ma.Multiaddr{public}, FarReach{Way: FarUnwanted, ByLink: true}},
		"no server answers":      {farFacts{hasDHT: true, isWanted: true}, []ma.Multiaddr{public}, FarReach{Way: FarNoAnswer, ByLink: true}},
		"a server without relay": {farFacts{hasDHT: true, isWanted: true, isInOwnDHT: true}, []ma.Multiaddr{private}, FarReach{Way: FarNoRoute}},
		"a server in a VPN":      {farFacts{hasDHT: true, isWanted: true, isInOwnDHT: true, hasNearBootstrap: true}, []ma.Multiaddr{private}, FarReach{Way: FarNearBootstrap}},
		"IPFS without relay":     {farFacts{hasDHT: true, isWanted: true, isInIPFS: true}, []ma.Multiaddr{private}, FarReach{Way: FarNoRoute}},
		"a relay of IPFS":        {farFacts{hasDHT: true, isWanted: true, isInIPFS: true}, []ma.Multiaddr{private, relay}, FarReach{FarRelay, true, true, true}},
		"a firewall":             {farFacts{hasDHT: true, isWanted: true, isInOwnDHT: true, tested: behindNAT}, []ma.Multiaddr{private, public}, FarReach{Way: FarNoRoute, ByLink: true}},
		"a relay":                {farFacts{hasDHT: true, isWanted: true, isInOwnDHT: true, tested: behindNAT}, []ma.Multiaddr{public, relay}, FarReach{FarRelay, true, true, false}},
		"a lost relay":           {farFacts{hasDHT: true, isWanted: true, hasLostBootstrap: true}, []ma.Multiaddr{private, relay}, FarReach{Way: FarNoAnswer}},
		"direct":                 {farFacts{hasDHT: true, isWanted: true, isInOwnDHT: true}, []ma.Multiaddr{public}, FarReach{FarDirect, true, true, false}},
		"Mainline":               {farFacts{hasDHT: true, isWanted: true, meetsInMainline: true}, []ma.Multiaddr{private}, FarReach{Way: FarMainline, ByCode: true, NeedsPunching: true}},
	} {
		c.facts.addrs = c.addrs
		c.facts.linkAddrs = c.addrs
		if got := judgeFarReach(c.facts); got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}
