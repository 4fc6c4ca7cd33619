package e2e

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

func startMainline(t *testing.T) *lab.Mainline {
	t.Parallel()
	return lab.NewNetwork(t).StartMainline()
}

func sendPhotoFar(t *testing.T, ann *lab.Peer, flags ...string) (_ *lab.Process, code string) {
	t.Helper()
	lab.WriteRandom(t, filepath.Join(ann.Dir, "photo.jpg"), 10*lab.KiB, "photo")
	send, offered := ann.StartSend(t, append(flags, "photo.jpg")...)
	return send, offered.Text("code")
}

// The soak set measures the time of 20 tries. The routers track packets that nobody has asked for.
func TestMainlineFindsACode(t *testing.T) {
	m := startMainline(t)
	var times []time.Duration
	for try := range testset.Count(1, 1, 21) {
		receivers := 1
		if try == 0 {
			receivers = 3
		}
		ann, _ := m.Settle(lab.Router{Refuses: true}, "--internet")
		_, code := sendPhotoFar(t, ann, fmt.Sprint("--receivers=", receivers))
		gets := map[*lab.Peer]*lab.Process{}
		for range receivers {
			bob, _ := m.Settle(lab.Router{Refuses: true}, "--internet")
			gets[bob] = nil
		}
		for bob := range gets {
			gets[bob] = bob.Start(t, "get", code)
		}
		for bob, get := range gets {
			get.Await(t, "the photo", lab.OfKind("done"))
			times = append(times, time.Since(get.Started).Round(100*time.Millisecond))
			lab.CheckSameFile(t, filepath.Join(ann.Dir, "photo.jpg"), filepath.Join(bob.Dir, "photo.jpg"))
		}
	}
	t.Log(times)
	slices.Sort(times)
	if testset.Soak() && times[len(times)-2] > 10*time.Second {
		t.Error("more than one try took longer than 10 s")
	}
}

func TestMainlineNeedsConsentAndNamesAStrictNetwork(t *testing.T) {
	m := startMainline(t)
	m.DropProbes()
	ann, annHome := m.Settle(lab.Router{})
	bob, bobHome := m.Settle(lab.Router{})
	carol, carolHome := m.Settle(lab.Router{Mapping: lab.Symmetric})
	sendPhotoFar(t, carol, "--ipfs")
	send := ann.OnTerminal(t, 400, func(*exec.Cmd) {}, "send", "--text", "hello")
	code := typedCommand.FindStringSubmatch(send.Await(t, 0, reachNearby))[1]
	get := bob.OnTerminal(t, 400, func(*exec.Cmd) {}, "get", code)
	get.Await(t, 0, regexp.MustCompile(`(?s)BitTorrent.* \[y/N/always\] $`))
	for _, home := range []*lab.Home{annHome, bobHome, carolHome} {
		if _, to := home.SentPackets(); strings.Contains(to, lab.MainlineEntry) {
			t.Errorf("before consent, packets went to\n%s", to)
		}
	}
	send.Write(t, "i\n")
	send.Await(t, 0, reachMostHomes)
	if r := carol.RunPlain(t, "get", "--internet", code); r.Code != 7 || !strings.Contains(r.Stderr, "your network is too strict") {
		t.Errorf("behind a strict NAT: exit %d: %s", r.Code, r.Stderr)
	}
	get.Write(t, "y\n")
	if exit := get.End(); exit != 0 || !strings.Contains(get.Shown.String(), "hello") {
		t.Errorf("exit %d:\n%s", exit, get.Shown.String())
	}
}

func TestMainlineKeepsAFolderInSyncAtNewAddresses(t *testing.T) {
	m := startMainline(t)
	ann, annHome := m.Settle(lab.Router{}, "--internet")
	bob, bobHome := m.Settle(lab.Router{}, "--internet")
	daemons := []*lab.Process{ann.Serve(t, "daemon"), bob.Serve(t, "daemon")}
	lab.WriteRandom(t, filepath.Join(ann.Dir, "notes", "a"), 100, "a")
	bob.Must(t, "sync", ann.Must(t, "sync", "notes").Text("code"), "notes")
	m.Silence(lab.MainlineEntry)
	m.Renumber(annHome)
	m.Renumber(bobHome)
	if !testset.Soak() { // running daemons first wait for their old connection
		lab.EndAll(t, syscall.SIGTERM, daemons...)
		ann.Serve(t, "daemon")
		bob.Serve(t, "daemon")
	}
	began := time.Now()
	lab.WriteRandom(t, filepath.Join(ann.Dir, "notes", "b"), 100, "b")
	bob.AwaitLines(t, func(lab.Event) bool { return lab.Exists(filepath.Join(bob.Dir, "notes", "b")) }, "sync")
	t.Log("the file has arrived after", time.Since(began))
}

