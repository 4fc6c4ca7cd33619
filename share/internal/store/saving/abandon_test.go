package saving

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

func TestAbandonRemovesThePartsInsideADirectory(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	root, err := os.OpenRoot(t.TempDir())
	check(err)
	defer root.Close()

	stays := map[string]bool{
		"copy/.a.p2p-part":                    false,
		"copy/sub/.b.p2p-part":                false,
		"copy/sub/.read-only.p2p-part":        false,
		"copy/.p2pshare-linux.p2p-part":       false,
		"copy/.dir.p2p-part/c":                false,
		"copy/..dir.p2p-part.p2p-part":        false,
		"copy/.file.old.p2p-part":             false,
		"copy/file":                           true,
		"copy/visible.p2p-part":               true,
		"copy/.locked.p2p-part":               true,
		"copy/.busy.p2p-part/.d.p2p-part":     true,
		"copy/..busy.p2p-part.p2p-part":       true,
		"copy/.p2pshare-old/.new/.e.p2p-part": true,
		"copy/.p2pshare-upload X.p2p-part":    true,
		"copy/.last-copy.old.p2p-part":        true,
		"outside/.f.p2p-part":                 true,
	}
	for name := range stays {
		check(root.MkdirAll(filepath.Dir(name), 0o700))
		check(root.WriteFile(name, []byte("x"), 0o600))
	}
	check(root.Chmod("copy/sub/.read-only.p2p-part", 0o400))

	for _, name := range []string{"copy/.locked.p2p-part", "copy/..busy.p2p-part.p2p-part"} {
		f, err := root.Open(name)
		check(err)
		defer f.Close()
		_, err = disk.TryLock(f)
		check(err)
	}
	for link, target := range map[string]string{"copy/link": "../outside", "copy/.link.p2p-part": "../outside", "link": "outside"} {
		if root.Symlink(target, link) == nil { // not each system has links
			stays[link] = true
		}
	}

	check(Abandon(root, "copy"))
	check(Abandon(root, "link"))
	for name, want := range stays {
		if _, err := root.Lstat(name); (err == nil) != want {
			t.Errorf("%s exists: %v, want %v", name, err == nil, want)
		}
	}
}
