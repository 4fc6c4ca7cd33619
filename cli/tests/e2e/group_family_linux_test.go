package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/share/content"
)

// makePapers is a shell command that makes a folder and a script with various modes and times.
const makePapers = `umask 022; mkdir -p papers/taxes papers/empty
head -c 300000 /dev/urandom >papers/taxes/2025.pdf; echo a >papers/.notes; echo b >papers/run; echo c >papers/letter; echo d >tool
chmod 600 papers/letter; chmod 700 papers/taxes; chmod 750 papers/run tool
touch -d '2019-03-04 05:06:07.123456789' papers/letter tool; touch -d 1965-01-01 papers/run`

// describeFiles returns the modes, times and checksums of all that is at the given paths in dir.
func (u shellUser) describeFiles(dir, paths string) string {
	u.t.Helper()
	return u.typeLine(0, fmt.Sprintf(`cd %s && find %s -type d -printf '%%p %%m\n' -o -printf '%%p %%m %%T@\n' -exec cksum {} + | sort`, dir, paths))
}

func (u shellUser) checkFiles(dir, paths, want string) {
	u.t.Helper()
	if got := u.describeFiles(dir, paths); got != want {
		u.t.Errorf("%s has\n%swant\n%s", dir, got, want)
	}
}

func (u shellUser) join(admin shellUser, flags ...string) {
	u.t.Helper()
	u.typeLine(0, "p2pshare group join "+admin.Must(u.t, append([]string{"group", "invite"}, flags...)...).Text("token"))
}

// awaitScreen repeats a line until it shows the text, and returns that screen.
func (u shellUser) awaitScreen(line, text string) string {
	u.t.Helper()
	const loop = `for i in $(seq 200); do screen=$(%s 2>&1); [[ $screen = *'%s'* ]] && echo "$screen" && exit; sleep 0.3; done; echo "$screen"; false`
	return u.typeLine(0, fmt.Sprintf(loop, line, text))
}

// startNeighbors starts daemons on one local network.
func startNeighbors(t *testing.T, count int) (users []shellUser, daemons []*lab.Process) {
	for _, host := range lab.NewNetwork(t).LAN(count) {
		u := newShellUser(t, host)
		users, daemons = append(users, u), append(daemons, u.Serve(t, "daemon"))
	}
	return users, daemons
}

// No two of the homes can connect without the relay: one has a strict NAT, and one a proxy.
func TestFolderOutlivesItsLaptopInThreeHomes(t *testing.T) {
	t.Parallel()
	lab.NeedNFT(t)
	inet := lab.NewNetwork(t).Internet()
	office, router := startStrictOffice(t, inet)
	strict := inet.Home("ann", lab.Router{Mapping: lab.Symmetric})
	nas := newShellUser(t, inet.Home("nas", lab.Router{}).Host("nas"))
	ann := newShellUser(t, strict.Host("ann"))
	bob := newShellUser(t, office, "HTTPS_PROXY=http://bob:pass@"+router+":3128")
	line := newShellUser(t, inet.PublicHost("server", "44.0.0.10")).Serve(t, "bootstrap", "--closed", "--listen", "443").Ready.Text("join")
	start := func(u shellUser) *lab.Process {
		u.typeLine(0, line)
		daemon := u.Serve(t, "daemon")
		u.awaitScreen("p2pshare status", "p2p-circuit")
		return daemon
	}
	start(nas)
	start(bob)
	laptop := start(ann)
	formFamilyGroup(t, nas.Peer, ann.Peer, bob.Peer)
	nas.typeLine(0, "p2pshare group grant "+laptop.ID()+" admin")

	ann.typeLine(0, makePapers+"; cp -a papers diary; cp -a tool key")
	plain := ann.describeFiles(".", "papers tool")
	sealed := ann.describeFiles(".", "diary key")
	for _, what := range []string{"papers", "tool", "diary --sealed --recovery-file words", "key --sealed"} {
		ann.expect(0, "p2pshare pin --wait "+what, "3 of 3 are verified: you can delete")
	}
	bob.expect(0, "echo memo >memo; p2pshare pin memo --wait", "you can delete")
	laptop.End(t, syscall.SIGKILL)

	fresh := newShellUser(t, strict.Host("fresh"))
	restore := "p2pshare group restore --sealed -o back --key " + filepath.Join(ann.Dir, "words")
	ann.expect(0, "cat words", "p2pshare bootstrap --line")
	fresh.expect(0, "! "+restore, "p2pshare bootstrap --line")
	start(fresh)
	fresh.typeLine(0, restore)
	fresh.checkFiles("back", "diary key", sealed)
	fresh.join(nas, "--role", "reader")
	fresh.expect(0, "p2pshare get @fam -o all", "2 encrypted pins")
	fresh.checkFiles("all", "papers tool", plain)
	fresh.typeLine(0, "p2pshare get @fam/papers/letter")
	fresh.checkFiles(".", "letter", ann.describeFiles("papers", "letter"))
}

