package e2e

import (
	"os/exec"
	"strings"
	"syscall"
	"testing"
)

func TestDownloadIsNoShareOfItsOwn(t *testing.T) {
	t.Parallel()
	users, daemons := startNeighbors(t, 3)
	ann, bob, cat := users[0], users[1], users[2]
	id := ann.AddFile(t, "by-id.pdf").Text("id")
	for _, name := range []string{"by-name.pdf", "served.pdf", "deleted.pdf", "edited.pdf"} {
		ann.AddFile(t, name)
	}
	bob.typeLine(0, "p2pshare get by-id.pdf by-name.pdf served.pdf deleted.pdf edited.pdf && p2pshare get served.pdf --serve 1s")
	bob.typeLine(0, "rm deleted.pdf; echo more >>edited.pdf; p2pshare ls; ! p2pshare status | grep problem && p2pshare verify")
	bob.AddFile(t, "own.pdf")
	daemons[0].End(t, syscall.SIGTERM)

	if screen := cat.awaitScreen("p2pshare lan", "own.pdf"); !strings.Contains(screen, "2 shares") {
		t.Errorf("lan shows\n%swant 2 shares", screen)
	}
	cat.expect(0, "p2pshare find pdf", "served.pdf")
	cat.typeLine(0, "! (p2pshare lan; p2pshare find pdf) | grep by-")
	cat.typeLine(0, "p2pshare get by-name.pdf "+id)

	term := bob.OnTerminal(t, 200, func(*exec.Cmd) {}, "ls")
	term.End()
	if screen := term.Shown.String(); strings.Count(screen, "\n") != 4 || !strings.Contains(screen, " downloads, which others can't list") {
		t.Errorf("ls shows\n%swant headers, own.pdf, served.pdf, and one line for the downloads", screen)
	}
	if rows := bob.RunPlain(t, "ls").Events; len(rows) != 6 {
		t.Errorf("ls --json has %d rows, want 6: %v", len(rows), rows)
	}
}
