package e2e

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	mrand "math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// findTexts looks for texts in the files, the log and the memory of a member. The memory also has what the
// member has received. The traffic itself is encrypted, so it would never contain these texts.
func (m *member) findTexts(t *testing.T, when string, texts map[string][]byte) {
	t.Helper()
	search := func(where string, data []byte) {
		for what, text := range texts {
			if bytes.Contains(data, text) {
				t.Errorf("%s: the %s is in %s of a member", when, what, where)
			}
		}
	}
	err := filepath.WalkDir(m.Home, func(path string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() {
			search(path, []byte(path))
			var data []byte
			data, err = os.ReadFile(path)
			search(path, data)
		}
		if errors.Is(err, fs.ErrNotExist) { // it was a temporary file
			return nil
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	search("the log", []byte(m.daemon.Stderr.String()))
	self := false
	err = eachMapping(m.daemon.Cmd.Process.Pid, func(data []byte) {
		self = self || bytes.Contains(data, []byte(m.id))
		search("the memory", data)
	})
	if err != nil {
		t.Logf("the memory is not searched, because it can't be read here: %v", err)
	} else if !self {
		t.Error("the memory of a member does not contain its peer ID, so the search is broken")
	}
}

// eachMapping calls fn with the writable memory of a process on Linux.
func eachMapping(pid int, fn func([]byte)) error {
	maps, err := os.ReadFile(fmt.Sprintf("/proc/%d/maps", pid))
	if err != nil {
		return err
	}
	mem, err := os.Open(fmt.Sprintf("/proc/%d/mem", pid))
	if err != nil {
		return err
	}
	defer mem.Close()
	for line := range strings.Lines(string(maps)) {
		var from, to int64
		var mode string
		if _, err := fmt.Sscanf(line, "%x-%x %s", &from, &to, &mode); err != nil || !strings.HasPrefix(mode, "rw") || from < 0 {
			continue
		}
		data, _ := io.ReadAll(io.NewSectionReader(mem, from, to-from)) // a part that was never used can't be read
		fn(data)
	}
	return nil
}

// Two of three members store a sealed file without learning its name or its bytes. They repair it without a
// key. When all machines of its owner are lost, one member is enough to restore it.
func TestSealedFile(t *testing.T) {
	lab.ParallelIfShort(t)
	testset.Long(t, "takes some seconds")
	all := newGroup(t, 3)
	ann, bob, eve := all[0], all[1], all[2]
	marker := make([]byte, 64)
	rand.Read(marker)
	name := "taxes-" + rand.Text() + ".txt"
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
	recovery := filepath.Join(t.TempDir(), "recovery.txt")
	secret := map[string][]byte{"marker": marker, "name": []byte(name)}

	if r := ann.RunPlain(t, "pin", name, "--sealed", "--recovery-file", recovery); r.Code != 0 {
		t.Fatalf("pin --sealed: exit %d\n%s", r.Code, r.Stderr)
	}
	if r := ann.RunPlain(t, "get", name, "-o", "copy"); r.Code != 0 {
		t.Fatalf("get: exit %d\n%s", r.Code, r.Stderr)
	}
	for _, m := range []*member{bob, eve} {
		m.findTexts(t, "after pin and get", secret)
	}

	stored := "" // the sealed data at bob
	filepath.WalkDir(filepath.Join(bob.Home, "store"), func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		if info, err := e.Info(); err == nil && info.Size() > 3<<20 {
			stored = path
		}
		return nil
	})
	if stored == "" {
		t.Fatal("bob has no replica")
	}
	before, err := os.ReadFile(stored)
	if err != nil {
		t.Fatal(err)
	}
	what := flip(t, stored, mrand.New(mrand.NewPCG(1, 2)))
	if r := bob.RunPlain(t, "verify"); r.Code != 0 || r.Events[len(r.Events)-1].Number("repaired") != 1 {
		t.Errorf("verify after a flip of %s: exit %d, %v\n%s", what, r.Code, r.Events, r.Stderr)
	}
	if after, err := os.ReadFile(stored); err != nil || !bytes.Equal(before, after) {
		t.Errorf("%s is not repaired: %v", what, err)
	}

	for _, m := range []*member{ann, eve} { // bob alone has no quorum
		m.daemon.End(t, os.Kill)
		if err := os.RemoveAll(m.Home); err != nil {
			t.Fatal(err)
		}
	}
	fresh := lab.NewPeer(t, lab.Loopback...)
	if r := fresh.Run(t, "group", "restore", "--sealed", "--check", "--key", recovery); r.Code != 0 {
		t.Errorf("restore --check: exit %d\n%s", r.Code, r.Stderr)
	}
	if r := fresh.Run(t, "group", "restore", "--sealed", "--key", recovery, "-o", "back"); r.Code != 0 {
		t.Fatalf("restore: exit %d\n%s", r.Code, r.Stderr)
	}
	restored, err := os.ReadFile(filepath.Join(fresh.Dir, "back", name))
	if err != nil || !bytes.Equal(restored, data) {
		t.Errorf("the restored file differs: %v", err)
	}
	if left, err := os.ReadDir(filepath.Join(fresh.Dir, "back")); err != nil || len(left) != 1 {
		t.Errorf("restore has left %v, %v", left, err)
	}
	bob.findTexts(t, "after the restore", secret)
}

// rowSealed compares the download of a sealed pin with that of an ordinary one. The only copies are at another
// member.
func rowSealed(x *trial) {
	ann := newMember(x)
	bob := startMember(x)
	ann.start(x, "--capacity", "1M")
	ann.group(x, "create", "office")
	bob.group(x, "join", ann.group(x, "invite").Text("token"))
	size := x.scaled(lab.GiB, 3*lab.MiB)
	get := func(name string, pin ...string) func(int) time.Duration {
		path, out := filepath.Join(ann.Dir, name), filepath.Join(ann.Dir, "copy")
		lab.WriteRandom(x, path, size, name)
		if r := ann.RunPlain(x, append([]string{"pin", path, "--replicas", "1"}, pin...)...); r.Code != 0 {
			x.Fatalf("pin %s: exit %d\n%s", name, r.Code, r.Stderr)
		}
		kept := path + ".original"
		if err := os.Rename(path, kept); err != nil {
			x.Fatal(err)
		}
		return func(round int) time.Duration {
			r, err := watch(ann.Command(x.Context(), "get", "@office/"+name, "-o", out, "--no-serve"), func(lab.Event) {})
			if err != nil {
				x.Fatal(err)
			}
			if round == 0 {
				lab.CheckSame(x, kept, out)
			}
			x.remove(out)
			return r.took
		}
	}
	took := x.contest(size,
		contender{"p2pshare get, sealed", get("secret", "--sealed", "--recovery-file", filepath.Join(x.TempDir(), "recovery.txt"))},
		contender{"p2pshare get", get("plain", "--wait")})
	x.atMost("time by an ordinary pin's", took["p2pshare get, sealed"].median()/took["p2pshare get"].median(), 1.3, "×")
}