func TestPinIsOnlyForItsGroup(t *testing.T) {
	t.Parallel()
	users, daemons := startNeighbors(t, 3)
	ann, nas, eve := users[0], users[1], users[2]
	ann.typeLine(0, "p2pshare group create fam --no-store; "+makePapers)
	checkHidden := func() {
		t.Helper()
		for _, line := range []string{"get tool", "ls papers", "get " + daemons[0].ID() + "/tool"} {
			eve.typeLine(3, "p2pshare "+line)
		}
	}

	// No member stores copies yet, so the shares stay, also after a restart.
	ann.typeLine(0, "p2pshare pin tool --replicas 1")
	id := ann.Must(t, "pin", "papers", "--replicas", "1").Text("id")
	daemons[0].End(t, syscall.SIGTERM)
	ann.Serve(t, "daemon")
	checkHidden()
	eve.typeLine(0, "p2pshare get "+id+" -o copy && test -f copy/letter")
	nas.typeLine(3, "p2pshare ls papers") // Eve's copy has no name either

	ann.typeLine(9, "mkdir other; echo e >other/tool; p2pshare pin other/tool")
	ann.expect(0, "p2pshare status", "shares   2,")
	ann.typeLine(0, "p2pshare send tool --background")
	nas.join(ann)
	ann.awaitScreen("p2pshare status", "shares   0,")
	ann.expect(0, "p2pshare pin tool --wait && p2pshare status", "private  1,") // the offer keeps its own record
	ann.typeLine(0, "rm -r papers tool; ! p2pshare status | grep problem")
	nas.expect(0, "p2pshare get @fam", "with devices that know its ID")
	checkHidden()
}

func TestPinKeepsModesAndNamesWhatItLacks(t *testing.T) {
	t.Parallel()
	users, _ := startNeighbors(t, 2)
	ann, nas := users[0], users[1]
	ann.typeLine(0, "p2pshare group create fam")
	nas.join(ann)
	for _, flags := range []string{"", "--sealed --recovery-file words"} {
		pin := "p2pshare pin --wait " + flags + " "
		checkRestored := func(want string) {
			t.Helper()
			ann.typeLine(0, "rm -rf back; p2pshare get @fam -o back --no-serve")
			ann.checkFiles("back", "papers tool twin", want)
		}
		ann.typeLine(0, "rm -rf papers; "+makePapers+"; cp tool twin; chmod 600 twin")
		ann.expect(0, pin+"papers", "2 of 2 are verified: you can delete")
		ann.expect(0, "echo e >papers/.more; "+pin+"papers --replace", "they match")
		ann.expect(0, pin+"tool --expire 30d", "but they expire")
		ann.typeLine(0, pin+"twin")

		// Only modes and times change.
		ann.typeLine(0, "chmod 700 papers/run tool; touch papers/letter; "+pin+"papers && "+pin+"tool")
		before := ann.describeFiles(".", "papers tool twin")
		checkRestored(before)

		screen := ann.expect(0, "echo letter >papers/.p2pignore; "+pin+"papers --replace", ".p2pignore, letter")
		ann.goBack(screen)
		checkRestored(before)
		ann.expect(12, "rm papers/.p2pignore; mkfifo papers/pipe; "+pin+"papers --replace", "keep your folder")
		ann.typeLine(0, "for name in papers tool twin; do p2pshare unpin $name; done")
	}

	// A pin has a file that was put into a download later, and hidden files that the share of its folder lacks.
	nas.typeLine(0, "mkdir photos notes; echo 1 >photos/1; echo n >notes/n; echo e >notes/.env; p2pshare add photos notes")
	ann.expect(0, "p2pshare get photos; echo 2 >photos/2; p2pshare pin photos --wait", "you can delete")
	nas.typeLine(0, "p2pshare get @fam/photos -o pinned && test -e pinned/2")
	nas.expect(0, "p2pshare pin notes --hidden --wait", "you can delete")
	nas.typeLine(0, `p2pshare ls --json | grep '"name":"notes".*"files":1,'`)
}

