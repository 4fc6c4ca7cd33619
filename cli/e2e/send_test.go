package e2e

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// sender runs p2pshare send, and returns the process and the offer.
func (p *peer) sender(t *testing.T, args ...string) (*process, event) {
	t.Helper()
	send := p.start(t, append([]string{"send"}, args...)...)
	return send, send.await(t, "an offer", ofKind("offered"))
}

func ofKind(kinds ...string) func(event) bool {
	return func(e event) bool { return slices.Contains(kinds, e.text("event")) }
}

// awaitEvents waits until a process ends, and returns its exit code and last events.
func (p *process) awaitEvents(t *testing.T) (code int, events []event) {
	t.Helper()
	stuck := time.AfterFunc(time.Minute, func() { p.cmd.Process.Signal(syscall.SIGQUIT) }) // prints the stack traces of a process that hangs
	defer stuck.Stop()
	for e := range p.events {
		events = append(events, e)
	}
	p.cmd.Wait()
	return p.cmd.ProcessState.ExitCode(), events
}

func kindsOf(events []event) (kinds []string) {
	for _, e := range events {
		if kind := e.text("event"); kind != "progress" && kind != "note" {
			kinds = append(kinds, kind)
		}
	}
	return kinds
}

func checkKinds(t *testing.T, who string, events []event, want ...string) {
	t.Helper()
	if got := kindsOf(events); !slices.Equal(got, want) {
		t.Errorf("%s tells %v, want %v", who, got, want)
	}
}

// wrongWords returns a code with the same number and other words.
func wrongWords(code string) string {
	number, words, _ := strings.Cut(code, "-")
	if words == "zoo-zoo-zoo" {
		return number + "-zebra-zoo-zoo"
	}
	return number + "-zoo-zoo-zoo"
}

// TestSend sends files between people on one network who share only a code or a name.
func TestSend(t *testing.T) {
	t.Parallel()
	hosts := newLab(t).lan(2)
	ann := func(t *testing.T, flags ...string) *peer { return lanPeer(t, hosts[0], flags...) }
	bob := func(t *testing.T, flags ...string) *peer { return lanPeer(t, hosts[1], flags...) }
	for name, test := range map[string]func(t *testing.T, ann, bob *peer){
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
		ann, bob := ann(t, "--max-up", "512K"), bob(t, "--alias", "friend", "--inbox", "trusted")
		bob.flags = append(bob.flags, "--folder", bob.dir)
		sendToFriend(t, ann, bob)
	})
	t.Run("from a daemon that is killed", func(t *testing.T) {
		t.Parallel()
		sendKilled(t, ann(t, "--max-up", "512K"), bob(t, "--alias", "patient", "--inbox", "ask"))
	})
}

// lines repeats a command until it prints matching lines, and returns these.
func (p *peer) lines(t *testing.T, match func(event) bool, args ...string) []event {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), commandMax)
	defer cancel()
	for ; ctx.Err() == nil; pause(ctx, lookEvery) {
		r := p.runPlain(t, args...)
		if found := slices.DeleteFunc(r.events, func(e event) bool { return !match(e) }); len(found) > 0 {
			return found
		}
	}
	t.Fatalf("%v lists nothing that matches", args)
	return nil
}

func sendMuch(t *testing.T, ann, bob *peer) {
	writeRandom(t, filepath.Join(ann.dir, "a.bin"), 300*kib, "a")
	writeRandom(t, filepath.Join(ann.dir, "b.bin"), 0, "b")
	writeRandom(t, filepath.Join(ann.dir, "trip", "day 1", "c.jpg"), 700*kib, "c")
	text := "see you\nat \\eight"
	send, offered := ann.sender(t, "a.bin", "b.bin", "trip", "--text", text)
	if offered.number("count") != 3 || offered.number("size") != 1000*kib {
		t.Errorf("offered %v, want 3 things of 1000 KiB", offered)
	}
	words := strings.Split(strings.ToUpper(offered.text("code")), "-")
	r := bob.run(t, append([]string{"get"}, words...)...)
	if r.code != 0 {
		t.Fatalf("get %v: exit %d\n%s", words, r.code, r.stderr)
	}
	checkKinds(t, "the receiver", r.events, "offered", "done", "done", "done", "received")
	if i := slices.IndexFunc(r.events, ofKind("offered")); r.events[i].text("text") != text || r.events[i].text("code") != "" {
		t.Errorf("the receiver is offered %v, want the text and no code", r.events[i])
	}
	for _, name := range []string{"a.bin", "b.bin", "trip"} {
		same(t, filepath.Join(ann.dir, name), filepath.Join(bob.dir, name))
	}
	code, events := send.awaitEvents(t)
	if checkKinds(t, "the sender", events, "taking", "delivered", "sent"); code != 0 {
		t.Errorf("send: exit %d\n%s", code, send.stderr)
	}
}

