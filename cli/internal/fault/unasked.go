package fault

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

// The remedies for the parts of the network that do not answer.
const (
	BootstrapRemedy = "check that the bootstrap peer runs, that its address is spelled right (p2pshare config), and that no firewall blocks its port"
	MainlineRemedy  = "check that this network allows UDP and BitTorrent; or name a node that can be reached with --mainline-nodes HOST:PORT"
	RelayRemedy     = "use another network, or a bootstrap peer as a relay: p2pshare help own-network"
	IPFSRemedy      = "check that this network allows TCP and UDP to port 4001; or name an IPFS server that can be reached with --ipfs-peer MULTIADDR; " +
		"or run p2pshare bootstrap on a device that both sides can reach, and name it with --bootstrap"
	NoDHTRemedy = "remove no_dht from config.toml, or P2PSHARE_NO_DHT from the environment: p2pshare config shows where it is set"
	// LANRemedy is for callers that can't run the checks of doctor.
	LANRemedy  = "a firewall on this device may be in the way: p2pshare doctor names the cause and the remedy"
	peerRemedy = "a device that does not answer may be offline, busy or behind a firewall: try again, or keep searching with --timeout"
)

// LeaveClosedNetwork is the remedy for what a member of a closed network can't do.
const LeaveClosedNetwork = "to leave the closed network, run p2pshare config unset network_key"

const (
	joinRemedy  = "each device needs the current line of the bootstrap peer, which p2pshare bootstrap --line prints there"
	noKeyRemedy = "give it the key of your closed network; or, " + LeaveClosedNetwork
	proxyRemedy = "check the proxy in HTTPS_PROXY, ALL_PROXY or the setting proxy, and restart a running daemon; NO_PROXY lists hosts that need no proxy"

	outsiderRemedy = "ask a member of that network for its join command, which p2pshare bootstrap --line prints on the bootstrap peer"
)

// ExplainAbsentBootstrap returns the message key and the remedy for the first bootstrap peer in a. silentKey is the key
// for a peer that just does not answer.
func ExplainAbsentBootstrap(a node.Absent, silentKey string) (key, remedy string) {
	switch {
	case errors.Is(a.Cause, node.KeyUnwanted):
		return "network.no_key", noKeyRemedy
	case errors.As(a.Cause, new(node.KeyMismatch)):
		return "network.other_key", joinRemedy
	case errors.As(a.Cause, new(*node.ProxyError)):
		return "network.proxy", proxyRemedy
	}
	return silentKey, BootstrapRemedy
}

// explainUnasked gives e a remedy for each part of the network that a search could not ask, and the key of the first.
func (e *Error) explainUnasked(u *share.UnaskedError, lanRemedy string) {
	var hints []string
	bootstrapKey, bootstrapRemedy := ExplainAbsentBootstrap(u.Absent, "unasked.bootstrap")
	for _, part := range []struct {
		absent      bool
		key, remedy string
	}{
		{len(u.Absent.Bootstrap) > 0, bootstrapKey, bootstrapRemedy},
		{u.Absent.Excluded != nil, "network.other_key", joinRemedy},
		{u.Absent.NoDHT, "doctor.dht_off", NoDHTRemedy},
		{u.Absent.IPFS && !u.Absent.NoDHT, "unasked.ipfs", IPFSRemedy},
		{u.Absent.Mainline, "doctor.mainline_silent", MainlineRemedy},
		{u.Absent.LAN, "unasked.lan", lanRemedy},
		{len(u.Absent.Neighbors)+len(u.Peers) > 0, "unasked", peerRemedy},
	} {
		if part.absent {
			e.Key = cmp.Or(e.Key, part.key)
			hints = append(hints, part.remedy)
		}
	}
	for _, gap := range u.Gaps {
		e.Key = cmp.Or(e.Key, gap.Key)
		if remedy := gapRemedy(gap.Key); !slices.Contains(hints, remedy) {
			hints = append(hints, remedy)
		}
	}
	e.Hint = strings.Join(hints, "\n")
	e.BriefHint = ""
}

// gapRemedy returns what helps against the gap of a search that has this key.
func gapRemedy(key string) string {
	switch key {
	case "search.offline":
		return "if that contact may have it, try again when p2pshare runs there"
	case "search.earlier":
		return "update p2pshare there, or look into its folders yourself: p2pshare lan lists them, and p2pshare ls FOLDER their files"
	case "search.pins":
		return "p2pshare pins lists the pins, and p2pshare ls @GROUP/NAME the files in one"
	case "search.not_asked":
		return "if you know which device has it, name it with --peer"
	}
	return "try again, or look into a folder with p2pshare ls DEVICE/FOLDER"
}

// WithLANRemedy returns a copy of e, the error for u, with a better remedy than LANRemedy.
func (e *Error) WithLANRemedy(u *share.UnaskedError, remedy string) *Error {
	c := *e
	if c.Code == Unreachable { // otherwise the hint is about something else, such as a timeout
		c.explainUnasked(u, remedy)
	}
	return &c
}

func explainNoRoute(route *node.NoRouteError) *Error {
	return Errorf(Unreachable, "%s", route.Error()).WithHint("%s", MeetingRemedy(route.Key())).WithKey(route.Key(), nil)
}

// MeetingRemedy returns what helps against the *node.NoRouteError with this key.
func MeetingRemedy(key string) string {
	switch key {
	case "network.same_router":
		return "run p2pshare doctor on both devices, or name the local address of the code's device with --peer HOST:PORT"
	case "network.strict_here", "network.strict_there": // guessing the port may succeed the next time
		return "try again; or " + RelayRemedy
	case "network.no_connection":
		return "if it still runs, another attempt follows within a minute; otherwise run p2pshare doctor on both devices"
	}
	return RelayRemedy
}
