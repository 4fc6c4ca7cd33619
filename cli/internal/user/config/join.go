package config

import (
	"cmp"
	"context"
	"errors"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

// A bootstrap peer prints one line, which makes a device use it. This file writes that line, reads it, and tries it.

// JoinLine returns the command that saves bootstrap addresses and a network key, either of which may be missing. The key
// goes through echo, which is part of the shell, because all users of a machine can read the arguments of a program.
func JoinLine(bootstrap []string, key node.NetworkKey) string {
	addrs := human.QuoteWords(bootstrap, fault.QuoteForShell)
	switch {
	case key.IsZero():
		return "p2pshare config set bootstrap " + addrs
	case addrs == "":
		return "echo " + key.Reveal() + " | p2pshare config set network_key -"
	}
	return "echo " + addrs + " " + key.Reveal() + " | p2pshare config set bootstrap -"
}

// JoinAddrs returns the addresses for the JoinLine of a bootstrap peer with these settings: its own, and those of
// the bootstrap peers that it uses itself.
func (s *Settings) JoinAddrs(own []string) []string {
	addrs := chooseJoinAddr(own)
	return append(addrs, slices.DeleteFunc(slices.Clone(s.Values["bootstrap"].Texts), func(a string) bool { return slices.Contains(addrs, a) })...)
}

// chooseJoinAddr returns the one of a bootstrap peer's addresses that most devices can reach, as HOST:PORT if possible. If
// that is a public IPv4 address, a public IPv6 address follows. The addresses end in /p2p/ID.
func chooseJoinAddr(addrs []string) []string {
	var all []ma.Multiaddr
	for _, text := range addrs {
		if a, err := ma.NewMultiaddr(text); err == nil && len(a) > 2 && !HasProtocol(a, ma.P_CIRCUIT) && !HasProtocol(a, ma.P_WEBRTC_DIRECT) {
			all = append(all, a)
		}
	}
	if len(all) == 0 {
		return nil
	}
	slices.SortStableFunc(all, func(a, b ma.Multiaddr) int {
		return cmp.Or(cmp.Compare(rankHost(a), rankHost(b)), cmp.Compare(rankPort(a), rankPort(b)))
	})
	chosen := []string{formatJoinAddr(all[0])}
	isPublicIPv6 := func(a ma.Multiaddr) bool { return a[0].Code() == ma.P_IP6 && manet.IsPublicAddr(a) }
	if i := slices.IndexFunc(all, isPublicIPv6); i > 0 && all[0][0].Code() == ma.P_IP4 {
		chosen = append(chosen, formatJoinAddr(all[i]))
	}
	return chosen
}

func formatJoinAddr(a ma.Multiaddr) string {
	if a[1].Code() != ma.P_TCP {
		return a.String()
	}
	return net.JoinHostPort(a[0].Value(), a[1].Value())
}

func rankHost(a ma.Multiaddr) int {
	ip, isIP := node.IPOf(a)
	return slices.Index([]bool{!isIP, node.IsPublic(ip) && ip.Is4(), node.IsPublic(ip), ip == node.HomeAddr(), ip.Is4() && !ip.IsLoopback(), true}, true)
}

// rankPort prefers port 443, because strict networks allow no other.
func rankPort(a ma.Multiaddr) int {
	isTCP := a[1].Code() == ma.P_TCP
	return slices.Index([]bool{isTCP && a[1].Value() == "443", isTCP, true}, true)
}

// Join is what a JoinLine contains.
type Join struct {
	Bootstrap []string
	Key       node.NetworkKey // zero: the device keeps its key, if it has one
	Answered  []peer.AddrInfo // the bootstrap peers that can be used; set by Try

	peers []peer.AddrInfo
	// usedIn is the closed network that config.toml had with the first of these addresses; see NotePresentNetwork.
	usedIn share.Network
}

// ParseJoin parses addresses and a key. It skips the other words of a JoinLine, because users paste all of it. A mail
// program may have changed its capitals, dashes and quotes.
func ParseJoin(text string) (*Join, error) {
	j := new(Join)
	for word := range strings.FieldsFuncSeq(text, func(r rune) bool { return r <= ' ' || strings.ContainsRune("\u00a0,|'\"`‘’„“”>", r) }) {
		if slices.Contains([]string{"join", "$", "echo", "p2pshare", "config", "set", "bootstrap", "network_key", "-", "–", "—"}, strings.ToLower(word)) {
			continue
		}
		if hasNetworkKey(word) {
			key, err := node.ParseNetworkKey(word)
			if err != nil {
				return nil, console.GeneralUsageError("the network key is incomplete, or has a typo").WithHint("copy the whole line from the bootstrap peer").WithKey("network.bad_line", nil)
			}
			j.Key = key
			continue
		}
		a, err := parseBootstrap(word)
		if err != nil {
			return nil, console.GeneralUsageError("bootstrap %q: %s", word, fault.OneLine(err.Error())).
				WithHint("copy the line that p2pshare bootstrap has printed, or give HOST:PORT").WithKey("network.bad_line", nil)
		}
		p := peer.AddrInfo{Addrs: []ma.Multiaddr{a}}
		if withID, err := peer.AddrInfoFromP2pAddr(a); err == nil {
			p = *withID
		}
		if !slices.Contains(j.Bootstrap, word) {
			j.Bootstrap = append(j.Bootstrap, word)
			j.peers = append(j.peers, p)
		}
	}
	if len(j.Bootstrap) == 0 && j.Key.IsZero() {
		return nil, console.GeneralUsageError("the address of the bootstrap peer is missing").
			WithHint("copy the line that p2pshare bootstrap has printed, or give HOST:PORT").WithKey("network.bad_line", nil)
	}
	return j, nil
}

// tryMax limits Try. It is longer than the time after which one dial fails.
const tryMax = 8 * time.Second

// Try connects to the bootstrap peers, as a peer with the settings s would after Save. silent is why one of them has not
// answered. An error means that the line is wrong for this device, and must not replace its settings.
func (j *Join) Try(ctx context.Context, con *console.Console, s *Settings) (silent *fault.Error, err error) {
	if len(j.peers) == 0 {
		return nil, nil
	}
	trying, cancel := context.WithTimeout(ctx, tryMax)
	defer cancel()
	var absent node.Absent
	j.Answered, absent, err = node.TryBootstrapPeers(trying, node.Config{Bootstrap: j.peers, NetworkKey: cmp.Or(j.Key, s.NetworkKey), Proxy: s.FindProxy(con),
		Machine: con.IO.Machine})
	if err = cmp.Or(ctx.Err(), err); err != nil || len(absent.Bootstrap) == 0 {
		return nil, err
	}
	key, remedy := fault.ExplainAbsentBootstrap(absent, "network.silent")
	if errors.As(absent.Cause, new(node.KeyMismatch)) {
		return nil, fault.Errorf(fault.Refused, "nothing was saved: %s", share.DescribeAbsent(absent)[0]).WithHint("%s", remedy).WithKey(key, nil)
	}
	return fault.Errorf(fault.Unreachable, "%s", share.DescribeAbsent(absent)[0]).WithHint("%s", remedy).WithKey(key, nil), nil
}

// tryThroughDaemon is like Try, but leaves the attempt to a running daemon, which may have another proxy than this command.
func (j *Join) tryThroughDaemon(ctx context.Context, con *console.Console, s *Settings) (silent *fault.Error, err error) {
	client, err := con.Connect(ctx, s.Home)
	if err != nil {
		return j.Try(ctx, con, s)
	}
	defer client.Close()
	if client.Hello().Temporary {
		return j.Try(ctx, con, s)
	}
	tried, err := client.JoinNetwork(ctx, control.JoinRequest{Line: strings.Join(j.Bootstrap, " ") + " " + j.Key.Reveal(), TryOnly: true})
	if err != nil && fault.Of(err).Kind == fault.KindSettingLocked { // the line is for a later daemon
		return j.Try(ctx, con, s)
	} else if err != nil {
		return nil, err
	}
	j.Answered, err = share.ParsePeers(tried.Answered)
	if err != nil || tried.Problem == nil {
		return nil, err
	}
	silent = fault.Errorf(fault.Unreachable, "%s", tried.Problem.Message).WithHint("%s", tried.Problem.Remedy)
	if s.FindProxy(con) != nil {
		silent = silent.AddHint("the daemon may lack the proxy of this shell: p2pshare doctor shows which one it uses")
	}
	return silent, nil
}

// Values returns the changes of config.toml.
func (j *Join) Values() map[string]any {
	values := map[string]any{}
	if len(j.Bootstrap) > 0 {
		values["bootstrap"] = j.Bootstrap
	}
	if !j.Key.IsZero() {
		values["network_key"] = j.Key.Reveal()
	}
	return values
}

// NotePresentNetwork must be called before the values are saved, so that RememberPeers recognizes a new key of the same server.
func (j *Join) NotePresentNetwork(home string) {
	file, _ := readFile(filepath.Join(home, FileName)) // Save reports an error
	if len(j.Bootstrap) > 0 && slices.Contains(file["bootstrap"], j.Bootstrap[0]) {
		j.usedIn = readSavedNetwork(home)
	}
}

// rememberServer notes the key with which a server has answered. isExpected is true if it had the same ID before.
func (j *Join) rememberServer(home string, server peer.ID, isExpected bool) error {
	if j.Key.IsZero() {
		return nil
	}
	var usedIn share.Network
	if isExpected {
		usedIn = j.usedIn
	}
	return changeKnownNetworks(home, func(k *knownNetworks) { k.recordServer(server, usedIn, networkOf(j.Key)) })
}

// RememberPeers makes the IDs that have answered Try the expected ones. It returns those that differ from the first contact.
func (j *Join) RememberPeers(home string) (changes []node.BootstrapChange, err error) {
	for _, p := range j.Answered {
		if len(p.Addrs) == 0 {
			continue
		}
		was, err := node.RememberBootstrapPeer(home, p)
		if err = cmp.Or(err, giveToOwnerOfDir(filepath.Join(home, node.BootstrapIDsFile))); err != nil {
			return changes, err
		}
		if err := j.rememberServer(home, p.ID, was == p.ID); err != nil {
			return changes, err
		}
		if was != "" && was != p.ID {
			changes = append(changes, node.BootstrapChange{Addr: p.Addrs[0], Was: was, Now: p.ID})
		}
	}
	return changes, nil
}
