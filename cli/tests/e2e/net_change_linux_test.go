package e2e

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

func TestFilesStayInTheirClosedNetwork(t *testing.T) {
	t.Parallel()
	hosts := lab.NewNetwork(t).LAN(4)
	ann := newShellUser(t, hosts[0])
	work := newShellUser(t, hosts[1])
	club := newShellUser(t, hosts[2])
	eve := newShellUser(t, hosts[3])
	workLine := work.Serve(t, "bootstrap", "--closed").Ready.Text("join")
	clubLine := club.Serve(t, "bootstrap", "--closed").Ready.Text("join")
	daemon := ann.Serve(t, "daemon")
	ann.AddFile(t, "flyer.pdf")
	ann.typeLine(0, workLine)
	id := work.AddFile(t, "salaries.pdf").Text("id")
	ann.typeLine(0, "p2pshare get salaries.pdf && mkdir plans && echo 1 >plans/1 && p2pshare add --watch plans")
	ann.AddFile(t, "memo.pdf")
	work.AddFile(t, "removed.txt")
	work.AddFile(t, "unserved.txt")
	ann.typeLine(0, "p2pshare get removed.txt && p2pshare rm removed.txt && p2pshare get --no-serve unserved.txt")
	checkHeldBack := func(stranger shellUser) {
		t.Helper()
		stranger.awaitScreen("p2pshare find pdf", "flyer.pdf")
		stranger.typeLine(0, "p2pshare get flyer.pdf && ! p2pshare find pdf | grep -E 'salaries|memo'")
		for _, what := range []string{"salaries.pdf", id, "plans", daemon.ID() + "/memo.pdf"} {
			stranger.typeLine(3, "p2pshare get "+what)
		}
		ann.expect(0, "p2pshare ls | grep salaries", "held back")
	}

	ann.expect(0, clubLine, "is held back")
	ann.typeLine(0, "echo 2 >plans/2; echo edit >>memo.pdf; p2pshare serve-link memo.pdf --expire 1s && p2pshare get -o copy "+id)
	checkHeldBack(club)
	ann.AddFile(t, "party.jpg")
	ann.typeLine(0, "mkdir public && p2pshare add --watch public && mv removed.txt unserved.txt public && cp party.jpg public")
	ann.awaitScreen("p2pshare ls public", "party.jpg")
	ann.typeLine(0, "! p2pshare ls public | grep txt")

	ann.typeLine(0, joinLineOn(t, work.typeLine(0, "p2pshare config set network_key new")))
	work.awaitScreen("p2pshare lan", "plans")
	work.typeLine(0, "p2pshare get memo.pdf && ! p2pshare ls | grep 'held back'")
	work.typeLine(3, "p2pshare get party.jpg")

	daemon.End(t, syscall.SIGTERM)
	lab.NoError(t, os.Remove(filepath.Join(ann.Home, "config.toml")))
	ann.Serve(t, "daemon")
	checkHeldBack(eve)
	ann.expect(0, "p2pshare add memo.pdf", "only in another closed network; --drop-restrictions")
	ann.typeLine(0, "p2pshare add memo.pdf --drop-restrictions")
	eve.typeLine(0, "p2pshare get memo.pdf")
}

func TestPassedOnDownloadEndsWithItsCommand(t *testing.T) {
	t.Parallel()
	hosts := lab.NewNetwork(t).LAN(2)
	ann, bob := newShellUser(t, hosts[0]), newShellUser(t, hosts[1])
	ann.Serve(t, "daemon")
	ann.AddFile(t, "ended.tar")
	ann.AddFile(t, "killed.tar")
	bob.expect(0, "p2pshare get ended.tar --serve 1s", "no longer passes it on")
	bob.typeLine(0, "p2pshare get killed.tar --serve 1h >screen 2>&1 & until grep -q ^serving screen; do sleep 0.1; done; kill -9 $!; wait; true")
	bob.typeLine(0, "test -f killed.tar && p2pshare ls >shares && ! grep tar shares")
}
