package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// shellUser is a person who types lines into a shell on a machine.
type shellUser struct {
	*lab.Peer
	t *testing.T
}

func newShellUser(t *testing.T, host string, env ...string) shellUser {
	p := lab.NewPeer(t)
	p.Netns = host
	p.Env = env
	return shellUser{p, t}
}

// typeLine runs a line in a shell, checks its exit code, and returns what the screen shows.
func (u shellUser) typeLine(wantCode int, line string) string {
	u.t.Helper()
	ctx, cancel := context.WithTimeout(u.t.Context(), lab.CommandMax)
	defer cancel()
	c := lab.CommandIn(ctx, u.Netns, "bash", "-c", line)
	c.Env = append(u.Command(ctx).Env, "P2PSHARE_HOME="+u.Home, "PATH="+filepath.Dir(lab.Program)+":"+os.Getenv("PATH"))
	c.Dir = u.Dir
	screen, _ := c.CombinedOutput()
	if code := c.ProcessState.ExitCode(); code != wantCode {
		u.t.Fatalf("%s: exit %d, want %d\n%s", line, code, wantCode, screen)
	}
	return string(screen)
}

// expect is like typeLine, and checks that the screen has a text.
func (u shellUser) expect(wantCode int, line, wantText string) string {
	u.t.Helper()
	screen := u.typeLine(wantCode, line)
	if !strings.Contains(screen, wantText) {
		u.t.Errorf("%s shows\n%swant %q", line, screen, wantText)
	}
	return screen
}

var joinLabel = regexp.MustCompile(`(?m)^join +(.*\S)`)

func joinLineOn(t *testing.T, screen string) string {
	t.Helper()
	line := joinLabel.FindStringSubmatch(screen)
	if line == nil {
		t.Fatalf("no line to type on this screen:\n%s", screen)
	}
	return line[1]
}

// startStrictOffice returns a host that reaches the internet only through tinyproxy at the port 3128, and microsocks at 1080,
// on its router. Both ask for the password "p@ss" or "pass" of the user bob. tinyproxy connects only to port 443.
func startStrictOffice(t *testing.T, inet *lab.Internet) (host, router string) {
	for _, program := range []string{"tinyproxy", "microsocks"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("needs %s", program)
		}
	}
	office := inet.Home("office", lab.Router{})
	host = office.Host("bob")
	router = office.Address(1)
	inet.RunIn(office.Router, "nft", `table inet strict { counter blocked {}
		chain through { type filter hook forward priority -20; ip daddr 44.0.0.0/8 counter name blocked drop; }; }`)
	t.Cleanup(func() {
		if blocked := inet.Counters(office.Router)["blocked"]; blocked.Packets > 0 {
			t.Errorf("%d packets have tried to bypass the proxy", blocked.Packets)
		}
	})
	settings := filepath.Join(t.TempDir(), "tinyproxy.conf")
	lab.NoError(t, os.WriteFile(settings, fmt.Appendf(nil, "Port 3128\nListen %s\nTimeout 600\nMaxClients 100\nConnectPort 443\nBasicAuth bob pass\nLogLevel Critical\n", router), 0o600))
	for port, command := range map[string][]string{
		"3128": {"tinyproxy", "-d", "-c", settings},
		"1080": {"microsocks", "-i", router, "-p", "1080", "-u", "bob", "-P", "p@ss"},
	} {
		proxy := lab.CommandIn(t.Context(), office.Router, command...)
		lab.NoError(t, proxy.Start())
		t.Cleanup(func() { proxy.Wait() })
		ctx, cancel := context.WithTimeout(t.Context(), lab.CommandMax)
		defer cancel()
		for ; ; lab.Pause(ctx, lab.LookEvery) {
			c, err := lab.DialIn(host, router+":"+port)
			if err == nil {
				c.Close()
				break
			}
			lab.NoError(t, ctx.Err())
		}
	}
	return host, router
}

