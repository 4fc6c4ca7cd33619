package e2e

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// TestSend sends files between people on one network who share only a code or a name.
func TestSend(t *testing.T) {
	t.Parallel()
	hosts := lab.NewNetwork(t).LAN(2)
	ann := func(t *testing.T, flags ...string) *lab.Peer { return lab.NewLANPeer(t, hosts[0], flags...) }
	bob := func(t *testing.T, flags ...string) *lab.Peer { return lab.NewLANPeer(t, hosts[1], flags...) }
	for name, test := range map[string]func(t *testing.T, ann, bob *lab.Peer){
		"files, a directory and a text": sendMuch,
		"three wrong codes":             sendGuessed,
		"an expired code":               sendExpired,
		"two receivers":                 sendTwice,
		"a name that exists":            sendBeside,
		"standard input":                sendStdin,
		"a code that is used early":     sendEarly,
		"a file that disappears":        sendVanished,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, ann(t), bob(t))
		})
	}
	t.Run("either side stops", func(t *testing.T) {
		t.Parallel()
		sendStopped(t, ann(t, "--max-up", "512K"), bob(t, "--alias", "bob"))
	})
	t.Run("to a device", func(t *testing.T) {
		t.Parallel()
		sendTo(t, ann(t), bob(t, "--alias", "Bob's laptop"))
	})
	t.Run("to a person at a terminal", func(t *testing.T) {
		t.Parallel()
		sendToTerminal(t, ann(t), bob(t, "--alias", "terminal"))
	})
	t.Run("to a friend, and both daemons are killed", func(t *testing.T) {
		t.Parallel()
		ann := ann(t, "--max-up", "512K")
		bob := bob(t, "--alias", "friend", "--inbox", "trusted")
		bob.Flags = append(bob.Flags, "--folder", bob.Dir)
		sendToFriend(t, ann, bob)
	})
	t.Run("from a daemon that is killed", func(t *testing.T) {
		t.Parallel()
		sendKilled(t, ann(t, "--max-up", "512K"), bob(t, "--alias", "patient", "--inbox", "ask"))
	})
}

func sendMuch(t *testing.T, ann, bob *lab.Peer) {
	lab.WriteRandom(t, filepath.Join(ann.Dir, "a.bin"), 300*lab.KiB, "a")
	lab.WriteRandom(t, filepath.Join(ann.Dir, "b.bin"), 0, "b")
	lab.WriteRandom(t, filepath.Join(ann.Dir, "trip", "day 1", "c.jpg"), 700*lab.KiB, "c")
	text := "see you\nat \\eight"
	send, offered := ann.StartSend(t, "a.bin", "b.bin", "trip", "--text", text)
	if offered.Number("count") != 3 || offered.Number("size") != 1000*lab.KiB {
		t.Errorf("offered %v, want 3 things of 1000 KiB", offered)
	}
	words := strings.Split(strings.ToUpper(offered.Text("code")), "-")
	r := bob.Run(t, append([]string{"get"}, words...)...)
	if r.Code != 0 {
		t.Fatalf("get %v: exit %d\n%s", words, r.Code, r.Stderr)
	}
	lab.CheckKinds(t, "the receiver", r.Events, "offered", "done", "done", "done", "received")
	if i := slices.IndexFunc(r.Events, lab.OfKind("offered")); r.Events[i].Text("text") != text || r.Events[i].Text("code") != "" {
		t.Errorf("the receiver is offered %v, want the text and no code", r.Events[i])
	}
	for _, name := range []string{"a.bin", "b.bin", "trip"} {
		lab.CheckSame(t, filepath.Join(ann.Dir, name), filepath.Join(bob.Dir, name))
	}
	code, events := send.AwaitEvents(t)
	lab.CheckKinds(t, "the sender", events, "taking", "delivered", "sent")
	if code != 0 {
		t.Errorf("send: exit %d\n%s", code, send.Stderr)
	}
}

// getEarly uses the code of a huge file, and waits until the receiver knows that the sender still reads it.
func getEarly(t *testing.T, ann, bob *lab.Peer, name string) (send, get *lab.Process) {
	t.Helper()
	send = ann.Start(t, "send", name)
	early := send.Await(t, "a code", lab.OfKind("opened"))
	get = bob.Start(t, "get", early.Text("code"))
	get.Await(t, "that the sender reads the file", func(e lab.Event) bool { return e.Text("phase") == "preparing" })
	return send, get
}

