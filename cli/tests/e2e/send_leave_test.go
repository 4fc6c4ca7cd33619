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

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// startHolder starts a daemon that stores sealed offers of the peer from, up to a total size. All others know the
// daemon's address, because there is neither multicast nor a DHT.
func startHolder(t *testing.T, room string, from *lab.Peer, others ...*lab.Peer) *member {
	t.Helper()
	m := newMember(t)
	id := from.RunPlain(t, "id").Events[0].Text("peer_id")
	if r := m.RunPlain(t, "trust", id, "--as", "ann"); r.Code != 0 {
		t.Fatalf("trust: exit %d\n%s", r.Code, r.Stderr)
	}
	m.start(t, "--accept-left", room, "--log-level", "debug")
	for _, p := range append(others, from) {
		config := fmt.Sprintf("listen = [\"/ip4/127.0.0.1/tcp/0\"]\nno_lan = true\npeer = [%q]\n", m.daemon.Addr(t))
		if err := errors.Join(os.MkdirAll(p.Home, 0o700), os.WriteFile(filepath.Join(p.Home, "config.toml"), []byte(config), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	return m
}

// leaveFiles sends files with --leave to a holder, and waits until the holder has everything. It returns the offer.
func leaveFiles(t *testing.T, p *lab.Peer, at *member, span string, args ...string) lab.Event {
	t.Helper()
	r := p.RunPlain(t, slices.Concat([]string{"send", "--leave", span, "--at", at.id}, args)...)
	if r.Code != 0 {
		t.Fatalf("send --leave: exit %d\n%s", r.Code, r.Stderr)
	}
	lab.CheckKinds(t, "the sender", r.Events, "offered", "sent")
	offered := r.Events[slices.IndexFunc(r.Events, lab.OfKind("offered"))]
	sent := r.Events[len(r.Events)-1]
	if offered["sealed"] != true || offered.Text("holder") != at.id || sent.Text("holder") != at.id || strings.Count(offered.Text("code"), "-") != 6 {
		t.Fatalf("the sender reports %v and %v, want a long code and the holder %s", offered, sent, at.id)
	}
	return offered
}

// listLeftFiles returns the encrypted files of sealed offers in a data directory.
func listLeftFiles(t *testing.T, p *lab.Peer) (paths []string) {
	t.Helper()
	err := filepath.WalkDir(filepath.Join(p.Home, "sealed", "left"), func(path string, e fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) { // the peer deletes a folder with its last offer
			return nil
		}
		if err == nil && e.Type().IsRegular() {
			paths = append(paths, path)
		}
		return err
	})
	lab.NoError(t, err)
	return paths
}

// awaitLeftFilesGone waits until the peer has deleted the files of its offers, which happens just after they have ended.
func awaitLeftFilesGone(t *testing.T, p *lab.Peer, when string) {
	t.Helper()
	for deadline := time.Now().Add(lab.CommandMax); ; p.RunPlain(t, "inbox", "--sent") {
		left := listLeftFiles(t, p)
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
func awaitLeft(t *testing.T, p *lab.Peer, state string) lab.Event {
	t.Helper()
	return p.AwaitLines(t, func(e lab.Event) bool { return e["sealed"] == true && e.Text("state") == state }, "inbox", "--sent")[0]
}

// TestLeave leaves files at a peer that stays on. The sender is offline when they are downloaded, the holder is
// killed in between, and never learns what it stores.
func TestLeave(t *testing.T) {
	lab.ParallelIfShort(t)
	testset.Long(t, "takes some seconds")
	ann, bob := lab.NewPeer(t), lab.NewPeer(t)
	nas := startHolder(t, "20M", ann, bob)
	marker := make([]byte, 64)
	rand.Read(marker)
	name := "film-" + rand.Text() + ".mp4"
	text := "text-" + rand.Text()
	path := filepath.Join(ann.Dir, name)
	lab.WriteRandom(t, path, 3<<20, name)
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	copy(data[1<<20:], marker)
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	lab.WriteRandom(t, filepath.Join(ann.Dir, "trip", "day 1", "c.jpg"), 700*lab.KiB, "c")

	offered := leaveFiles(t, ann, nas, "1h", name, "trip", "--text", text)
	code := offered.Text("code")
	words := strings.Split(code, "-")
	secret := map[string][]byte{"marker": marker, "name": []byte(name), "text": []byte(text), "code": []byte(strings.Join(words[1:], "-"))}
	if left := listLeftFiles(t, ann); len(left) > 0 {
		t.Errorf("the sender still has %v", left)
	}
	if len(listLeftFiles(t, nas.Peer)) == 0 {
		t.Fatal("the holder has no files, so the checks that they are deleted would prove nothing")
	}
	nas.findTexts(t, "after everything was left", secret)
	line := awaitLeft(t, nas.Peer, "waiting")
	if line.Number("size") < 3<<20 || line["items"] != nil || line.Text("text") != "" {
		t.Errorf("the holder lists %v, want only a size", line)
	}

	nas.daemon.End(t, os.Kill)
	nas.start(t, "--accept-left", "20M", "--log-level", "debug")
	if r := bob.RunPlain(t, "get", lab.WrongWords(code)+"-zoo-zoo-zoo"); r.Code != 9 {
		t.Errorf("get with wrong words: exit %d, want 9\n%s", r.Code, r.Stderr)
	}
	r := bob.RunPlain(t, "get", strings.ToUpper(strings.Join(words, " ")))
	if r.Code != 0 {
		t.Fatalf("get: exit %d\n%s", r.Code, r.Stderr)
	}
	lab.CheckKinds(t, "the receiver", r.Events, "offered", "done", "done", "received")
	if i := slices.IndexFunc(r.Events, lab.OfKind("offered")); r.Events[i].Text("text") != text {
		t.Errorf("the receiver gets %v, want the text %q", r.Events[i], text)
	}
	lab.CheckSame(t, path, filepath.Join(bob.Dir, name))
	lab.CheckSame(t, filepath.Join(ann.Dir, "trip"), filepath.Join(bob.Dir, "trip"))

	awaitLeft(t, nas.Peer, "delivered")
	awaitLeftFilesGone(t, nas.Peer, "after the delivery")
	nas.findTexts(t, "after the delivery", secret)
	if r := bob.RunPlain(t, "get", code); r.Code != 9 {
		t.Errorf("get with a used code: exit %d, want 9\n%s", r.Code, r.Stderr)
	}
}

// TestLeaveEnds lets offers at a holder expire, and ends them at the sender and at the holder.
func TestLeaveEnds(t *testing.T) {
	lab.ParallelIfShort(t)
	testset.Long(t, "waits until an offer expires")
	ann := lab.NewPeer(t)
	nas := startHolder(t, "2M", ann)
	lab.WriteRandom(t, filepath.Join(ann.Dir, "a.bin"), 1500*lab.KiB, "a")
	first := leaveFiles(t, ann, nas, "1h", "a.bin")
	r := ann.RunPlain(t, "send", "a.bin", "--leave", "1h", "--at", nas.id)
	if r.Code != 9 || !strings.Contains(r.Stderr+lastError(r), "--accept-left") {
		t.Errorf("send --leave without enough room: exit %d, want 9 and the remedy\n%v\n%s", r.Code, r.Events, r.Stderr)
	}
	nas.daemon.End(t, os.Kill)
	if r := ann.RunPlain(t, "inbox", "end", first.Text("id")); !strings.Contains(lastError(r), "the code still works until") {
		t.Errorf("inbox end without the holder: exit %d, %v\n%s", r.Code, r.Events, r.Stderr)
	}
	nas.start(t, "--accept-left", "2M")
	if r := ann.RunPlain(t, "inbox", "end", first.Text("id")); r.Code != 0 {
		t.Errorf("inbox end at the sender: exit %d\n%s", r.Code, r.Stderr)
	}
	awaitLeft(t, nas.Peer, "ended")
	awaitLeftFilesGone(t, nas.Peer, "ended by the sender")

	leaveFiles(t, ann, nas, "1h", "a.bin")
	if r := nas.RunPlain(t, "inbox", "end", awaitLeft(t, nas.Peer, "waiting").Text("id")); r.Code != 0 {
		t.Errorf("inbox end at the holder: exit %d\n%s", r.Code, r.Stderr)
	}
	awaitLeftFilesGone(t, nas.Peer, "ended by the holder")

	leaveFiles(t, ann, nas, "10s", "a.bin")
	awaitLeft(t, nas.Peer, "expired")
	awaitLeftFilesGone(t, nas.Peer, "expired")
}

// lastError returns the message and the hint of a command that failed.
func lastError(r lab.Result) string {
	if i := slices.IndexFunc(r.Events, lab.OfKind("error")); i >= 0 {
		return r.Events[i].Text("message") + r.Events[i].Text("hint")
	}
	return ""
}

// TestLeaveInAGroup leaves a file at another member of a group without naming it. The daemon of the sender does
// it in the background, and is killed as soon as the member has everything.
func TestLeaveInAGroup(t *testing.T) {
	lab.ParallelIfShort(t)
	testset.Long(t, "creates a group")
	ann := startMember(t)
	bob := newMember(t)
	ann.group(t, "create", "office")
	bob.start(t, "--accept-left", "20M")
	bob.group(t, "join", ann.group(t, "invite").Text("token"))
	lab.WriteRandom(t, filepath.Join(ann.Dir, "a.bin"), 3<<20, "a")
	r := ann.RunPlain(t, "send", "a.bin", "--leave", "1h", "--background")
	if r.Code != 0 {
		t.Fatalf("send --leave --background: exit %d\n%s", r.Code, r.Stderr)
	}
	awaitLeft(t, ann.Peer, "left")
	ann.daemon.End(t, os.Kill)
	cat := lab.NewPeer(t, lab.Loopback...)
	var out bytes.Buffer
	get := cat.Command(t.Context(), slices.Concat([]string{"get", r.Events[slices.IndexFunc(r.Events, lab.OfKind("offered"))].Text("code"),
		"-o", "-", "--peer", bob.daemon.Addr(t)}, cat.Flags)...)
	get.Stdout = &out
	want, err := os.ReadFile(filepath.Join(ann.Dir, "a.bin"))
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
	b := lab.StartChromium(t)
	ann := lab.NewPeer(t)
	nas := startHolder(t, "20M", ann)
	ann.Serve(t, "daemon", "--folder", ann.Dir)
	lab.WriteRandom(t, filepath.Join(ann.Dir, "film.mp4"), 3<<20, "film")
	r := ann.RunPlain(t, "send", "film.mp4", "--leave", "1h", "--at", nas.id, "--background")
	if r.Code != 0 {
		t.Fatalf("send --leave: exit %d\n%s", r.Code, r.Stderr)
	}
	code := r.Events[slices.IndexFunc(r.Events, lab.OfKind("offered"))].Text("code")
	awaitLeft(t, ann, "left")
	setScreen(b, 1280, 720, false, "light")
	openWeb(t, b, ann)
	b.Run(`location.hash = 'send'`)
	const row = `document.querySelector('#offers li')`
	b.Await("the offer", row+`?.querySelector('h3').textContent === 'film.mp4' && /a device that stays on/.test(`+row+`.querySelector('[role=status]').textContent)`)
	b.Await("its code, without a QR code", row+`.querySelector('.code').textContent === '`+code+`' && !/QR/.test(`+row+`.textContent)`)
	b.Run(row + `.scrollIntoView()`)
	b.Await("that it is not called delivered", `!/Delivered/.test(document.getElementById('send').innerText)`)
	checkAllLooks(b, "left")
	b.InTab(b.NewWindow(nas.RunPlain(t, "ui", "--no-browser").Events[0].Text("url")), func() {
		b.Await("what it stores", `/^Encrypted files/.test(`+row+`?.querySelector('h3').textContent)`)
		b.Run(row + `.querySelector('.acts button').click()`)
	})
	b.Await("its end", `/Cancelled/.test(document.querySelector('.past')?.textContent)`)
	awaitLeftFilesGone(t, nas.Peer, "ended in the web interface")
	if rows := nas.RunPlain(t, "transfers", "--history").Events; len(rows) > 0 {
		t.Errorf("the holder lists the files of others: %v", rows)
	}
	if rows := ann.RunPlain(t, "transfers", "--history").Events; len(rows) != 1 || rows[0].Text("outcome") != "stopped" {
		t.Errorf("the sender lists %v, want one stopped offer", rows)
	}
	b.CheckNoProblems()
}