func TestClosedNetworkOfAServerAndTwoHomes(t *testing.T) {
	t.Parallel()
	lab.NeedNFT(t)
	inet := lab.NewNetwork(t).Internet()
	office, router := startStrictOffice(t, inet)
	home := inet.Home("ann", lab.Router{})
	server := newShellUser(t, inet.PublicHost("server", "44.0.0.10"))
	ann := newShellUser(t, home.Host("ann"))
	bob := newShellUser(t, office, "HTTPS_PROXY=http://bob:pass@"+router+":3128")

	boot := server.Serve(t, "bootstrap", "--closed", "--listen", "443", "-vv")
	screen := server.expect(0, "p2pshare bootstrap --line", "open port 443 for TCP and UDP")
	line := joinLineOn(t, screen)
	if line != boot.Ready.Text("join") {
		t.Errorf("the bootstrap peer has printed %q, and now %q", boot.Ready.Text("join"), line)
	}
	annDaemon := ann.Serve(t, "daemon", "-vv")
	ann.expect(0, line, "the daemon has restarted")
	bob.expect(0, line, "has answered, and has the same network key")
	bobDaemon := bob.Serve(t, "daemon", "-vv")

	link := ann.AddFile(t, "payroll.pdf").Text("link")
	bob.AddFile(t, "reply.pdf")
	bob.typeLine(0, "p2pshare get payroll.pdf --timeout 2m")
	ann.typeLine(0, "p2pshare get reply.pdf --timeout 2m")
	lab.CheckSameFile(t, filepath.Join(ann.Dir, "payroll.pdf"), filepath.Join(bob.Dir, "payroll.pdf"))
	lab.CheckSameFile(t, filepath.Join(bob.Dir, "reply.pdf"), filepath.Join(ann.Dir, "reply.pdf"))

	key := regexp.MustCompile(`p2pshare-key-\w+`).FindString(line)
	for _, p := range []*lab.Process{boot, annDaemon, bobDaemon} {
		if strings.Contains(p.Stderr.String()+p.ReadProc(t, "cmdline")+p.ReadProc(t, "environ"), key) {
			t.Errorf("the log or the command line of %s has the key", p.ID())
		}
	}

	// Eve is on Ann's local network, and knows all addresses and the link.
	eve := newShellUser(t, home.Host("eve"))
	annAddr := strings.Fields(ann.typeLine(0, "p2pshare status | grep -m1 'addr.*192.168.*/tcp/'"))[1]
	seen := eve.expect(9, "p2pshare config set bootstrap 44.0.0.10:443", "belongs to a closed network")
	for _, way := range []string{"--bootstrap 44.0.0.10:443", "--bootstrap /ip4/44.0.0.10/udp/443/quic-v1/p2p/" + boot.ID(), "--peer " + annAddr} {
		seen += eve.expect(7, "p2pshare get payroll.pdf "+way, "belongs to a closed network")
	}
	eve.typeLine(7, "p2pshare get '"+link+"'")
	if found := eve.typeLine(0, "p2pshare find pdf --bootstrap 44.0.0.10:443 --peer "+annAddr+"; p2pshare lan; ls"); strings.Contains(found, ".pdf") {
		t.Errorf("a stranger finds names:\n%s", found)
	}
	if neighbors := eve.typeLine(0, "p2pshare lan"); strings.Contains(neighbors, annDaemon.ID()) || strings.Contains(seen, bobDaemon.ID()) {
		t.Errorf("a stranger sees members:\n%s%s", neighbors, seen)
	}

	// A code has its own check, so it works for an outsider who can dial the sender.
	_, offer := ann.StartSend(t, "payroll.pdf")
	eve.typeLine(0, "p2pshare get "+offer.Text("code")+" --peer "+annAddr)
	lab.CheckSameFile(t, filepath.Join(ann.Dir, "payroll.pdf"), filepath.Join(eve.Dir, "payroll.pdf"))

	// So has an offer for one device. A group would reveal its members, so it needs the key, whoever invites.
	eveDaemon := eve.Serve(t, "daemon", "--listen", "4002")
	ann.typeLine(0, "p2pshare send payroll.pdf --background --to "+eveDaemon.ID()+" --peer "+home.Address(11)+":4002")
	eve.AwaitLines(t, func(e lab.Event) bool { return e.Text("from") == annDaemon.ID() && e.Text("state") == "waiting" }, "inbox")
	invitation := eve.typeLine(0, "p2pshare group create club >/dev/null 2>&1; p2pshare group invite 2>/dev/null | grep -o 'p2pshare-invite-.*' | head -1")
	ann.expect(9, "p2pshare group join "+invitation, "has no network key")

	// A new key shuts Bob out until he has it, too.
	newLine := joinLineOn(t, server.expect(0, "p2pshare config set network_key new", "the daemon has restarted"))
	bobDaemon.End(t, syscall.SIGTERM)
	bob.expect(7, "p2pshare get other.pdf", "has another network key")
	ann.AwaitLines(t, func(e lab.Event) bool { return strings.Contains(fmt.Sprint(e), "network.other_key") }, "status")
	ann.expect(0, "p2pshare status", "problem  the bootstrap peer 44.0.0.10:443 has another network key")
	bob.expect(1, "p2pshare doctor", "has another network key")
	bob.expect(0, newLine, "has the same network key")
	bob.expect(9, line, "nothing was saved")
}