// sendEarly uses a code whose file is not hashed yet. The file then becomes small, so that it is hashed at once.
func sendEarly(t *testing.T, ann, bob *lab.Peer) {
	film := ann.CreateHuge(t, "film.mp4")
	send, get := getEarly(t, ann, bob, "film.mp4")
	if err := film.Truncate(1000); err != nil {
		t.Fatal(err)
	}
	code, events := get.AwaitEvents(t)
	if code != 0 {
		t.Fatalf("get: exit %d, %v\n%s", code, events, get.Stderr)
	}
	if data, err := os.ReadFile(filepath.Join(bob.Dir, "film.mp4")); err != nil || !bytes.Equal(data, make([]byte, 1000)) {
		t.Errorf("received %d bytes, %v", len(data), err)
	}
	code, events = send.AwaitEvents(t)
	// The test has the file open for writing, about which send warns.
	lab.CheckKinds(t, "the sender", events, "warning", "offered", "taking", "delivered", "sent")
	if code != 0 {
		t.Errorf("send: exit %d", code)
	}
}

// sendVanished deletes a file while it is being hashed and a receiver waits for it.
func sendVanished(t *testing.T, ann, bob *lab.Peer) {
	film := ann.CreateHuge(t, "film.mp4")
	send, get := getEarly(t, ann, bob, "film.mp4")
	if err := errors.Join(os.Remove(film.Name()), film.Truncate(0)); err != nil {
		t.Fatal(err)
	}
	code, events := send.AwaitEvents(t)
	lab.CheckKinds(t, "the sender", events, "error")
	if code != 1 || !strings.Contains(send.Stderr.String(), "no such file") {
		t.Errorf("send: exit %d, want 1 because the file is gone\n%s", code, send.Stderr)
	}
	code, _ = get.AwaitEvents(t)
	if code != 7 || !strings.Contains(get.Stderr.String(), " stopped sending") {
		t.Errorf("get: exit %d, want 7 because the sender stopped\n%s", code, get.Stderr)
	}
}

func sendGuessed(t *testing.T, ann, bob *lab.Peer) {
	send, offered := ann.StartSend(t, "--text", "secret")
	for range 3 {
		if r := bob.Run(t, "get", lab.WrongWords(offered.Text("code"))); r.Code != 9 {
			t.Errorf("get with wrong words: exit %d, want 9\n%s", r.Code, r.Stderr)
		}
	}
	if r := bob.Run(t, "get", offered.Text("code")); r.Code != 9 {
		t.Errorf("get with the right words after three wrong codes: exit %d, want 9\n%s", r.Code, r.Stderr)
	}
	lab.NewLANPeer(t, bob.Netns).Must(t, "get", offered.Text("code"))
	code, events := send.AwaitEvents(t)
	lab.CheckKinds(t, "the sender", events, "try", "try", "try", "taking", "delivered", "sent")
	if code != 0 {
		t.Errorf("send: exit %d\n%s", code, send.Stderr)
	}
}

func sendExpired(t *testing.T, ann, _ *lab.Peer) {
	send, _ := ann.StartSend(t, "--text", "soon over", "--expire", "1s")
	if code, events := send.AwaitEvents(t); code != 8 {
		t.Errorf("send: exit %d, want 8: %v\n%s", code, events, send.Stderr)
	}
}

func sendTwice(t *testing.T, ann, bob *lab.Peer) {
	lab.WriteRandom(t, filepath.Join(ann.Dir, "a.bin"), 300*lab.KiB, "a")
	send, offered := ann.StartSend(t, "a.bin", "--receivers", "2")
	bob.Must(t, "receive", offered.Text("code"))
	lab.CheckSame(t, filepath.Join(ann.Dir, "a.bin"), filepath.Join(bob.Dir, "a.bin"))
	cat := lab.NewLANPeer(t, bob.Netns)
	cat.Serve(t, "daemon")
	cat.Must(t, "get", offered.Text("code"), "--background")
	cat.AwaitLines(t, func(e lab.Event) bool { return e.Text("state") == "delivered" }, "inbox")
	lab.CheckSame(t, filepath.Join(ann.Dir, "a.bin"), filepath.Join(cat.Dir, "a.bin"))
	code, events := send.AwaitEvents(t)
	lab.CheckKinds(t, "the sender", events, "taking", "delivered", "taking", "delivered", "sent")
	if code != 0 {
		t.Errorf("send: exit %d\n%s", code, send.Stderr)
	}
}

