package e2e

import (
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// town has a home and a café, whose networks differ only in the hardware addresses of their routers.
type town struct {
	*lab.Network
	home, cafe string // the namespaces of the routers
}

func newTown(t *testing.T) town {
	nw := lab.NewNetwork(t)
	w := town{nw, nw.Hub("home"), nw.Hub("cafe")}
	for router, hardware := range map[string]string{w.home: "02:00:00:00:01:01", w.cafe: "02:00:00:00:02:01"} {
		nw.Run("ip", "-n", router, "link", "set", "br0", "address", hardware)
		nw.Run("ip", "-n", router, "addr", "add", "192.168.1.1/24", "dev", "br0")
	}
	return w
}

// plugIn gives a host an interface with the address 192.168.1.number.
func (w town) plugIn(host, device, router, number string) {
	w.AddInterface(host, device, "192.168.1."+number+"/24", router)
	w.Run("ip", "-n", host, "route", "append", "default", "via", "192.168.1.1", "dev", device)
}

func (w town) newUser(t *testing.T, router, number string) shellUser {
	host := w.Host("host" + number)
	w.plugIn(host, "eth0", router, number)
	return newShellUser(t, host)
}

// move takes a host to a router's network, where it keeps its address.
func (w town) move(host, router, number string) {
	w.Run("ip", "-n", host, "link", "del", "eth0")
	w.plugIn(host, "eth0", router, number)
}

// answerOnTerminal runs a command on a terminal, and types a line when the question appears. It returns the screen.
func (u shellUser) answerOnTerminal(question, line string, args ...string) string {
	u.t.Helper()
	term := u.OnTerminal(u.t, 200, func(*exec.Cmd) {}, args...)
	term.Await(u.t, 0, regexp.MustCompile(regexp.QuoteMeta(question)))
	term.Write(u.t, line+"\n")
	if code := term.End(); code != 0 {
		u.t.Fatalf("%s: exit %d\n%s", args, code, term.Shown.String())
	}
	return term.Shown.String()
}

// expectNoQuestion runs a command on a terminal. It must print a text, and ask nothing.
func (u shellUser) expectNoQuestion(command, want string) {
	u.t.Helper()
	term := u.OnTerminal(u.t, 200, func(*exec.Cmd) {}, command)
	term.Write(u.t, "\x04") // ends a question, so that the test fails without waiting
	term.End()

	if screen := term.Shown.String(); strings.Contains(screen, "[y/N]") || !strings.Contains(screen, want) {
		u.t.Errorf("%s shows\n%swant %q, and no question", command, screen, want)
	}
}

func TestSharesRestInACafeUntilTheirUserAgrees(t *testing.T) {
	t.Parallel()
	w := newTown(t)
	ann := w.newUser(t, w.home, "10")
	bob := w.newUser(t, w.home, "11")
	eve := w.newUser(t, w.cafe, "12")
	ann.typeLine(0, "for f in exit travels plain lan; do echo $f >$f.txt; done; p2pshare add --exit --lan-only exit.txt && p2pshare add --exit travels.txt && p2pshare add --extend anywhere")
	daemon := ann.Serve(t, "daemon")
	ann.typeLine(0, "p2pshare add plain.txt 2>screen && p2pshare add --lan-only lan.txt && ! grep 'any network' screen")
	bob.Serve(t, "daemon")
	bob.AddFile(t, "bobs.txt")
	ann.expect(0, "mkdir in && echo 1 >in/own && p2pshare get bobs.txt -o in/", "with devices on this network that know its name or ID")
	ann.typeLine(0, "p2pshare add in && p2pshare ls in | grep bobs.txt")

	w.move(ann.Netns, w.cafe, "10")
	ann.awaitScreen("p2pshare status", "4 shares are suspended, because they are for another local network: exit.txt, plain.txt, lan.txt, in")
	ann.expect(0, "p2pshare doctor; true", "p2pshare add --extend here")
	if screen := eve.awaitScreen("p2pshare lan", "travels.txt"); !strings.Contains(screen, "1 share\n") {
		t.Errorf("lan shows\n%swant 1 share", screen)
	}
	for _, name := range []string{"exit.txt", "plain.txt", "lan.txt", "bobs.txt"} {
		eve.typeLine(3, "p2pshare get "+name)
	}

	ann.expectNoQuestion("status", "add --extend here")
	ann.answerOnTerminal("Share them on this network too? [y/N]", "", "ls")
	daemon.End(t, syscall.SIGTERM)
	ann.Serve(t, "daemon")
	ann.typeLine(0, "p2pshare status | grep suspended && p2pshare ls | grep -c resting | grep 5")
	eve.typeLine(3, "p2pshare get plain.txt")

	ann.expect(0, "p2pshare add --extend here", "exit.txt, plain.txt, lan.txt, in, also on this network")
	eve.typeLine(0, "p2pshare get exit.txt plain.txt lan.txt in && test -f in/own && test -f in/bobs.txt")
	eve.typeLine(3, "p2pshare get bobs.txt") // only Bob may take that farther

	w.move(ann.Netns, w.home, "10")
	bob.awaitScreen("p2pshare get plain.txt", "saved")
}

func TestLinkRestsWithItsShare(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("needs curl")
	}
	w := newTown(t)
	ann := w.newUser(t, w.home, "10")
	bob := w.newUser(t, w.home, "11")
	eve := w.newUser(t, w.cafe, "12")
	ann.Serve(t, "daemon")
	ann.AddFile(t, "family.jpg")
	download := func() string {
		link := ann.Start(t, "serve-link", "family.jpg").Await(t, "the link", lab.OfKind("serving")).Text("url")
		page, token, _ := strings.Cut(link, "/#")
		return fmt.Sprintf("curl -s -c jar -H 'Origin: %[1]s' -d code=%[2]s %[1]s/open && curl -s -b jar %[1]s/file -o got && wc -c <got", page, token)
	}
	const whole = "307200"
	madeAtHome := download()
	bob.expect(0, madeAtHome, whole)

	w.move(ann.Netns, w.cafe, "10")
	ann.awaitScreen("p2pshare status", "1 share is suspended")
	eve.expect(0, madeAtHome+" && cat got", "this link is for another local network")
	eve.expect(0, download(), whole)

	w.move(ann.Netns, w.home, "10")
	bob.awaitScreen(madeAtHome, whole)
}