func TestMainlineNamesTheStrictNetworkOfAKnownDevice(t *testing.T) {
	m := startMainline(t)
	m.DropProbes()
	ann, _ := m.Settle(lab.Router{}, "--internet")
	bob, _ := m.Settle(lab.Router{}, "--internet")
	ann.Serve(t, "daemon")
	atHome := bob.Serve(t, "daemon")
	lab.WriteRandom(t, filepath.Join(ann.Dir, "notes", "a"), 100, "a")
	bob.Must(t, "sync", ann.Must(t, "sync", "notes").Text("code"), "notes")
	atHome.End(t, syscall.SIGTERM)
	hotel, _ := m.Settle(lab.Router{Mapping: lab.Symmetric})
	bob.Netns = hotel.Netns
	bob.Serve(t, "daemon")
	namesCause := func(e lab.Event) bool { return strings.Contains(fmt.Sprint(e), "your network is too strict") }
	send := bob.Start(t, "send", "--text", "hello", "--to", ann.RunPlain(t, "id").Events[0].Text("peer_id"))
	bob.AwaitLines(t, namesCause, "sync")
	send.Await(t, "the cause", namesCause)
}

func TestMainlineWaitsForAContactThatLooksSeldom(t *testing.T) {
	if !testset.Soak() {
		t.Skip("depends on real times; TESTS=soak runs it")
	}
	m := startMainline(t)
	ann, _ := m.Settle(lab.Router{}, "--internet")
	bob, _ := m.Settle(lab.Router{}, "--internet")
	ann.RunPlain(t, "trust", bob.RunPlain(t, "id").Events[0].Text("peer_id"), "--as", "bob")
	bob.RunPlain(t, "trust", ann.RunPlain(t, "id").Events[0].Text("peer_id"), "--as", "ann")
	daemon := ann.Serve(t, "daemon")
	lab.WriteRandom(t, filepath.Join(ann.Dir, "a"), 100, "a")
	ann.Must(t, "add", "a")
	daemon.Cmd.Process.Signal(syscall.SIGSTOP)
	defer time.AfterFunc(13*time.Second, func() { daemon.Cmd.Process.Signal(syscall.SIGCONT) }).Reset(0) // longer than a search
	bob.Must(t, "get", "ann/a")
	lab.CheckSameFile(t, filepath.Join(ann.Dir, "a"), filepath.Join(bob.Dir, "a"))
}

// The receiver's dial reaches the router of a sender that has not dialled yet.
func TestMainlineRecoversFromAnEarlyDial(t *testing.T) {
	if !testset.Soak() {
		t.Skip("depends on real times; TESTS=soak runs it")
	}
	m := startMainline(t)
	ann, _ := m.Settle(lab.Router{Refuses: true}, "--internet")
	bob, _ := m.Settle(lab.Router{Refuses: true}, "--internet")
	carol, _ := m.Settle(lab.Router{}, "--internet")
	send, code := sendPhotoFar(t, ann, "--receivers=2")
	carol.Must(t, "get", code) // so the sender's card is on the board
	send.Cmd.Process.Signal(syscall.SIGSTOP)
	defer time.AfterFunc(15*time.Second, func() { send.Cmd.Process.Signal(syscall.SIGCONT) }).Reset(0)
	bob.Must(t, "get", code)
	lab.CheckSameFile(t, filepath.Join(ann.Dir, "photo.jpg"), filepath.Join(bob.Dir, "photo.jpg"))
}

func TestMainlineJoinSaysHowLongItWaitsForAnInviterWhoIsOff(t *testing.T) {
	m := startMainline(t)
	ann, _ := m.Settle(lab.Router{}, "--internet")
	daemon := ann.Serve(t, "daemon")
	ann.Flags = nil // the commands of a group take no settings
	ann.Must(t, "group", "create", "family")
	token := ann.Must(t, "group", "invite").Text("token")
	daemon.Cmd.Process.Kill()

	bob, _ := m.Settle(lab.Router{}, "--internet")
	bob.Serve(t, "daemon")
	bob.Flags = nil
	join := bob.Start(t, "group", "join", token)
	join.Await(t, "the note", lab.HasMessage("does not respond: waiting up to 30 seconds"))
	if code, events := join.AwaitEvents(t); code != 11 { // the dial to the other home is dropped
		t.Errorf("group join has exit code %d, want 11: %v", code, events)
	}
}

func TestMainlineJoinsThreeHomesInAGroup(t *testing.T) {
	m := startMainline(t)
	ann, _ := m.Settle(lab.Router{}, "--internet")
	ann.Serve(t, "daemon")
	ann.Flags = nil // the commands of a group take no settings
	ann.Must(t, "group", "create", "family")
	var member *lab.Peer
	for range 2 {
		member, _ = m.Settle(lab.Router{}, "--internet")
		member.Serve(t, "daemon")
		member.Flags = nil
		member.Must(t, "group", "join", ann.Must(t, "group", "invite").Text("token"))
	}
	lab.WriteRandom(t, filepath.Join(member.Dir, "a"), 100, "a")
	member.Must(t, "pin", "a", "--wait")
	ann.Must(t, "get", "@family/a")
	lab.CheckSameFile(t, filepath.Join(member.Dir, "a"), filepath.Join(ann.Dir, "a"))
}