func TestNASDecidesAloneWhileLaptopsSleep(t *testing.T) {
	t.Parallel()
	users, daemons := startNeighbors(t, 3)
	ann, bob, nas := users[0], users[1], users[2]
	formFamilyGroup(t, ann.Peer, bob.Peer, nas.Peer)
	revoke := func(i int) string { return "p2pshare group revoke " + daemons[i].ID() + " voter" }
	bob.typeLine(9, revoke(2))
	daemons[1].End(t, syscall.SIGKILL)
	ann.expect(9, revoke(0), "1 of 2 voters would be up")
	ann.expect(0, revoke(1), "one member votes")
	ann.typeLine(0, revoke(0))
	ann.expect(9, revoke(2)+" --force", "no voter would be left")
	ann.expect(0, "echo a >a; p2pshare pin a --copies 2", "2 of 3 are verified")
	daemons[0].End(t, syscall.SIGKILL)
	nas.typeLine(0, "echo n >n; p2pshare pin n")

	bob.Serve(t, "daemon")
	ann.Serve(t, "daemon")
	nas.awaitScreen("p2pshare pins | grep -w n", "ok 3/3")
	bob.expect(0, "echo b >b; p2pshare pin b --wait", "3 of 3 are verified")
	ann.typeLine(0, strings.ReplaceAll(revoke(0)+" && "+revoke(1), "revoke", "grant"))
	nas.awaitScreen("p2pshare group status", "3 of 3 voters up")
}

func TestAllScreensShowTheSameFindings(t *testing.T) {
	t.Parallel()
	hosts := lab.NewNetwork(t).LAN(3)
	disk := lab.SmallDisk(t, "tmpfs", 200)
	ann := newShellUser(t, hosts[0])
	bob := newShellUser(t, hosts[1])
	nas := newShellUser(t, hosts[2])
	ann.Home = filepath.Join(disk, "home")
	ann.Serve(t, "daemon")
	leader, store := bob.Serve(t, "daemon"), nas.Serve(t, "daemon")
	bob.typeLine(0, "p2pshare group create fam --no-store --grace 10s; mkdir news; echo a >news/a; p2pshare add news")
	ann.join(bob, "--role", "writer")
	nas.join(bob, "--role", "storage")
	ann.typeLine(0, "echo t >thesis; p2pshare pin thesis --replicas 1 --wait && p2pshare follow "+leader.ID()+"/news news")
	browser := lab.StartChromiumIn(t, hosts[0])
	browser.Open(ann.Must(t, "ui", "--no-browser").Text("url"))
	browser.Await("the page", `document.querySelector('#problems') && document.querySelector('.alias').textContent`)
	browser.Run(`location.hash = 'settings'`)
	// The page asks again like the commands, because a busy member may answer too late.
	const askAgain = `window.asking ??= import('/ui/status.js').then(status => status.shown()).finally(() => { window.asking = null })`
	for _, c := range []struct {
		cause             func()
		terminal, webPage string
	}{
		{func() { ann.typeLine(0, "sed -i '2s/{/!/' news/.p2pshare-old/.journal") }, "a journal of the followed folder", "followed folder is damaged"},
		{func() { store.End(t, syscall.SIGKILL) }, "no copy on a member that is online: thesis", "no copy on any member"},
		{func() { leader.End(t, syscall.SIGKILL) }, "the group has no leader", "Too few members"},
		{func() { lab.FillDisk(t, disk) }, " 0 B free", "0 B"},
	} {
		c.cause()
		for _, command := range []string{"status", "doctor", "group status"} {
			ann.awaitScreen("p2pshare "+command, c.terminal)
		}
		browser.Reload()
		browser.Await(c.webPage, askAgain+`, document.querySelector('#problems')?.innerText.replace(/\s/g, ' ').includes(`+lab.QuoteJS(c.webPage)+`)`)
	}
}