// huge creates a file that takes minutes to hash, but no space on the disk.
func (p *peer) huge(t *testing.T, name string) *os.File {
	t.Helper()
	f, err := os.Create(filepath.Join(p.dir, name))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	if err := f.Truncate(1 << 39); err != nil {
		t.Skip("this disk has no sparse files: ", err)
	}
	return f
}

// getEarly uses the code of a huge file, and waits until the receiver knows that the sender still reads it.
func getEarly(t *testing.T, ann, bob *peer, name string) (send, get *process) {
	t.Helper()
	send = ann.start(t, "send", name)
	early := send.await(t, "a code", ofKind("opened"))
	get = bob.start(t, "get", early.text("code"))
	get.await(t, "that the sender reads the file", func(e event) bool { return e.text("phase") == "preparing" })
	return send, get
}

// sendEarly uses a code whose file is not hashed yet. The file then becomes small, so that it is hashed at once.
func sendEarly(t *testing.T, ann, bob *peer) {
	film := ann.huge(t, "film.mp4")
	send, get := getEarly(t, ann, bob, "film.mp4")
	if err := film.Truncate(1000); err != nil {
		t.Fatal(err)
	}
	code, events := get.awaitEvents(t)
	if code != 0 {
		t.Fatalf("get: exit %d, %v\n%s", code, events, get.stderr)
	}
	if data, err := os.ReadFile(filepath.Join(bob.dir, "film.mp4")); err != nil || !bytes.Equal(data, make([]byte, 1000)) {
		t.Errorf("received %d bytes, %v", len(data), err)
	}
	code, events = send.awaitEvents(t)
	// The test has the file open for writing, about which send warns.
	if checkKinds(t, "the sender", events, "warning", "offered", "taking", "delivered", "sent"); code != 0 {
		t.Errorf("send: exit %d", code)
	}
}

// sendVanished deletes a file while it is being hashed and a receiver waits for it.
func sendVanished(t *testing.T, ann, bob *peer) {
	film := ann.huge(t, "film.mp4")
	send, get := getEarly(t, ann, bob, "film.mp4")
	if err := errors.Join(os.Remove(film.Name()), film.Truncate(0)); err != nil {
		t.Fatal(err)
	}
	code, events := send.awaitEvents(t)
	if checkKinds(t, "the sender", events, "error"); code != 1 || !strings.Contains(send.stderr.String(), "no such file") {
		t.Errorf("send: exit %d, want 1 because the file is gone\n%s", code, send.stderr)
	}
	if code, _ = get.awaitEvents(t); code != 7 || !strings.Contains(get.stderr.String(), " stopped sending") {
		t.Errorf("get: exit %d, want 7 because the sender stopped\n%s", code, get.stderr)
	}
}

func sendGuessed(t *testing.T, ann, bob *peer) {
	send, offered := ann.sender(t, "--text", "secret")
	for range 3 {
		if r := bob.run(t, "get", wrongWords(offered.text("code"))); r.code != 9 {
			t.Errorf("get with wrong words: exit %d, want 9\n%s", r.code, r.stderr)
		}
	}
	if r := bob.run(t, "get", offered.text("code")); r.code != 9 {
		t.Errorf("get with the right words after three wrong codes: exit %d, want 9\n%s", r.code, r.stderr)
	}
	lanPeer(t, bob.netns).must(t, "get", offered.text("code"))
	code, events := send.awaitEvents(t)
	if checkKinds(t, "the sender", events, "try", "try", "try", "taking", "delivered", "sent"); code != 0 {
		t.Errorf("send: exit %d\n%s", code, send.stderr)
	}
}

func sendExpired(t *testing.T, ann, _ *peer) {
	send, _ := ann.sender(t, "--text", "soon over", "--expire", "1s")
	if code, events := send.awaitEvents(t); code != 8 {
		t.Errorf("send: exit %d, want 8: %v\n%s", code, events, send.stderr)
	}
}

