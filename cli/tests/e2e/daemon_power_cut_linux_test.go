package e2e

import (
	"errors"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"unsafe"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// cutPower simulates a power failure for the ext4 file system at dir: it stops all writes, including the
// journal. The tests of ext4 use the same ioctl, EXT4_IOC_SHUTDOWN.
func cutPower(t *testing.T, dir string) {
	t.Helper()
	f, err := os.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	how := uint32(2) // don't flush the journal
	if _, _, no := syscall.Syscall(syscall.SYS_IOCTL, f.Fd(), 0x8004587d, uintptr(unsafe.Pointer(&how))); no != 0 {
		t.Skipf("the power of a disk can't be cut here: %v", no)
	}
}

// restorePower mounts the disk at dir again, in the state after the power failure. It mounts a copy, because
// the namespaces of other tests may still use the old mount, and mounting the same image again would only
// show that one.
func restorePower(t *testing.T, dir string) {
	t.Helper()
	run := func(args ...string) string {
		out, err := exec.Command(args[0], args[1:]...).CombinedOutput()
		if err != nil {
			t.Fatalf("%v: %v: %s", args, err, out)
		}
		return strings.TrimSpace(string(out))
	}
	image := run("losetup", "--noheadings", "--output", "BACK-FILE", run("findmnt", "--noheadings", "--output", "SOURCE", dir))
	run("umount", dir)
	next := filepath.Join(t.TempDir(), "image")
	run("cp", "--sparse=always", image, next)
	run("mount", "-o", "loop", next, dir)
}

// TestPowerCut simulates a power failure right after commands have reported success. The reported changes to
// pins, shares and the trust book must survive. Downloads that were not completely on the disk must not be
// treated as complete, and the next download must repair them.
func TestPowerCut(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes some seconds")
	disk := lab.SmallDisk(t, "ext4", 192)
	ann := lab.NewPeer(t, lab.Loopback...)
	film := filepath.Join(ann.Dir, "film.mkv")
	lab.WriteRandom(t, film, 20*lab.MiB, "film")
	friend := ann.Serve(t, "daemon").ID()
	link := ann.Must(t, "add", film).Text("link")

	m := &member{Peer: &lab.Peer{Home: filepath.Join(disk, "home"), Dir: filepath.Join(disk, "files"), Flags: lab.FixedLoopback(t)}}
	if err := os.Mkdir(m.Dir, 0o700); err != nil {
		t.Fatal(err)
	}
	m.start(t, "--folder", m.Dir)
	m.group(t, "create", "office")
	for _, name := range []string{"a.txt", "b.txt", "c.txt"} {
		if code := m.pin(t, name); code != 0 {
			t.Fatalf("pin %s: exit %d", name, code)
		}
	}
	if r := m.RunPlain(t, "trust", friend, "--as", "ann"); r.Code != 0 {
		t.Fatalf("trust: exit %d %s", r.Code, r.Stderr)
	}
	get := func() {
		if r := m.RunPlain(t, "get", link); r.Code != 0 {
			t.Fatalf("get: exit %d %s", r.Code, r.Stderr)
		}
	}
	get()
	dropped := filepath.Join(m.Dir, "dropped", "photo.jpg")
	photo := filepath.Join(ann.Dir, "photo.jpg")
	lab.WriteRandom(t, photo, lab.MiB/2, "photo")
	m.upload(t, photo, "path=dropped/photo.jpg&batch=1")
	m.Must(t, "add", dropped) // syncs the upload, as when the web interface shares dropped files
	cutPower(t, disk)
	m.daemon.Cmd.Process.Kill()
	m.daemon.Cmd.Wait()
	restorePower(t, disk)
	m.start(t)

	if pins := m.pins(t); !pins["a.txt"] || !pins["b.txt"] || !pins["c.txt"] {
		t.Errorf("pinned: %v, want the three that were acknowledged", pins)
	}
	if r := m.RunPlain(t, "trust"); !strings.Contains(texts(r), "ann") {
		t.Errorf("the trust book has lost an entry: %v", r.Events)
	}
	if !sameBytes(dropped, photo) {
		t.Error("what the page was given is not whole, and may have been deleted where it came from")
	}
	got := filepath.Join(m.Dir, "film.mkv")
	shared := texts(m.RunPlain(t, "ls"))
	for _, name := range []string{"a.txt", "b.txt", "c.txt", "film.mkv"} {
		if !strings.Contains(shared, name) {
			t.Errorf("%s is not shared any more: %s", name, shared)
		}
	}
	if !sameBytes(got, film) {
		for _, command := range []string{"ls", "verify"} {
			for _, e := range m.RunPlain(t, command).Events {
				if e.Text("path") == got && (e.Text("state") == "shared" || e.Text("state") == "ok") {
					t.Errorf("%s calls a damaged file %s: %v", command, e.Text("state"), e)
				}
			}
		}
	}
	get()
	if !sameBytes(got, film) {
		t.Error("the file is not mended")
	}
	for _, e := range m.RunPlain(t, "ls").Events {
		if e.Text("path") == got && e.Text("state") != "shared" {
			t.Errorf("a file that was mended is %s", e.Text("state"))
		}
	}
}

// upload sends a file to the peer like the web interface.
func (m *member) upload(t *testing.T, path, query string) {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	info, err1 := f.Stat()
	token, err2 := os.ReadFile(filepath.Join(m.Home, "api.token"))
	r, err3 := http.NewRequestWithContext(t.Context(), "POST", m.daemon.Ready.Text("api")+"/api/v1/uploads?"+query, f)
	if err := errors.Join(err1, err2, err3); err != nil {
		t.Fatal(err)
	}
	r.ContentLength = info.Size()
	r.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	r.Header.Set("Content-Type", "application/octet-stream")
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		body, _ := io.ReadAll(io.LimitReader(answer.Body, 1<<10))
		t.Fatalf("upload: status %d: %s", answer.StatusCode, body)
	}
}

// texts returns all events of a command as one text.
func texts(r lab.Result) string {
	var b strings.Builder
	for _, e := range r.Events {
		for _, v := range e {
			if s, ok := v.(string); ok {
				b.WriteString(s + "\n")
			}
		}
	}
	return b.String()
}

func sameBytes(a, b string) bool {
	return exec.Command("cmp", "--silent", a, b).Run() == nil
}
