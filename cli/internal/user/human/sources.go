package human

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

// TriedSource returns the output of --explain for one source. isPlain chooses words for people over those that scripts know.
func TriedSource(e *api.Source, isPlain bool) string {
	if text := lookupStepText(e); text != "" {
		return text
	}
	if isPlain && e.Source == "trust book" {
		return "tried: what this name has meant on this device before"
	}
	who := e.Source
	reached := "reached " + string(e.Via)
	results := fmt.Sprint("named ", e.Count)
	if isPlain {
		who = cmp.Or(plainSource[who], who)
		reached = plainVia[e.Via]
		results = Plural(e.Count, "result")
	}
	if e.Source == "peer" {
		who = "device " + e.Peer.String()
	}
	parts := []string{"tried: " + who}
	add := func(format string, args ...any) { parts = append(parts, fmt.Sprintf(format, args...)) }
	if e.Found != "" {
		add("found by %s", foundText[e.Found])
	}
	if e.Addr != "" {
		add("at %s", share.Escape(e.Addr))
	}
	if e.Via != "" && reached != "" {
		add("%s", reached)
	}
	if e.Count > 0 {
		add("%s", results)
	}
	if e.Age > 0 {
		add("signed %s ago", Span(e.Age))
	}
	if e.Bytes > 0 {
		add("sent %s", Size(e.Bytes))
	}
	if e.Error != "" {
		add("error: %s", e.Error)
	}
	return strings.Join(parts, ", ")
}

var foundText = map[string]string{"named": "its address", "publisher": "its name", "lan": "the local network", "dht": "the DHT", "told": "another device"}

var plainSource = map[string]string{"this machine": "this device"}

var plainVia = map[node.Via]string{node.ViaLAN: "reached on the local network", node.ViaDirect: "reached directly", node.ViaRelay: "reached through a relay"}

// Sources returns where a finished download came from, such as "2 peers and 1 mirror".
func Sources(sources []share.SourceStat) string { return describeSources(sources, peersViaText) }

// NameSources is Sources for brief output, which has the name of a single device.
func (d Devices) NameSources(sources []share.SourceStat) string {
	return describeSources(sources, func(peers, relayed int) string {
		who := Plural(peers, "device")
		if len(sources) == 1 && d.HasName(sources[0].Peer) {
			who = d.Peer(sources[0].Peer, "")
		}
		return who + relaySuffix(peers, relayed)
	})
}

func describeSources(sources []share.SourceStat, describePeers func(peers, relayed int) string) string {
	peers := 0
	relayed := 0
	mirrors := 0
	for _, s := range sources {
		switch s.Via {
		case share.ViaLocal:
		case share.ViaMirror:
			mirrors++
		case node.ViaRelay:
			peers, relayed = peers+1, relayed+1
		default:
			peers++
		}
	}
	switch {
	case peers+mirrors == 0:
		return "this device"
	case mirrors == 0:
		return describePeers(peers, relayed)
	case peers == 0:
		return Plural(mirrors, "mirror")
	default:
		return describePeers(peers, relayed) + " and " + Plural(mirrors, "mirror")
	}
}

func sourcesText(sources []share.SourceProgress) string {
	var mirrors []string
	peers := 0
	for _, s := range sources {
		if s.Mirror != "" {
			mirrors = append(mirrors, share.Escape(s.Mirror))
		} else if s.Via != share.ViaLocal {
			peers++
		}
	}
	if peers > 0 || len(mirrors) == 0 {
		return strings.Join(append([]string{peersViaText(peers, countRelayed(sources))}, mirrors...), ", ")
	}
	return strings.Join(mirrors, ", ")
}

func peersViaText(peers, relayed int) string {
	return Plural(peers, "peer") + relaySuffix(peers, relayed)
}

func relaySuffix(peers, relayed int) string {
	switch relayed {
	case 0:
		return ""
	case peers:
		return " via relay"
	}
	return fmt.Sprintf(", %d via relay", relayed)
}

func countRelayed(sources []share.SourceProgress) (n int) {
	for _, s := range sources {
		if s.Via == node.ViaRelay {
			n++
		}
	}
	return n
}

// FromOthers returns the end of the line of an upload whose receiver reports bytes from other devices, or "".
func FromOthers(bytes int64) string {
	if bytes <= 0 {
		return ""
	}
	return "; it reports " + Size(bytes) + " from other devices"
}