func sendTwice(t *testing.T, ann, bob *peer) {
	writeRandom(t, filepath.Join(ann.dir, "a.bin"), 300*kib, "a")
	send, offered := ann.sender(t, "a.bin", "--receivers", "2")
	bob.must(t, "receive", offered.text("code"))
	same(t, filepath.Join(ann.dir, "a.bin"), filepath.Join(bob.dir, "a.bin"))
	cat := lanPeer(t, bob.netns)
	cat.serve(t, "daemon")
	cat.must(t, "get", offered.text("code"), "--background")
	cat.lines(t, func(e event) bool { return e.text("state") == "delivered" }, "inbox")
	same(t, filepath.Join(ann.dir, "a.bin"), filepath.Join(cat.dir, "a.bin"))
	code, events := send.awaitEvents(t)
	if checkKinds(t, "the sender", events, "taking", "delivered", "taking", "delivered", "sent"); code != 0 {
		t.Errorf("send: exit %d\n%s", code, send.stderr)
	}
}

func sendBeside(t *testing.T, ann, bob *peer) {
	writeRandom(t, filepath.Join(ann.dir, "photo.jpg"), 300*kib, "new")
	writeRandom(t, filepath.Join(bob.dir, "photo.jpg"), 300*kib, "old")
	writeRandom(t, filepath.Join(bob.dir, "kept.jpg"), 300*kib, "old")
	_, offered := ann.sender(t, "photo.jpg", "--receivers", "2") // a receiver may open the offer again
	bob.must(t, "get", offered.text("code"), "-o", "chosen.jpg")
	same(t, filepath.Join(ann.dir, "photo.jpg"), filepath.Join(bob.dir, "chosen.jpg"))
	bob.must(t, "get", offered.text("code"))
	same(t, filepath.Join(bob.dir, "kept.jpg"), filepath.Join(bob.dir, "photo.jpg"))
	same(t, filepath.Join(ann.dir, "photo.jpg"), filepath.Join(bob.dir, "photo (2).jpg"))
	bob.must(t, "get", offered.text("code"), "--force")
	same(t, filepath.Join(ann.dir, "photo.jpg"), filepath.Join(bob.dir, "photo.jpg"))
}

// sendStopped interrupts a transfer at the receiver, and after resuming it at the sender.
func sendStopped(t *testing.T, ann, bob *peer) {
	writeRandom(t, filepath.Join(ann.dir, "film.bin"), 12<<20, "film")
	send, offered := ann.sender(t, "film.bin")
	get := func() *process {
		t.Helper()
		get := bob.start(t, "get", offered.text("code"))
		get.await(t, "progress", func(e event) bool { return e.text("phase") == "fetching" && e.number("done") > 0 })
		return get
	}
	get().end(t, syscall.SIGINT)
	send.await(t, "a note that the receiver stopped", func(e event) bool {
		return strings.HasPrefix(e.text("message"), "bob stopped at ") && strings.Contains(e.text("message"), "the same code still works until ")
	})
	resumed := get()
	send.end(t, syscall.SIGINT)
	if code, events := resumed.awaitEvents(t); code != 7 || !strings.Contains(resumed.stderr.String(), " stopped sending at ") {
		t.Errorf("get: exit %d, want 7: %v\n%s", code, events, resumed.stderr)
	}
}

func sendStdin(t *testing.T, ann, bob *peer) {
	temp := t.TempDir()
	c := ann.command(t.Context(), slices.Concat([]string{"send", "-", "--name", "notes.txt"}, ann.flags)...)
	c.Stdin, c.Env = strings.NewReader("from a pipe\n"), append(c.Env, "TMPDIR="+temp)
	send := startProcess(t, c)
	offered := send.await(t, "an offer", ofKind("offered"))
	get := bob.command(t.Context(), slices.Concat([]string{"get", offered.text("code"), "-o", "-"}, bob.flags)...)
	var out, stderr bytes.Buffer
	get.Stdout, get.Stderr = &out, &stderr
	if err := get.Run(); err != nil || out.String() != "from a pipe\n" {
		t.Errorf("get -o -: %v, %q\n%s", err, out.String(), stderr.String())
	}
	if code, _ := send.awaitEvents(t); code != 0 {
		t.Errorf("send -: exit %d\n%s", code, send.stderr)
	}
	if left, err := os.ReadDir(temp); err != nil || len(left) > 0 {
		t.Errorf("in TMPDIR there is still %v, %v", left, err)
	}
}