func TestSharesDoNotRestInTheirOwnHome(t *testing.T) {
	t.Parallel()
	w := newTown(t)
	ann, bob := w.newUser(t, w.home, "10"), w.newUser(t, w.home, "11")
	daemon := ann.Serve(t, "daemon")
	ann.typeLine(0, "for f in a b c; do echo $f >$f; done; p2pshare add --lan-only a b c")

	w.move(ann.Netns, w.home, "20")
	bob.awaitScreen("p2pshare get a", "saved")
	w.plugIn(ann.Netns, "cable0", w.home, "21")
	w.Run("ip", "-n", ann.Netns, "link", "del", "eth0")
	bob.awaitScreen("p2pshare get b", "saved")
	daemon.End(t, syscall.SIGTERM)
	w.Run("ip", "-n", ann.Netns, "neigh", "flush", "all")
	ann.Serve(t, "daemon")
	ann.typeLine(0, "! p2pshare status | grep suspended")
	bob.awaitScreen("p2pshare get c", "saved")
}

func TestSecondNetworkDoesNotGetTheSharesOfTheFirst(t *testing.T) {
	t.Parallel()
	w := newTown(t)
	ann, bob := w.newUser(t, w.home, "10"), w.newUser(t, w.home, "11")
	ann.Serve(t, "daemon")
	ann.AddFile(t, "family.jpg")

	hotspot := w.Hub("hotspot")
	eve := newShellUser(t, w.Host("eve"))
	w.AddInterface(eve.Netns, "eth0", "10.5.0.3/24", hotspot)
	w.AddInterface(ann.Netns, "usb0", "10.5.0.2/24", hotspot)
	w.Run("ip", "-n", ann.Netns, "route", "append", "default", "via", "10.5.0.1", "dev", "usb0")
	ann.awaitScreen("p2pshare status", "1 share is not served on a second network of this device: family.jpg")
	ann.expect(0, "echo 1 >both.txt; p2pshare add both.txt", "any network with the addresses 10.5.0.0/24")
	eve.awaitScreen("p2pshare get both.txt", "saved")
	eve.typeLine(3, "p2pshare get family.jpg")
	bob.typeLine(0, "p2pshare get family.jpg")

	bob.Serve(t, "daemon")
	bob.AddFile(t, "bobs.txt")
	ann.awaitScreen("p2pshare get bobs.txt", "saved")
	eve.typeLine(3, "p2pshare get bobs.txt")
}

