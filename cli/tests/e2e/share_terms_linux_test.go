package e2e

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

func TestShareLastsAndReachesAsItsScreenSaid(t *testing.T) {
	t.Parallel()
	inet := lab.NewNetwork(t).Internet()
	online := " --bootstrap " + inet.StartBootstrap()
	home := inet.Home("ann", lab.Router{})
	ann, kid := newShellUser(t, home.Host("ann")), newShellUser(t, home.Host("kid"))
	eve := newShellUser(t, inet.PublicHost("eve", "44.5.0.1"))
	ann.typeLine(0, "echo 1 >payslip.pdf; echo 2 >flyer.pdf; echo 3 >menu.pdf; echo 4 >killed.pdf")
	ann.Serve(t, "add", "payslip.pdf").End(t, os.Interrupt)
	ann.Serve(t, "add", "killed.pdf").End(t, os.Kill)

	second := ann.Serve(t, strings.Fields("add flyer.pdf"+online)...)
	eve.awaitScreen("p2pshare get flyer.pdf"+online, "saved")
	ann.awaitScreen("p2pshare ls | grep payslip", "stopped")
	kid.typeLine(3, "p2pshare get payslip.pdf")
	second.End(t, os.Interrupt)
	ann.typeLine(0, "p2pshare add --exit menu.pdf")

	daemon := ann.Serve(t, strings.Fields("daemon"+online)...)
	ann.expect(0, "p2pshare ls | grep menu", "lan only until you extend it")
	kid.Serve(t, "daemon")
	kid.expect(0, "p2pshare get menu.pdf", "devices on this network")
	kid.typeLine(3, "p2pshare get payslip.pdf")
	kid.typeLine(3, "p2pshare get killed.pdf")

	request := "p2pshare get " + daemon.ID() + "/menu.pdf" + online
	ann.awaitScreen("p2pshare add flyer.pdf", "anywhere")
	ann.expect(0, "p2pshare add menu.pdf", "on this network")
	eve.awaitScreen(request, "offers no such name")
	ann.typeLine(0, "p2pshare add --extend anywhere")
	eve.awaitScreen(request, "saved")
}

func TestBothSidesLearnThatAShareHasChanged(t *testing.T) {
	t.Parallel()
	hosts := lab.NewNetwork(t).LAN(2)
	ann, bob := newShellUser(t, hosts[0]), newShellUser(t, hosts[1])
	ann.typeLine(0, "echo first >report.txt; echo 1 >handout.txt")
	add := ann.Serve(t, "add", "report.txt")
	for _, step := range [][2]string{{"mv report.txt away", "missing"}, {"mv away report.txt", "shared"}, {"echo 2 >report.txt", "modified"}} {
		ann.typeLine(0, step[0])
		add.Await(t, step[1], func(e lab.Event) bool { return e.Text("state") == step[1] })
	}
	bob.expect(3, "p2pshare get report.txt", "has changed or moved the file")

	ann.typeLine(0, "p2pshare add handout.txt --expire 5s")
	add.Await(t, "the expiry", func(e lab.Event) bool { return e.Text("state") == "expired" })
	bob.typeLine(3, "p2pshare get handout.txt")
}

func TestAddAsksBeforeItDropsRestrictions(t *testing.T) {
	t.Parallel()
	ann := newShellUser(t, lab.NewNetwork(t).Host("ann"))
	ann.typeLine(0, "mkdir c; for f in a b new c/key c/text; do echo $f >$f; done; p2pshare add --exit a b c --lan-only --exclude key")
	answer := func(keys string) {
		term := ann.OnTerminal(t, 200, func(*exec.Cmd) {}, "add", "--exit", "a", "new", "b", "c")
		term.Await(t, 0, regexp.MustCompile(`a and 1 more: so far it is shared with devices on the local network`))
		term.Write(t, keys)
		term.Await(t, 0, regexp.MustCompile(`c: so far .*, without key`))
		term.Write(t, keys)
		if code := term.End(); code != 0 {
			t.Fatalf("add exits with %d", code)
		}
	}
	ann.typeLine(0, "mv b old-b; mv c old-c; p2pshare rm b c; p2pshare add --exit old-b old-c --lan-only --exclude key; mv old-b b; mv old-c c")
	answer("\n")
	ann.typeLine(0, "p2pshare rm old-b old-c && test $(p2pshare ls | grep -c 'lan only') = 3 && ! p2pshare ls c | grep key")
	answer("n\n")
	ann.typeLine(0, "! p2pshare ls | grep 'lan only' && p2pshare ls c | grep key")
}

