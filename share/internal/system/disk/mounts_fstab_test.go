//go:build unix

package disk

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestMissingMount(t *testing.T) {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	in := func(name string) string { return filepath.Join(dir, name) }
	fstab, info := in("fstab"), in("mountinfo")
	write := func(path, text string) error {
		return os.WriteFile(path, []byte(strings.ReplaceAll(text, "DIR", dir)), 0o600)
	}
	if err := errors.Join(
		os.Mkdir(in("usb"), 0o700), os.Symlink(in("usb/peer"), in("peer")), os.Symlink(in("usb"), in("stick")),
		write(fstab, `# DIR/off DIR/off ext4
#/dev/sdx DIR/off ext4

UUID=1 / ext4 defaults 0 1
UUID=2 none swap sw 0 0
UUID=3 swap swap sw 0 0
/dev/sdb1 DIR/stick/ ext4 nofail 0 2
nas:/x DIR/my\040nas nfs noauto 0 0
/srv DIR/bound none bind 0 0
/dev/sdc1 DIR/outer ext4 noauto 0 0
short
`), write(info, `22 1 8:1 / / rw - ext4 /dev/sda1 rw
23 22 8:1 /srv DIR/bound rw shared:1 - ext4 /dev/sda1 rw
24 22 8:2 / DIR/outer/inner rw - ext4 /dev/sdd1 rw
`)); err != nil {
		t.Fatal(err)
	}
	for home, want := range map[string]string{
		"usb/peer": "usb", "usb": "usb", "peer": "usb", "stick/a/b": "usb", "my nas/peer": "my nas", "outer/peer": "outer",
		"usb2/peer": "", "off/peer": "", "bound/peer": "", "outer/inner/peer": "", "home": "",
	} {
		if want != "" {
			want = in(want)
		}
		if at := findUnmountedFstabEntry(in(home), fstab, info); at != want {
			t.Errorf("%s: the disk at %q is missing, want %q", home, at, want)
		}
		for _, files := range [][2]string{{in("none"), info}, {fstab, in("none")}} {
			if at := findUnmountedFstabEntry(in(home), files[0], files[1]); at != "" {
				t.Errorf("%s: the disk at %q is missing without one of the lists", home, at)
			}
		}
	}
}
