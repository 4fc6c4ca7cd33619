package e2e

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// The members have neither a DHT nor multicast, so only the group can name a source.
func TestGetByIDAsksTheGroupIfTheOwnCopyFails(t *testing.T) {
	t.Parallel()
	testset.Long(t, "starts a group")
	h := newHolders(t, holdersOptions{count: 3, grace: time.Minute})
	name, err := h.pin(t.Context(), 100_000)
	lab.NoError(t, err)
	pinned := h.pins[name]
	h.await("all have a copy", time.Minute, allOK)
	must := func(t *testing.T, m *member, args ...string) {
		t.Helper()
		if r := m.RunPlain(t, args...); r.Code != 0 {
			t.Fatalf("%s: exit %d\n%s", args[0], r.Code, r.Stderr)
		}
	}
	mustGet := func(t *testing.T, m *member) {
		out := filepath.Join(m.Dir, "got")
		must(t, m, "get", pinned.id.String(), "-o", out)
		if data, err := os.ReadFile(out); err != nil || idOf(data) != pinned.id {
			t.Errorf("get gave other bytes (%v)", err)
		}
	}

	t.Run("deleted share", func(t *testing.T) {
		h.writer.AddFile(t, pinned.path)
		lab.NoError(t, os.Remove(pinned.path))
		mustGet(t, h.writer)
	})
	t.Run("damaged replica", func(t *testing.T) {
		holder := h.members[1]
		flipByte(t, storedFiles(t, holder)[pinned.id.Hex()], rand.New(rand.NewPCG(1, 1)))
		mustGet(t, holder)
	})
	t.Run("deleted folder", func(t *testing.T) {
		dir := filepath.Join(h.writer.Dir, "album")
		lab.NoError(t, os.Mkdir(dir, 0o755))
		for i := range 20 {
			lab.WriteRandom(t, filepath.Join(dir, fmt.Sprint(i)), 50_000, fmt.Sprint(i))
		}
		id := h.writer.AddFile(t, dir).Text("id")
		must(t, h.writer, "pin", dir, "--wait")
		lab.NoError(t, os.RemoveAll(dir))
		must(t, h.writer, "get", id, "-o", dir+" again")
		if got := h.writer.AddFile(t, dir+" again").Text("id"); got != id {
			t.Errorf("get gave %s, want %s", got, id)
		}
	})
	t.Run("blocked members", func(t *testing.T) {
		for _, m := range h.members {
			must(t, h.writer, "block", m.id)
		}
		got := filepath.Join(h.writer.Dir, "got")
		h.writer.AddFile(t, got)
		lab.NoError(t, os.Remove(got))
		if r := h.writer.RunPlain(t, "get", pinned.id.String(), "-o", got); r.Code == 0 {
			t.Error("get has used a blocked device")
		}
	})
}
