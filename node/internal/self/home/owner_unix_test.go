//go:build unix

package home

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

func TestRootLeavesNoFilesInTheDataDirectoryOfAUser(t *testing.T) {
	const user = 1500
	above, system := t.TempDir(), t.TempDir()
	if err := os.Chown(above, user, user); err != nil {
		t.Skip("needs root")
	}
	dir := filepath.Join(above, "share", "p2pshare")
	use := func(work func() error) {
		t.Helper()
		h, err := Open(dir)
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(work(), h.Close()); err != nil {
			t.Fatal(err)
		}
	}
	checkOwner := func(want uint32, dir string, names ...string) {
		t.Helper()
		for _, name := range names {
			info, err := os.Stat(filepath.Join(dir, name))
			if err != nil {
				t.Fatal(err)
			}
			if got := info.Sys().(*syscall.Stat_t).Uid; got != want {
				t.Errorf("%s belongs to %d, want %d", name, got, want)
			}
		}
	}
	use(func() error { // a process that is killed now must not lock the user out
		_, err := LoadIdentity(dir)
		err = errors.Join(err, os.Mkdir(dir+"/synced", 0o700), osfile.WriteFile(dir+"/synced/a.json", nil), osfile.WriteFile(dir+"/control.port", nil), osfile.WriteFile(above+"/other", nil))
		checkOwner(user, dir, formatFile, lockFile, IdentityFile, "synced", "synced/a.json")
		checkOwner(0, dir, "control.port", "../../other")
		return err
	})
	checkOwner(user, dir, "..", ".", formatFile, lockFile)
	use(func() error {
		return errors.Join(os.Mkdir(dir+"/listings", 0o700), osfile.WriteFile(dir+"/listings/a", nil), os.WriteFile(dir+"/config.toml", nil, 0o644),
			os.Chmod(dir+"/config.toml", 0o644), osfile.WriteFile(system+"/a", nil), osfile.WriteFile(system+"/b", nil),
			os.Link(system+"/a", dir+"/hard"), os.Symlink(system, dir+"/soft"))
	})
	checkOwner(user, dir, "listings", "listings/a")
	checkOwner(0, dir, "config.toml")
	checkOwner(0, system, ".", "a", "b")

	if err := os.Chown(filepath.Join(dir, formatFile), 0, 0); err != nil { // as if root had set it up on a user's volume
		t.Fatal(err)
	}
	use(func() error { return osfile.WriteFile(dir+"/api.token", nil) })
	checkOwner(0, dir, "api.token")
}