func sendBeside(t *testing.T, ann, bob *lab.Peer) {
	lab.WriteRandom(t, filepath.Join(ann.Dir, "photo.jpg"), 300*lab.KiB, "new")
	lab.WriteRandom(t, filepath.Join(bob.Dir, "photo.jpg"), 300*lab.KiB, "old")
	lab.WriteRandom(t, filepath.Join(bob.Dir, "kept.jpg"), 300*lab.KiB, "old")
	_, offered := ann.StartSend(t, "photo.jpg", "--receivers", "2") // a receiver may open the offer again
	bob.Must(t, "get", offered.Text("code"), "-o", "chosen.jpg")
	lab.CheckSame(t, filepath.Join(ann.Dir, "photo.jpg"), filepath.Join(bob.Dir, "chosen.jpg"))
	bob.Must(t, "get", offered.Text("code"))
	lab.CheckSame(t, filepath.Join(bob.Dir, "kept.jpg"), filepath.Join(bob.Dir, "photo.jpg"))
	lab.CheckSame(t, filepath.Join(ann.Dir, "photo.jpg"), filepath.Join(bob.Dir, "photo (2).jpg"))
	bob.Must(t, "get", offered.Text("code"), "--force")
	lab.CheckSame(t, filepath.Join(ann.Dir, "photo.jpg"), filepath.Join(bob.Dir, "photo.jpg"))
}

// sendStopped interrupts a transfer at the receiver, and after resuming it at the sender.
func sendStopped(t *testing.T, ann, bob *lab.Peer) {
	lab.WriteRandom(t, filepath.Join(ann.Dir, "film.bin"), 12<<20, "film")
	send, offered := ann.StartSend(t, "film.bin")
	get := func() *lab.Process {
		t.Helper()
		get := bob.Start(t, "get", offered.Text("code"))
		get.Await(t, "progress", func(e lab.Event) bool { return e.Text("phase") == "fetching" && e.Number("done") > 0 })
		return get
	}
	get().End(t, syscall.SIGINT)
	send.Await(t, "a note that the receiver stopped", func(e lab.Event) bool {
		return strings.HasPrefix(e.Text("message"), "bob stopped at ") && strings.Contains(e.Text("message"), "the same code still works until ")
	})
	resumed := get()
	send.End(t, syscall.SIGINT)
	if code, events := resumed.AwaitEvents(t); code != 7 || !strings.Contains(resumed.Stderr.String(), " stopped sending at ") {
		t.Errorf("get: exit %d, want 7: %v\n%s", code, events, resumed.Stderr)
	}
}

func sendStdin(t *testing.T, ann, bob *lab.Peer) {
	temp := t.TempDir()
	c := ann.Command(t.Context(), slices.Concat([]string{"send", "-", "--name", "notes.txt"}, ann.Flags)...)
	c.Stdin = strings.NewReader("from a pipe\n")
	c.Env = append(c.Env, "TMPDIR="+temp)
	send := lab.StartProcess(t, c)
	offered := send.Await(t, "an offer", lab.OfKind("offered"))
	get := bob.Command(t.Context(), slices.Concat([]string{"get", offered.Text("code"), "-o", "-"}, bob.Flags)...)
	var out, stderr bytes.Buffer
	get.Stdout, get.Stderr = &out, &stderr
	if err := get.Run(); err != nil || out.String() != "from a pipe\n" {
		t.Errorf("get -o -: %v, %q\n%s", err, out.String(), stderr.String())
	}
	if code, _ := send.AwaitEvents(t); code != 0 {
		t.Errorf("send -: exit %d\n%s", code, send.Stderr)
	}
	if left, err := os.ReadDir(temp); err != nil || len(left) > 0 {
		t.Errorf("in TMPDIR there is still %v, %v", left, err)
	}
}