// A file, an earlier share, a pin, a download and a stranger's share all have the same name.
func TestWhatATypedWordMeans(t *testing.T) {
	t.Parallel()
	users, daemons := startNeighbors(t, 2)
	ann, eve := users[0], users[1]
	ids := map[string]string{}
	for _, meaning := range []string{"file", "share", "pin", "download", "stranger"} {
		lab.NoError(t, os.Mkdir(filepath.Join(ann.Dir, meaning), 0o755))
		lab.NoError(t, os.WriteFile(filepath.Join(ann.Dir, meaning, "taxes"), []byte(meaning), 0o644))
		ids[meaning] = content.Root([]byte(meaning)).String()
	}
	eve.typeLine(0, "cp "+ann.Dir+"/download/taxes . && p2pshare add taxes")
	ann.typeLine(0, "rm download/taxes; p2pshare get -o download "+ids["download"])
	eve.typeLine(0, "cp "+ann.Dir+"/stranger/taxes . && p2pshare add taxes")
	ann.typeLine(0, "p2pshare group create fam; p2pshare trust --as eve "+daemons[1].ID())

	const addShare = "p2pshare add share/taxes >/dev/null 2>&1; "
	commands := []string{"pin --replace --replicas 2", "get --force --no-serve -o " + ann.Dir + "/out", "unpin", "serve-link --expire 1s", "send --background", "add"}
	for _, c := range []struct {
		before, word string
		means        []string // for each command; the others take only paths
	}{
		{"", "taxes", []string{"pin", "pin", "pin"}},
		{"", "@fam/taxes", []string{"pin", "pin", "pin", "pin"}},
		{"", ids["pin"], []string{"pin", "pin", "pin", "pin"}},
		{"", ids["pin"][3:11], []string{"pin", "pin", "pin"}},
		{addShare, "taxes", []string{"share", "pin", "pin"}},
		{"", daemons[1].ID() + "/taxes", []string{"stranger", "stranger"}},
		{"", "eve/taxes", []string{"stranger", "stranger"}},
		{"cd file; ", "taxes", []string{"file", "pin", "pin", "file", "file", "file"}},
	} {
		for i, meaning := range c.means {
			ann.typeLine(0, "p2pshare pin pin/taxes --replace --replicas 1 --wait")
			ann.typeLine(0, "for second in $(p2pshare pins | grep -o 'taxes.path-[0-9a-f]*'); do p2pshare unpin $second; done")
			ann.expect(0, c.before+"p2pshare "+commands[i]+" --json "+c.word, `"id":"`+ids[meaning])
		}
	}
}

// The link names the two lost devices before the one that is left.
func TestLastMemberIsEnoughToRestore(t *testing.T) {
	t.Parallel()
	hosts := lab.NewNetwork(t).LAN(4)
	ann := newShellUser(t, hosts[0])
	bob := newShellUser(t, hosts[1])
	nas := newShellUser(t, hosts[2])
	fresh := newShellUser(t, hosts[3])
	laptops := []*lab.Process{ann.Serve(t, "daemon"), bob.Serve(t, "daemon")}
	store := nas.Serve(t, "daemon")
	formFamilyGroup(t, ann.Peer, bob.Peer, nas.Peer)
	ann.typeLine(0, "p2pshare group revoke "+store.ID()+" voter")
	ann.typeLine(0, "echo secret >key; p2pshare pin key --sealed --recovery-file words")
	for _, laptop := range laptops {
		laptop.End(t, syscall.SIGKILL)
	}
	fresh.expect(0, "p2pshare group restore --sealed --key "+ann.Dir+"/words && cat key", "secret")
	nas.typeLine(0, "p2pshare group link")
}