func TestProxiesCarryConnectionsToTheInternet(t *testing.T) {
	t.Parallel()
	lab.NeedNFT(t)
	inet := lab.NewNetwork(t).Internet()
	office, router := startStrictOffice(t, inet)
	server := newShellUser(t, inet.PublicHost("server", "44.0.0.10"))
	server.Serve(t, "bootstrap", "--listen", "443", "--listen", "4001")
	lab.WriteRandom(t, filepath.Join(server.Dir, "film.mkv"), 20*lab.MiB, "film") // large enough for bulk connections
	server.Must(t, "add", "film.mkv")
	for _, c := range []struct {
		env, port string
		code      int
		want      string
	}{
		{"https_proxy=bob:pass@ROUTER:3128", "443", 0, "saved"},
		{"ALL_PROXY=socks5://bob:p%40ss@ROUTER", "4001", 0, "saved"},
		{"ALL_PROXY=socks5://ROUTER:1 HTTPS_PROXY=socks5h://bob:p%40ss@ROUTER", "4001", 0, "saved"},
		{"HTTPS_PROXY=http://bob:pass@ROUTER:3128", "4001", 7, "allow only port 443"},
		{"HTTPS_PROXY=http://bob:secret@ROUTER:3128", "443", 7, "needs another user name or password"},
		{"ALL_PROXY=socks5://bob:secret@ROUTER", "443", 7, "needs another user name or password"},
		{"ALL_PROXY=socks5://ROUTER:1", "443", 7, "can't be reached: connection refused"},
		{"ALL_PROXY=socks4://bob:secret@ROUTER", "443", 7, "in ALL_PROXY can't be used"},
	} {
		t.Run(c.env+" "+c.port, func(t *testing.T) {
			bob := newShellUser(t, office, strings.Fields(strings.ReplaceAll(c.env, "ROUTER", router))...)
			if screen := bob.expect(c.code, "p2pshare get -vv film.mkv --no-lan --bootstrap 44.0.0.10:"+c.port, c.want); strings.Contains(screen, "secret") {
				t.Errorf("the password is printed:\n%s", screen)
			}
		})
	}
	// The daemon tries the line, so the shell needs no proxy.
	bob := newShellUser(t, office, "HTTPS_PROXY=http://bob:pass@"+router+":3128")
	bob.Serve(t, "daemon")
	bob.expect(0, "HTTPS_PROXY= p2pshare config set bootstrap 44.0.0.10:443", "has answered")

	direct := newShellUser(t, inet.PublicHost("carol", "44.0.0.11"), "ALL_PROXY=socks5://127.0.0.1:1", "NO_PROXY=example.org,44.0.0.0/24")
	direct.typeLine(0, "p2pshare get film.mkv --no-lan --bootstrap 44.0.0.10:4001")
}

