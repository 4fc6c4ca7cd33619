package health

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/finding"
	"github.com/p2pshare/p2pshare/cli/internal/control/findingtest"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/errno"
)

func TestMissingPermissionForTheLocalNetworkOfMacOS(t *testing.T) {
	refused := &net.OpError{Op: "write", Net: "udp4", Err: os.NewSyscallError("sendto", errno.HostUnreach)}
	if !isLocalNetworkDenied(refused, "darwin") || isLocalNetworkDenied(refused, "linux") || isLocalNetworkDenied(errno.AddrInUse, "darwin") {
		t.Error("only EHOSTUNREACH on macOS means that the permission is missing")
	}
}

func TestExamineLAN(t *testing.T) {
	since := time.Now()
	link := func(change func(*node.LANLink)) node.LANLink {
		l := node.LANLink{Name: "eth0", Addr: netip.MustParsePrefix("10.77.0.2/24"), Echo: since.Add(time.Millisecond)}
		if change != nil {
			change(&l)
		}
		return l
	}
	lo := node.LANLink{Name: "lo", Loopback: true, Addr: netip.MustParsePrefix("127.0.0.1/8"), Echo: since.Add(time.Millisecond)}
	lo6 := node.LANLink{Name: "lo", Loopback: true, V6: true, Addr: netip.MustParsePrefix("::1/128"), Sent: errors.New("network is unreachable")}
	someone := []node.Neighbor{{}}
	for _, test := range []struct {
		name      string
		status    node.LANStatus
		neighbors []node.Neighbor
		want      []string // state and subject, followed by a text in the message or remedy
	}{
		{"switched off", node.LANStatus{Err: node.ErrNoLAN}, nil, []string{"warn multicast: --no-lan"}},
		{"one family works", node.LANStatus{Port: node.LANPortDefault, Links: []node.LANLink{link(nil), link(func(l *node.LANLink) { l.V6, l.Echo = true, time.Time{} })}}, someone,
			[]string{"ok eth0 IPv4: ", "warn eth0 IPv6: port 24001", "ok neighbors: "}},
		{"another group", node.LANStatus{Port: 5555, Links: []node.LANLink{link(nil)}}, nil, []string{"ok eth0 IPv4: ", "warn neighbors: --lan-port 5555"}},
		{"port taken", node.LANStatus{Err: errors.New("open UDP port 42042: address already in use")}, nil, []string{"fail sockets: --lan-port"}},
		{"no interface", node.LANStatus{}, nil, []string{"fail interfaces: --listen"}},
		{"all well", node.LANStatus{Links: []node.LANLink{link(nil)}}, someone, []string{"ok eth0 IPv4: multicast works", "ok neighbors: 1 neighbor;"}},
		{"alone", node.LANStatus{Links: []node.LANLink{link(nil)}}, nil, []string{"ok eth0 IPv4: ", "warn neighbors: --probe 10.77.0.0/24"}},
		{"loopback only", node.LANStatus{Links: []node.LANLink{lo, lo6}}, someone, []string{"ok lo IPv4: ", "ok neighbors: "}},
		{"loopback does not count", node.LANStatus{Links: []node.LANLink{lo6, link(nil)}}, someone, []string{"ok eth0 IPv4: ", "ok neighbors: "}},
		{"not joined", node.LANStatus{Links: []node.LANLink{link(func(l *node.LANLink) { l.Joined = errors.New("no buffer space available") })}}, someone,
			[]string{"fail eth0 IPv4: igmp_max_memberships", "ok neighbors: "}},
		{"not sent", node.LANStatus{Port: 42042, Links: []node.LANLink{link(func(l *node.LANLink) { l.Sent = errors.New("operation not permitted") })}}, someone,
			[]string{"fail eth0 IPv4: 42042-42058", "ok neighbors: "}},
		{"no echo", node.LANStatus{Port: 42042, Links: []node.LANLink{link(func(l *node.LANLink) { l.V6, l.Echo = true, since.Add(-time.Hour) })}}, someone,
			[]string{"fail eth0 IPv6: ufw allow", "ok neighbors: "}},
		{"clock", node.LANStatus{Links: []node.LANLink{link(nil)}}, []node.Neighbor{{Clock: time.Hour}, {Clock: time.Hour}, {}},
			[]string{"ok eth0 IPv4: ", "ok neighbors: 3 neighbors", "warn clock: 1h0m0s"}},
	} {
		got := examineLAN(test.status, test.neighbors, since, "24001")
		if len(got) != len(test.want) {
			t.Errorf("%s: %d findings %+v, want %d", test.name, len(got), got, len(test.want))
			continue
		}
		for i, f := range got {
			head, rest, _ := strings.Cut(test.want[i], ": ")
			if fmt.Sprintf("%s %s", f.State, f.Subject) != head || !strings.Contains(f.Message+f.Remedy, rest) || f.Check != "lan" {
				t.Errorf("%s: finding %d = %+v, want %s", test.name, i, f, test.want[i])
			}
			findingtest.CheckKey(t, f)
			if (f.Remedy == "") != (f.State == api.OK) {
				t.Errorf("%s: %q is %s, with the remedy %q", test.name, f.Subject, f.State, f.Remedy)
			}
		}
	}
}

func TestExamineNearby(t *testing.T) {
	private := []ma.Multiaddr{ma.StringCast("/ip4/192.168.1.5/tcp/1")}
	loopback := []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.1/tcp/1")}
	blocked := []api.Finding{finding.MulticastNotReceived.Report(nil)}
	for name, c := range map[string]struct {
		got  api.Finding
		want finding.Kind
	}{
		"switched off":          {examineNearby(node.LANStatus{Err: node.ErrNoLAN}, private, 0, nil), finding.LANOff},
		"no network":            {examineNearby(node.LANStatus{}, loopback, 0, nil), finding.ListeningOnLoopback},
		"blocked":               {examineNearby(node.LANStatus{}, private, 0, blocked), finding.MulticastNotReceived},
		"alone":                 {examineNearby(node.LANStatus{}, private, 0, nil), finding.Neighbors},
		"seen without its echo": {examineNearby(node.LANStatus{}, private, 2, blocked), finding.Neighbors},
	} {
		if !c.want.Is(c.got) {
			t.Errorf("%s: %+v, want %+v", name, c.got, c.want)
		}
	}
}