func TestJoinTakesNoShareOrDownloadFarUnasked(t *testing.T) {
	t.Parallel()
	internet := lab.NewNetwork(t).Internet()
	server := internet.StartBootstrap()
	home := internet.Home("a", lab.Router{})
	ann, cat := newShellUser(t, home.Host("ann")), newShellUser(t, home.Host("cat"))
	eve := newShellUser(t, internet.PublicHost("eve", "44.7.0.1"), "P2PSHARE_BOOTSTRAP="+server)
	ann.Serve(t, "daemon")
	cat.Serve(t, "daemon", "--bootstrap", server)
	id := ann.AddFile(t, "payslip.pdf").Text("id")
	ann.AddFile(t, "letter.pdf")
	cat.typeLine(0, "p2pshare get letter.pdf")
	ann.typeLine(0, "p2pshare rm letter.pdf; echo 1 >lan.txt; p2pshare add --lan-only lan.txt")
	cat.typeLine(0, "mkdir public && p2pshare add --watch public && p2pshare get payslip.pdf && p2pshare get lan.txt -o public/ && echo 1 >public/later.txt")

	ann.expect(0, "p2pshare config set bootstrap "+server, "1 share is for this network only: payslip.pdf; p2pshare add --extend anywhere")
	ann.AddFile(t, "ann.pdf")
	cat.AddFile(t, "cat.pdf")
	eve.awaitScreen("p2pshare get ann.pdf", "saved")
	eve.awaitScreen("p2pshare get cat.pdf", "saved")
	eve.awaitScreen("p2pshare ls public", "later.txt")
	eve.typeLine(0, "! (p2pshare find payslip; p2pshare ls public) | grep -e payslip.pdf -e lan.txt")
	eve.typeLine(3, "p2pshare get payslip.pdf")
	eve.typeLine(3, "p2pshare get "+id)
	eve.typeLine(3, "p2pshare get letter.pdf")

	ann.answerOnTerminal("Share it beyond this network too? [y/N]", "y", "config", "set", "bootstrap", server)
	eve.awaitScreen("p2pshare get payslip.pdf", "saved")
	eve.typeLine(3, "p2pshare get lan.txt")
}

func TestPageAsksAboutRestingShares(t *testing.T) {
	t.Parallel()
	w := newTown(t)
	laptop := w.newUser(t, w.home, "10")
	eve := w.newUser(t, w.cafe, "12")
	laptop.Dir = makeShortDir(t, "ann")
	ann := newOwner(t, lab.StartChromiumIn(t, laptop.Netns), habits[1], laptop.Peer, "ann-laptop")
	laptop.AddFile(t, "family.jpg")

	w.move(laptop.Netns, w.cafe, "10")
	ann.turn().Await("the question", `document.getElementById('reach-questions').textContent.includes('family.jpg')`)
	ann.check("resting")
	eve.typeLine(3, "p2pshare get family.jpg")
	ann.press("Share here too")
	ann.turn().Await("the end of the question", `!document.querySelector('#reach-questions li')`)
	eve.typeLine(0, "p2pshare get family.jpg")
}