func TestChangedBootstrapIDIsReported(t *testing.T) {
	t.Parallel()
	hosts := lab.NewNetwork(t).LAN(2)
	server := newShellUser(t, hosts[0])
	ann := newShellUser(t, hosts[1], "P2PSHARE_NO_LAN=1")
	first := server.Serve(t, "bootstrap", "--listen", "4001")
	line := first.Ready.Text("join")
	ann.expect(0, line, "has answered")
	first.End(t, syscall.SIGTERM)
	ann.expect(7, line, "the setting is saved, but the bootstrap peer 10.77.0.1:4001 does not answer")

	second := newShellUser(t, hosts[0]).Serve(t, "bootstrap", "--listen", "4001")
	change := "has the ID " + second.ID() + " instead of " + first.ID()
	ann.expect(3, "p2pshare get nothing.txt", change)
	ann.Serve(t, "daemon")
	ann.AwaitLines(t, func(e lab.Event) bool { return strings.Contains(e.Text("message"), change) }, "doctor")
	ann.expect(0, "p2pshare status", change)
	ann.expect(0, line, "the new one is expected from now on")
	if screen := ann.typeLine(0, "p2pshare doctor; p2pshare status"); strings.Contains(screen, "instead of") {
		t.Errorf("the change is still reported after the line was typed again:\n%s", screen)
	}
}

func TestSettingsAreSavedForTheOwnerAndNoneIsLost(t *testing.T) {
	t.Parallel()
	root := newShellUser(t, lab.NewNetwork(t).Host("server"))
	root.typeLine(0, `p2pshare id && chown -R 1234 "$P2PSHARE_HOME"`)
	root.typeLine(0, `for s in "network_key new" "max_down 2M" "scrub 3d" "keep_old 4d" "alias a" "max_up 1M"; do p2pshare config set $s & done; wait`)
	root.expect(0, `cd "$P2PSHARE_HOME"; echo $(stat -c %u config.toml config.lock) $(wc -l <config.toml) lines`, "1234 1234 6 lines")
}

func TestKeyIsNotPrintedIntoALog(t *testing.T) {
	t.Parallel()
	server := lab.NewPeer(t, lab.Loopback...)
	server.Env = []string{"NOTIFY_SOCKET=" + filepath.Join(t.TempDir(), "none")} // as in a service
	for _, args := range [][]string{{"bootstrap", "--closed"}, {"bootstrap"}} {
		boot := server.Serve(t, args...)
		if join := boot.Ready.Text("join"); join != "" {
			t.Errorf("%v prints %q", args, join)
		}
		if events := server.RunPlain(t, "bootstrap", "--line").Events; !slices.ContainsFunc(events, func(e lab.Event) bool { return strings.Contains(e.Text("join"), "p2pshare-key-") }) {
			t.Errorf("after %v, bootstrap --line prints %v, want the key", args, events)
		}
		boot.End(t, syscall.SIGTERM)
		server.Env = nil
	}
}

func TestGetPassesOnOnlyItsDownload(t *testing.T) {
	t.Parallel()
	hosts := lab.NewNetwork(t).LAN(3)
	ann := newShellUser(t, hosts[0])
	bob := newShellUser(t, hosts[1])
	carol := newShellUser(t, hosts[2])
	annDaemon := ann.Serve(t, "daemon")
	ann.AddFile(t, "app.tar")
	bob.typeLine(0, "echo private > payslip.pdf; p2pshare add --exit payslip.pdf")
	passing := bob.Start(t, "get", "app.tar", "--timeout", "2m", "--serve", "1h")
	passing.Await(t, "the download", func(e lab.Event) bool { return e.Text("event") == "done" })
	annDaemon.End(t, syscall.SIGTERM)
	carol.expect(0, "p2pshare get app.tar --timeout 2m --serve 1s", "serving   until nobody has asked for 1")
	lab.CheckSameFile(t, filepath.Join(ann.Dir, "app.tar"), filepath.Join(carol.Dir, "app.tar"))
	carol.typeLine(3, "p2pshare get payslip.pdf")
	if code := passing.End(t, syscall.SIGINT); code != 0 {
		t.Errorf("Ctrl-C after the download: exit %d, want 0", code)
	}
}
