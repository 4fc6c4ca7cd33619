package e2e

import (
	"bytes"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// Ann makes a group on her page. Bob and Cat join it, add a file, leave, and are removed. The steps build on each other.
func TestMembersJoinLeaveAndAreRemovedOnThePage(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser")
	ns := lab.NewNetwork(t).LAN(1)[0]
	b := lab.StartChromiumIn(t, ns)
	open := func(name string) *owner {
		p := lab.NewLANPeer(t, ns)
		p.Dir = makeShortDir(t, name)
		o := newOwner(t, b, habits[1], p, name+"-pc")
		o.pressAll("People", "Keep copies together, in a group")
		return o
	}
	g := pageGroup{t: t, ann: open("ann"), bob: open("bob"), cat: open("cat")}

	for _, step := range []struct {
		name string
		do   func(*testing.T)
	}{
		{"the default invitation can add a file", g.joinAndAddFile},
		{"the only admin stays", g.keepOnlyAdmin},
		{"a member of two leaves with one question", g.leavePair},
		{"the last copy needs a second answer", g.guardLastCopy},
		{"leaving waits for the copies", g.waitForCopies},
		{"an admin removes a member", g.removeMember},
		{"an admin leaves in spite of a risk", g.leaveWithRisk},
		{"without the voter, the page leads to recover", g.loseVoter},
		{"an admin gives up the last copy", g.removeLastCopy},
		{"a readable pin is kept again, encrypted", g.keepAgain},
	} {
		done := t.Run(step.name, func(t *testing.T) {
			b.T = t
			step.do(t)
		})
		b.T = t
		if !done {
			return
		}
	}
}

// pageGroup has the three people of the group "family".
type pageGroup struct {
	t             *testing.T // lasts longer than the steps
	ann, bob, cat *owner
}

// admit lets a guest join by an invitation from Ann's page. Without a role, she chooses none.
func (g pageGroup) admit(guest *owner, role ...string) {
	g.ann.press("Invite…")
	g.ann.pressAll(role...)
	g.ann.press("Make an invitation to copy")
	invitation := g.ann.seesMatch(`^p2pshare-invite-`)
	g.ann.press("Close")

	guest.fill("Or an invitation", invitation)
	guest.press("Join")
	guest.sees("Leave…")
	g.ann.at(guest.name).sees("Remove…")
}

// stay presses the button that ends the leaving, and checks that the owner's computer takes copies as before.
func (o *owner) stay(t *testing.T) {
	t.Helper()
	o.press("Stay in the group")
	o.turn().Await("the end of the leaving", `!document.querySelector('#groups [aria-busy]')`)

	for _, member := range o.peer.RunPlain(t, "group", "members").Events {
		if member["no_store"] == true {
			t.Errorf("a member takes no copies: %v", member)
		}
	}
}

const noGroupText = "Computers in a group keep copies*"

func (g pageGroup) joinAndAddFile(t *testing.T) {
	g.ann.fill("Name of a new group", "family")
	g.ann.pressAll("Create", "Close")
	g.ann.sees("Invite…")
	g.admit(g.bob)

	g.bob.write(t, 1000, "diary.txt")
	g.bob.pressAll("Keep copies of a file or folder…", "Home folder", "diary.txt", "I have kept it safe")
	g.ann.at("Encrypted files of {}").sees("✓ ann-pc")

	g.bob.write(t, 1000, "list.txt")
	g.bob.pressAll("Members can’t read it", "Keep copies of a file or folder…", "Home folder", "list.txt")
	g.bob.at("list.txt").sees("✓ ann-pc")
	g.bob.at("list.txt").sees("✓ bob-pc")
	g.bob.misses("Remove…")
	g.bob.check("member")
	g.ann.check("admin")
}

func (g pageGroup) keepOnlyAdmin(*testing.T) {
	g.ann.press("Leave…")
	g.ann.sees("This computer is the group’s only admin*")
	g.ann.check("only-admin")
	g.ann.press("Close")
}

func (g pageGroup) leavePair(t *testing.T) {
	g.bob.press("Leave…")
	g.bob.sees("This computer’s copies move*")
	g.bob.check("leave")
	awaitNews := g.bob.watch("This computer has left @{}~")
	g.bob.press("Leave")
	awaitNews()
	g.bob.sees(noGroupText)

	g.ann.misses("Remove…")
	g.ann.at("list.txt").sees("✓ ann-pc")
	if listed := fmt.Sprint(g.bob.peer.RunPlain(t, "gc").Events); !strings.Contains(listed, "list.txt") {
		t.Errorf("gc lists %s, want list.txt, whose copy stays on the disk", listed)
	}
}

// guardLastCopy gives Bob the only copy of a file, for which no other member has room.
func (g pageGroup) guardLastCopy(t *testing.T) {
	g.admit(g.bob)
	g.ann.peer.Must(t, "group", "set", "--capacity", "1M")
	g.bob.peer.Must(t, "pin", "--wait", "--replicas", "1", g.bob.write(t, 2*lab.MiB, "film.mkv"))

	g.bob.pressAll("Leave…", "Leave")
	g.bob.sees("Only this computer has a verified copy*")
	g.bob.seesMatch(`no other member has a proven copy .*film\.mkv`)
	g.bob.sees("Leave anyway")
	g.bob.check("refused")
	g.bob.stay(t)

	g.ann.at("bob-pc").press("Remove…")
	g.ann.sees("No other member has a verified copy*")
	g.ann.sees("Remove anyway")
	g.ann.check("remove-last-copy")
	g.ann.press("Cancel")
}

// waitForCopies lets Bob leave while Cat is offline. Only Cat has room for his copies.
func (g pageGroup) waitForCopies(t *testing.T) {
	g.admit(g.cat, "Stores copies for the others.")
	g.cat.daemon.End(t, os.Interrupt)
	g.bob.peer.Must(t, "pin", "--replicas", "2", g.bob.write(t, 2*lab.MiB, "clip.mkv"))
	g.bob.at("clip.mkv").sees("✓ bob-pc")

	g.bob.pressAll("Leave…", "Leave")
	g.bob.sees("Waiting for the other members*")
	g.bob.check("waiting")
	g.bob.stay(t)

	g.bob.peer.Must(t, "group", "set", "--no-store") // as if the browser had crashed while Bob was leaving
	g.bob.turn().Reload()
	g.bob.sees("Store copies again")
	g.bob.check("interrupted")
	g.bob.press("Store copies again")
	g.bob.misses("Store copies again")

	g.bob.pressAll("Leave…", "Leave")
	g.bob.sees("Waiting for the other members*")
	g.cat.start(g.t)
	g.bob.sees(noGroupText)
	g.ann.at("film.mkv").sees("✓ cat-pc")
	g.ann.at("clip.mkv").sees("✓ cat-pc")
}

func (g pageGroup) removeMember(*testing.T) {
	g.admit(g.bob, "Only downloads.")
	g.ann.seesMatch(`^3 of 3 members`)
	g.ann.at("bob-pc").press("Remove…")
	g.ann.sees("That device keeps the copies*")
	g.ann.check("remove")
	g.ann.press("Remove")
	g.ann.seesMatch(`^2 of 2 members`)

	g.bob.sees("This computer was removed from the group*")
	g.bob.misses("Asking the group…")
	g.bob.check("removed")

	g.bob.press("Create or join another group")
	g.bob.fill("Name of a new group", " ")
	g.bob.press("Create")
	g.bob.sees("A group needs a short name*")
	g.bob.fill("Name of a new group", "family")
	g.bob.pressAll("Create", "Close")
	g.bob.seesMatch(`^1 of 1 member`)

	g.bob.press("Remove from this list") // the new group has the same name, and stays
	g.bob.misses("This computer was removed from the group*")
	g.bob.press("Leave…")
	g.bob.sees("This computer is the last member*")
	g.bob.press("Leave")
	g.bob.sees(noGroupText)
}

// leaveWithRisk lets the second of two admins leave.
func (g pageGroup) leaveWithRisk(*testing.T) {
	g.admit(g.bob, "Only downloads.")
	g.ann.at("bob-pc").press("Make admin")
	g.ann.press("Make admin")
	g.bob.sees("Invite…")

	g.bob.press("Leave…")
	g.bob.seesMatch("one admin would be left")
	g.bob.check("leave-with-risk")
	g.bob.press("Leave anyway")
	g.bob.sees(noGroupText)
}

func (g pageGroup) loseVoter(t *testing.T) {
	g.ann.daemon.End(t, os.Interrupt)
	g.cat.sees("Switch on {}, and check the connection.")
	g.cat.press("If ~ lost for good")
	g.cat.sees("Don’t do this if they may only be off*")
	g.cat.sees("p2pshare group recover --group family --key FILE")
	g.cat.check("rescue")

	g.ann.start(g.t)
	g.cat.misses("Switch on {}, and check the connection.")
}

// keepAgain gives a file two rows with the same name. Each has the versions of both, and stops only itself.
func (g pageGroup) keepAgain(t *testing.T) {
	ann := g.ann
	path := ann.write(t, 1000, "notes.txt")
	ann.peer.Must(t, "pin", "--wait", "--every", "1d", "--replicas", "1", path)
	first, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}

	ann.write(t, 2000, "notes.txt")
	ann.pressAll("Keep copies of a file or folder…", "Home folder", "notes.txt", "I have kept it safe")
	ann.sees("The group also has copies with this name that members can read.")
	readable, encrypted := *ann.user, *ann.user
	readable.within = `^notes\.txt[^]*` + ann.translate("members can read it")
	encrypted.within = `^notes\.txt[^]*` + ann.translate("encrypted")

	encrypted.press("Stop keeping copies")
	ann.seesMatch(ann.translate("This computer also stops copying {} regularly."))
	ann.press("Cancel")

	for _, folder := range []string{`\d`, `\(2\)`} {
		encrypted.press("Restore…")
		ann.at("members can read it").press("Restore")
		restored := ann.awaitRestored(t, folder+`/notes\.txt$`, first)
		if err := os.WriteFile(restored, []byte("spoiled"), 0o600); err != nil {
			t.Fatal(err)
		}
		ann.pressAll("People", "Keep copies together, in a group")
	}

	readable.press("Stop keeping copies")
	awaitNews := ann.watch("The group no longer keeps copies of {}")
	ann.press("Stop keeping copies")
	awaitNews()
	if listed := fmt.Sprint(ann.peer.RunPlain(t, "pins").Events); strings.Count(listed, "name:notes.txt") != 1 || !strings.Contains(listed, "repeat:") {
		t.Errorf("the pins are %s, want the encrypted notes.txt with its repetition", listed)
	}
}

// awaitRestored waits for a download whose path matches a pattern, checks its bytes, and returns the path.
func (o *owner) awaitRestored(t *testing.T, pattern string, want []byte) (path string) {
	t.Helper()
	isDone := eventually(t, func() bool {
		for _, line := range o.peer.RunPlain(t, "transfers").Events {
			if line.Text("state") == "done" && regexp.MustCompile(pattern).MatchString(line.Text("path")) {
				path = line.Text("path")
			}
		}
		return path != ""
	})
	if !isDone {
		t.Fatalf("no download has ended at %s", pattern)
	}

	if got, err := os.ReadFile(path); !bytes.Equal(got, want) {
		t.Errorf("%s has %d bytes, or other ones than the version: %v", path, len(got), err)
	}
	return path
}

func (g pageGroup) removeLastCopy(*testing.T) {
	g.ann.seesMatch(`^2 of 2 members`)
	g.ann.at("cat-pc").press("Remove…")
	g.ann.sees("No other member has a verified copy*")
	g.ann.press("Remove anyway")
	g.ann.misses("Remove…")
}
