package e2e

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/testset"
)

// startHolder starts a daemon that stores sealed offers of the peer from, up to a total size. All others know the
// daemon's address, because there is neither multicast nor a DHT.
func startHolder(t *testing.T, room string, from *peer, others ...*peer) *member {
	t.Helper()
	m := newMember(t)
	id := from.runPlain(t, "id").events[0].text("peer_id")
	if r := m.runPlain(t, "trust", id, "--as", "ann"); r.code != 0 {
		t.Fatalf("trust: exit %d\n%s", r.code, r.stderr)
	}
	m.start(t, "--accept-left", room, "--log-level", "debug")
	for _, p := range append(others, from) {
		config := fmt.Sprintf("listen = [\"/ip4/127.0.0.1/tcp/0\"]\nno_lan = true\npeer = [%q]\n", m.daemon.addr(t))
		if err := errors.Join(os.MkdirAll(p.home, 0o700), os.WriteFile(filepath.Join(p.home, "config.toml"), []byte(config), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	return m
}

// leave sends files with --leave to a holder, and waits until the holder has everything. It returns the offer.
func (p *peer) leave(t *testing.T, at *member, span string, args ...string) event {
	t.Helper()
	r := p.runPlain(t, slices.Concat([]string{"send", "--leave", span, "--at", at.id}, args)...)
	if r.code != 0 {
		t.Fatalf("send --leave: exit %d\n%s", r.code, r.stderr)
	}
	checkKinds(t, "the sender", r.events, "offered", "sent")
	offered, sent := r.events[slices.IndexFunc(r.events, ofKind("offered"))], r.events[len(r.events)-1]
	if offered["sealed"] != true || offered.text("holder") != at.id || sent.text("holder") != at.id || strings.Count(offered.text("code"), "-") != 6 {
		t.Fatalf("the sender reports %v and %v, want a long code and the holder %s", offered, sent, at.id)
	}
	return offered
}

// leftFiles returns the encrypted files of sealed offers in a data directory.
func (p *peer) leftFiles(t *testing.T) (paths []string) {
	t.Helper()
	filepath.WalkDir(filepath.Join(p.home, "sealed", "left"), func(path string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() {
			paths = append(paths, path)
		}
		return nil
	})
	return paths
}

// awaitGone waits until the peer has deleted the files of its offers, which happens just after they have ended.
func (p *peer) awaitGone(t *testing.T, when string) {
	t.Helper()
	for deadline := time.Now().Add(commandMax); ; p.runPlain(t, "inbox", "--sent") {
		left := p.leftFiles(t)
		if len(left) == 0 {
			return
		}
		if time.Now().After(deadline) {
			t.Errorf("%s: the holder still has %v", when, left)
			return
		}
	}
}

// awaitLeft waits until the peer lists a sealed offer in a state, and returns its line.
func (p *peer) awaitLeft(t *testing.T, state string) event {
	t.Helper()
	return p.lines(t, func(e event) bool { return e["sealed"] == true && e.text("state") == state }, "inbox", "--sent")[0]
}

// TestLeave leaves files at a peer that stays on. The sender is offline when they are downloaded, the holder is
// killed in between, and never learns what it stores.
func TestLeave(t *testing.T) {
	parallelIfShort(t)
	testset.Long(t, "takes some seconds")
	ann, bob := newPeer(t), newPeer(t)
	nas := startHolder(t, "20M", ann, bob)
	marker := make([]byte, 64)
	rand.Read(marker)
	name, text := "film-"+rand.Text()+".mp4", "text-"+rand.Text()
	path := filepath.Join(ann.dir, name)
	writeRandom(t, path, 3<<20, name)
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	copy(data[1<<20:], marker)
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	writeRandom(t, filepath.Join(ann.dir, "trip", "day 1", "c.jpg"), 700*kib, "c")

	offered := ann.leave(t, nas, "1h", name, "trip", "--text", text)
	code := offered.text("code")
	words := strings.Split(code, "-")
	secret := map[string][]byte{"marker": marker, "name": []byte(name), "text": []byte(text), "code": []byte(strings.Join(words[1:], "-"))}
	if left := ann.leftFiles(t); len(left) > 0 {
		t.Errorf("the sender still has %v", left)
	}
	nas.findTexts(t, "after everything was left", secret)
	line := nas.awaitLeft(t, "waiting")
	if line.number("size") < 3<<20 || line["items"] != nil || line.text("text") != "" {
		t.Errorf("the holder lists %v, want only a size", line)
	}

	nas.daemon.end(t, os.Kill)
	nas.start(t, "--accept-left", "20M", "--log-level", "debug")
	if r := bob.runPlain(t, "get", wrongWords(code)+"-zoo-zoo-zoo"); r.code != 9 {
		t.Errorf("get with wrong words: exit %d, want 9\n%s", r.code, r.stderr)
	}
	r := bob.runPlain(t, "get", strings.ToUpper(strings.Join(words, " ")))
	if r.code != 0 {
		t.Fatalf("get: exit %d\n%s", r.code, r.stderr)
	}
	checkKinds(t, "the receiver", r.events, "offered", "done", "done", "received")
	if i := slices.IndexFunc(r.events, ofKind("offered")); r.events[i].text("text") != text {
		t.Errorf("the receiver gets %v, want the text %q", r.events[i], text)
	}
	same(t, path, filepath.Join(bob.dir, name))
	same(t, filepath.Join(ann.dir, "trip"), filepath.Join(bob.dir, "trip"))

	nas.awaitLeft(t, "delivered")
	nas.awaitGone(t, "after the delivery")
	nas.findTexts(t, "after the delivery", secret)
	if r := bob.runPlain(t, "get", code); r.code != 9 {
		t.Errorf("get with a used code: exit %d, want 9\n%s", r.code, r.stderr)
	}
}

// TestLeaveEnds lets offers at a holder expire, and ends them at the sender and at the holder.
func TestLeaveEnds(t *testing.T) {
	parallelIfShort(t)
	testset.Long(t, "waits until an offer expires")
	ann := newPeer(t)
	nas := startHolder(t, "2M", ann)
	writeRandom(t, filepath.Join(ann.dir, "a.bin"), 1500*kib, "a")
	first := ann.leave(t, nas, "1h", "a.bin")
	r := ann.runPlain(t, "send", "a.bin", "--leave", "1h", "--at", nas.id)
	if r.code != 9 || !strings.Contains(r.stderr+lastError(r), "--accept-left") {
		t.Errorf("send --leave without enough room: exit %d, want 9 and the remedy\n%v\n%s", r.code, r.events, r.stderr)
	}
	nas.daemon.end(t, os.Kill)
	if r := ann.runPlain(t, "inbox", "end", first.text("id")); !strings.Contains(lastError(r), "the code still works until") {
		t.Errorf("inbox end without the holder: exit %d, %v\n%s", r.code, r.events, r.stderr)
	}
	nas.start(t, "--accept-left", "2M")
	if r := ann.runPlain(t, "inbox", "end", first.text("id")); r.code != 0 {
		t.Errorf("inbox end at the sender: exit %d\n%s", r.code, r.stderr)
	}
	nas.awaitLeft(t, "ended")
	nas.awaitGone(t, "ended by the sender")

	ann.leave(t, nas, "1h", "a.bin")
	if r := nas.runPlain(t, "inbox", "end", nas.awaitLeft(t, "waiting").text("id")); r.code != 0 {
		t.Errorf("inbox end at the holder: exit %d\n%s", r.code, r.stderr)
	}
	nas.awaitGone(t, "ended by the holder")

	ann.leave(t, nas, "10s", "a.bin")
	nas.awaitLeft(t, "expired")
	nas.awaitGone(t, "expired")
}

// lastError returns the message and the hint of a command that failed.
func lastError(r result) string {
	if i := slices.IndexFunc(r.events, ofKind("error")); i >= 0 {
		return r.events[i].text("message") + r.events[i].text("hint")
	}
	return ""
}

// TestLeaveInAGroup leaves a file at another member of a group without naming it. The daemon of the sender does
// it in the background, and is killed as soon as the member has everything.
func TestLeaveInAGroup(t *testing.T) {
	parallelIfShort(t)
	testset.Long(t, "creates a group")
	ann, bob := startMember(t), newMember(t)
	ann.group(t, "create", "office")
	bob.start(t, "--accept-left", "20M")
	bob.group(t, "join", ann.group(t, "invite").text("token"))
	writeRandom(t, filepath.Join(ann.dir, "a.bin"), 3<<20, "a")
	r := ann.runPlain(t, "send", "a.bin", "--leave", "1h", "--background")
	if r.code != 0 {
		t.Fatalf("send --leave --background: exit %d\n%s", r.code, r.stderr)
	}
	ann.awaitLeft(t, "left")
	ann.daemon.end(t, os.Kill)
	cat := newPeer(t, loopback...)
	var out bytes.Buffer
	get := cat.command(t.Context(), slices.Concat([]string{"get", r.events[slices.IndexFunc(r.events, ofKind("offered"))].text("code"),
		"-o", "-", "--peer", bob.daemon.addr(t)}, cat.flags)...)
	get.Stdout = &out
	want, err := os.ReadFile(filepath.Join(ann.dir, "a.bin"))
	if err := get.Run(); err != nil {
		t.Errorf("get -o -: %v", err)
	}
	if err != nil || !bytes.Equal(out.Bytes(), want) {
		t.Errorf("get -o - prints %d bytes, want the %d of the file, %v", out.Len(), len(want), err)
	}
}

// The web interface shows the sender what it has left elsewhere, with the code. It shows the holder only that there
// is something, and lets it delete that.
func TestPageShowsWhatIsLeft(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser and some seconds")
	b := startBrowser(t)
	ann := newPeer(t)
	nas := startHolder(t, "20M", ann)
	ann.serve(t, "daemon", "--folder", ann.dir)
	writeRandom(t, filepath.Join(ann.dir, "film.mp4"), 3<<20, "film")
	r := ann.runPlain(t, "send", "film.mp4", "--leave", "1h", "--at", nas.id, "--background")
	if r.code != 0 {
		t.Fatalf("send --leave: exit %d\n%s", r.code, r.stderr)
	}
	code := r.events[slices.IndexFunc(r.events, ofKind("offered"))].text("code")
	ann.awaitLeft(t, "left")
	b.screen(1280, 720, false, "light")
	openPage(t, b, ann)
	b.run(`location.hash = 'send'`)
	const row = `document.querySelector('#offers li, #offers-earlier li')`
	b.await("the offer", row+`?.querySelector('h3').textContent === 'film.mp4' && /a device that stays on/.test(`+row+`.querySelector('[role=status]').textContent)`)
	b.await("its code, without a QR code", row+`.querySelector('.code').textContent === '`+code+`' && !/QR/.test(`+row+`.textContent)`)
	b.run(row + `.scrollIntoView()`)
	b.shot("left")
	b.in(b.newWindow(nas.runPlain(t, "ui", "--no-browser").events[0].text("url")), func() {
		b.run(`location.hash = 'send'`)
		b.await("what it stores", `/^Encrypted files/.test(`+row+`?.querySelector('h3').textContent)`)
		b.run(row + `.querySelector('.acts button').click()`)
	})
	b.await("its end", `/^Ended/.test(`+row+`.querySelector('[role=status]').textContent)`)
	nas.awaitGone(t, "ended in the web interface")
	b.checkNoProblems()
}
