package e2e

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// oldHome is a data directory that the build f2142bb has written. Never write it again with a newer build. It was made with
// these commands, after config.toml had got an alias:
//
//	p2pshare daemon --capacity 10M &
//	p2pshare add notes.txt --note 'first draft'
//	p2pshare trust PEER --as bob
//	p2pshare group create office
//	p2pshare pin album --replicas 1 --wait
//	p2pshare pin plan.txt --replicas 1 --wait
//	p2pshare rm album
//	p2pshare rm plan.txt
//
// The archive lacks the shared file notes.txt. The pinned files exist only as the group's replicas.
const oldHome = "testdata/old-home.tar.gz"

// After an upgrade, the peer must have its identity, settings, shares, contacts, group and replicas, and be able to use them.
func TestOldDataDirectoryOpens(t *testing.T) {
	t.Parallel()
	const (
		ann   = "12D3KooWNjw1o1Cuy7FFocbvWLuffYXr9HgZ9MWXffkKvpKSDBjo"
		bob   = "12D3KooWAJncW8qedM2yXSxF8Mj8879bi3hYcAKUUyH4Ah6t9Dkk"
		notes = "b3:cefe475939d15788b8bb79685fee49f6d216b824c4028b55994b527fbb98f320"
	)
	p := lab.NewPeer(t, lab.Loopback...)
	unpackArchive(t, oldHome, p.Home)
	if id := p.Serve(t, "daemon").ID(); id != ann {
		t.Errorf("the peer ID is %s, want %s", id, ann)
	}
	for command, want := range map[string]map[string]string{
		"config": {"key": "alias", "value": "old-desktop"},
		"ls":     {"name": "notes.txt", "id": notes, "note": "first draft"},
		"trust":  {"petname": "bob", "peer": bob},
	} {
		if r := p.RunPlain(t, command); !slices.ContainsFunc(r.Events, hasFields(want)) {
			t.Errorf("%s prints %v, want a line with %v\n%s", command, r.Events, want, r.Stderr)
		}
	}
	for _, pin := range []string{"album", "plan.txt"} {
		p.AwaitLines(t, hasFields(map[string]string{"name": pin, "health": "ok"}), "pins")
		p.Must(t, "get", "@office/"+pin)
	}
	for name, want := range map[string]string{"album/one.txt": "one\n", "album/two.txt": "two\n", "plan.txt": "plan\n"} {
		if got, err := os.ReadFile(filepath.Join(p.Dir, name)); string(got) != want {
			t.Errorf("%s has %q, %v, want %q", name, got, err, want)
		}
	}
	lab.WriteRandom(t, filepath.Join(p.Dir, "new.bin"), lab.KiB, "new")
	if r := p.RunPlain(t, "pin", "new.bin", "--replicas", "1", "--wait"); r.Code != 0 {
		t.Errorf("pin: exit %d\n%s", r.Code, r.Stderr)
	}
}

// hasFields matches an event whose fields have these texts.
func hasFields(want map[string]string) func(lab.Event) bool {
	return func(e lab.Event) bool {
		for key, text := range want {
			if e.Text(key) != text {
				return false
			}
		}
		return true
	}
}

// unpackArchive writes the directories and files of a compressed TAR archive into dir, readable only by their owner.
func unpackArchive(t *testing.T, archive, dir string) {
	t.Helper()
	f, err := os.Open(archive)
	lab.NoError(t, err)
	defer f.Close()
	plain, err := gzip.NewReader(f)
	lab.NoError(t, err)
	for entries := tar.NewReader(plain); ; {
		entry, err := entries.Next()
		if errors.Is(err, io.EOF) {
			return
		}
		lab.NoError(t, err)
		path := filepath.Join(dir, entry.Name)
		if entry.Typeflag == tar.TypeDir {
			lab.NoError(t, os.MkdirAll(path, 0o700))
			continue
		}
		data, err := io.ReadAll(entries)
		lab.NoError(t, errors.Join(err, os.WriteFile(path, data, 0o600)))
	}
}