// sendTo accepts one offer and declines another one in the inbox.
func sendTo(t *testing.T, ann, bob *lab.Peer) {
	b := bob.Serve(t, "daemon")
	lab.WriteRandom(t, filepath.Join(ann.Dir, "a.bin"), 300*lab.KiB, "a")
	for _, op := range []string{"accept", "decline"} {
		send, _ := ann.StartSend(t, "a.bin", "--to", "bob's laptop")
		b.Await(t, "a note of the offer", func(e lab.Event) bool {
			return strings.Contains(e.Text("message"), "sends a.bin, 300 KiB; to accept it, run p2pshare inbox accept")
		})
		send.Await(t, "word from there", func(e lab.Event) bool { return strings.Contains(e.Text("message"), "to accept, with p2pshare receive") })
		waiting := bob.RunPlain(t, "inbox").Events
		waiting = slices.DeleteFunc(waiting, func(e lab.Event) bool { return e.Text("state") != "waiting" })
		if len(waiting) != 1 || waiting[0].Text("from") == b.ID() {
			t.Fatalf("the inbox has %v, want one offer", waiting)
		}
		args := []string{"inbox", op, waiting[0].Text("id")[:5]}
		if op == "accept" {
			args = append(args, "-o", ".")
		}
		if r := bob.RunPlain(t, args...); r.Code != 0 {
			t.Errorf("%v: exit %d\n%s", args, r.Code, r.Stderr)
		}
		code, events := send.AwaitEvents(t)
		if op == "decline" {
			lab.CheckKinds(t, "the sender", events, "declined", "error")
			if code != 9 {
				t.Errorf("send: exit %d, want 9\n%s", code, send.Stderr)
			}
			continue
		}
		lab.CheckKinds(t, "the sender", events, "taking", "delivered", "sent")
		if code != 0 {
			t.Errorf("send: exit %d\n%s", code, send.Stderr)
		}
		lab.CheckSame(t, filepath.Join(ann.Dir, "a.bin"), filepath.Join(bob.Dir, "a.bin"))
	}
}

// sendKilled kills the sender's daemon during a download.
func sendKilled(t *testing.T, ann, bob *lab.Peer) {
	a := ann.Serve(t, "daemon")
	bob.Serve(t, "daemon")
	lab.WriteRandom(t, filepath.Join(ann.Dir, "large.bin"), 6<<20, "large")
	if r := ann.RunPlain(t, "send", "large.bin", "--to", "patient", "--background"); r.Code != 0 {
		t.Fatalf("send --background: exit %d\n%s", r.Code, r.Stderr)
	}
	receive := lab.StartProcess(t, bob.Command(t.Context(), "receive", "--yes"))
	receive.Await(t, "progress", func(e lab.Event) bool { return e.Text("phase") == "fetching" && e.Number("done") > 0 })
	a.End(t, syscall.SIGKILL)
	ann.Serve(t, "daemon")
	ann.LimitUploads(t, "0")
	if code, events := receive.AwaitEvents(t); code != 0 {
		t.Errorf("receive: exit %d: %v\n%s", code, events, receive.Stderr)
	}
	lab.CheckSame(t, filepath.Join(ann.Dir, "large.bin"), filepath.Join(bob.Dir, "large.bin"))
	sent := ann.RunPlain(t, "inbox", "--sent").Events
	if len(sent) != 1 || sent[0].Text("state") != "delivered" {
		t.Errorf("the sender says %v, want one offer that was delivered", sent)
	}
}

// sendToFriend sends to a peer that trusts the sender, whose inbox must accept the offer automatically.
func sendToFriend(t *testing.T, ann, bob *lab.Peer) {
	a, b := ann.Serve(t, "daemon"), bob.Serve(t, "daemon")
	if r := bob.RunPlain(t, "trust", a.ID(), "--as", "ann"); r.Code != 0 {
		t.Fatalf("trust: exit %d\n%s", r.Code, r.Stderr)
	}
	lab.WriteRandom(t, filepath.Join(ann.Dir, "large.bin"), 6<<20, "large")
	if r := ann.RunPlain(t, "send", "large.bin", "--to", "friend", "--background"); r.Code != 0 {
		t.Fatalf("send --background: exit %d\n%s", r.Code, r.Stderr)
	}
	bob.AwaitLines(t, func(e lab.Event) bool { return e.Number("done") > 0 }, "transfers")
	lab.EndAll(t, syscall.SIGKILL, a, b)
	bob.Serve(t, "daemon")
	ann.Serve(t, "daemon")
	ann.LimitUploads(t, "0")
	bob.AwaitLines(t, func(e lab.Event) bool { return e.Text("state") == "delivered" }, "inbox")
	lab.CheckSame(t, filepath.Join(ann.Dir, "large.bin"), filepath.Join(bob.Dir, "large.bin"))
}