// sendTo accepts one offer and declines another one in the inbox.
func sendTo(t *testing.T, ann, bob *peer) {
	b := bob.serve(t, "daemon")
	writeRandom(t, filepath.Join(ann.dir, "a.bin"), 300*kib, "a")
	for _, op := range []string{"accept", "decline"} {
		send, _ := ann.sender(t, "a.bin", "--to", "bob's laptop")
		b.await(t, "a note of the offer", func(e event) bool {
			return strings.Contains(e.text("message"), "sends a.bin, 300 KiB; to accept it, run p2pshare inbox accept")
		})
		send.await(t, "word from there", func(e event) bool { return strings.Contains(e.text("message"), "accept it there") })
		waiting := bob.runPlain(t, "inbox").events
		waiting = slices.DeleteFunc(waiting, func(e event) bool { return e.text("state") != "waiting" })
		if len(waiting) != 1 || waiting[0].text("from") == b.id() {
			t.Fatalf("the inbox has %v, want one offer", waiting)
		}
		args := []string{"inbox", op, waiting[0].text("id")[:5]}
		if op == "accept" {
			args = append(args, "-o", ".")
		}
		if r := bob.runPlain(t, args...); r.code != 0 {
			t.Errorf("%v: exit %d\n%s", args, r.code, r.stderr)
		}
		code, events := send.awaitEvents(t)
		if op == "decline" {
			if checkKinds(t, "the sender", events, "declined", "error"); code != 9 {
				t.Errorf("send: exit %d, want 9\n%s", code, send.stderr)
			}
			continue
		}
		if checkKinds(t, "the sender", events, "taking", "delivered", "sent"); code != 0 {
			t.Errorf("send: exit %d\n%s", code, send.stderr)
		}
		same(t, filepath.Join(ann.dir, "a.bin"), filepath.Join(bob.dir, "a.bin"))
	}
}

// sendKilled kills the sender's daemon during a download.
func sendKilled(t *testing.T, ann, bob *peer) {
	a := ann.serve(t, "daemon")
	bob.serve(t, "daemon")
	writeRandom(t, filepath.Join(ann.dir, "large.bin"), 6<<20, "large")
	if r := ann.runPlain(t, "send", "large.bin", "--to", "patient", "--background"); r.code != 0 {
		t.Fatalf("send --background: exit %d\n%s", r.code, r.stderr)
	}
	receive := startProcess(t, bob.command(t.Context(), "receive", "--yes"))
	receive.await(t, "progress", func(e event) bool { return e.text("phase") == "fetching" && e.number("done") > 0 })
	a.end(t, syscall.SIGKILL)
	ann.serve(t, "daemon")
	ann.limitUploads(t, "0")
	if code, events := receive.awaitEvents(t); code != 0 {
		t.Errorf("receive: exit %d: %v\n%s", code, events, receive.stderr)
	}
	same(t, filepath.Join(ann.dir, "large.bin"), filepath.Join(bob.dir, "large.bin"))
	sent := ann.runPlain(t, "inbox", "--sent").events
	if len(sent) != 1 || sent[0].text("state") != "delivered" {
		t.Errorf("the sender says %v, want one offer that was delivered", sent)
	}
}

// sendToFriend sends to a peer that trusts the sender, whose inbox must accept the offer automatically.
func sendToFriend(t *testing.T, ann, bob *peer) {
	a, b := ann.serve(t, "daemon"), bob.serve(t, "daemon")
	if r := bob.runPlain(t, "trust", a.id(), "--as", "ann"); r.code != 0 {
		t.Fatalf("trust: exit %d\n%s", r.code, r.stderr)
	}
	writeRandom(t, filepath.Join(ann.dir, "large.bin"), 6<<20, "large")
	if r := ann.runPlain(t, "send", "large.bin", "--to", "friend", "--background"); r.code != 0 {
		t.Fatalf("send --background: exit %d\n%s", r.code, r.stderr)
	}
	bob.lines(t, func(e event) bool { return e.number("done") > 0 }, "transfers")
	endAll(t, syscall.SIGKILL, a, b)
	bob.serve(t, "daemon")
	ann.serve(t, "daemon")
	ann.limitUploads(t, "0")
	bob.lines(t, func(e event) bool { return e.text("state") == "delivered" }, "inbox")
	same(t, filepath.Join(ann.dir, "large.bin"), filepath.Join(bob.dir, "large.bin"))
}