func TestAddAsksBeforeItWidensOrTakesAName(t *testing.T) {
	t.Parallel()
	ann := newShellUser(t, lab.NewNetwork(t).Host("ann"))
	answer := func(question, line string, want int, paths ...string) {
		t.Helper()
		term := ann.OnTerminal(t, 200, func(*exec.Cmd) {}, append([]string{"add", "--exit"}, paths...)...)
		term.Await(t, 0, regexp.MustCompile(question))
		term.Write(t, line)
		if code := term.End(); code != want {
			t.Fatalf("add exits with %d, want %d:\n%s", code, want, term.Shown.String())
		}
	}
	ann.typeLine(0, "mkdir 2025 2026 dir; for f in 2025/tax 2026/tax gone dir/inner; do echo $f >$f; done")
	answer(`tax is already the name of .*2025/tax`, "\n", 9, "2025/tax", "2026/tax")
	ann.typeLine(0, "p2pshare ls | grep 2025/tax && ! p2pshare ls | grep 2026/tax")
	answer(`Give the name to .*2026/tax\? \[y/N\]`, "y\n", 0, "2026/tax")

	ann.typeLine(0, "p2pshare add --exit gone dir --unlisted && p2pshare rm gone")
	answer(`gone and 1 more: so far it was shared with`, "\n", 0, "gone", "dir/inner")
	ann.typeLine(0, "test $(p2pshare ls | grep -c unlisted) = 3")
}

func TestSecondStepsBetweenNeighbors(t *testing.T) {
	t.Parallel()
	hosts := lab.NewNetwork(t).LAN(2)
	ann := newShellUser(t, hosts[0], "P2PSHARE_INBOX=off")
	bob := newShellUser(t, hosts[1])
	lab.SeeEachOther(t, ann.Serve(t, "daemon", "-v", "--alias", "ann/laptop"), bob.Serve(t, "daemon", "-v"))
	ann.typeLine(0, "mkdir Album; echo 1 >Album/a; echo 2 >Album/b; p2pshare add Album")
	bob.typeLine(0, "p2pshare ls ann/laptop/Album && p2pshare get ann/laptop/Album/a Album/b -o new/ && cat new/a new/b")
	bob.typeLine(0, "p2pshare get Album --no-serve && p2pshare get Album/a && test $(p2pshare ls Album/b | wc -l) = 1")
	bob.expect(3, "p2pshare get Album/c", "p2pshare ls NAME")
	bob.expect(2, "p2pshare get Album/a Other/a --force", "the same name")
	ann.typeLine(0, "head -c 8M /dev/urandom >film; p2pshare add film")
	bob.typeLine(0, "! p2pshare get film --max-down 64K --timeout 3s 2>screen && ! grep ignored screen")
	bob.expect(3, "p2pshare follow ann/laptop/Albun copy", "no such name")
	bob.expect(0, "p2pshare follow", "no folder is followed")
	bob.expect(9, "p2pshare send --to ann/laptop new/a", "takes no offers")

	bob.typeLine(0, "mkfifo new/pipe")
	send, offered := bob.StartSend(t, "new")
	ann.expect(0, "p2pshare get "+offered.Text("code"), "received only 2 of 3 files")
	if code, _ := send.AwaitEvents(t); code != 12 {
		t.Errorf("send exits with %d although it has left out a file, want 12", code)
	}
}

func TestAddStaysNearWhenAnotherCommandTakesOver(t *testing.T) {
	t.Parallel()
	inet := lab.NewNetwork(t).Internet()
	ann := newShellUser(t, inet.Home("ann", lab.Router{}).Host("ann"))
	ann.typeLine(0, "for f in first payslip flyer; do echo $f >$f; done")
	first, near := ann.Serve(t, "add", "first"), ann.Serve(t, "add", "payslip")
	lab.NoError(t, near.Cmd.Process.Signal(syscall.SIGSTOP))
	first.End(t, os.Kill)
	ann.Serve(t, "add", "flyer", "--bootstrap", inet.StartBootstrap())
	lab.NoError(t, near.Cmd.Process.Signal(syscall.SIGCONT))
	ann.awaitScreen("p2pshare ls | grep payslip", "lan only")
}
