package sharetest

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// MountImage returns the root of a new disk. Both commands get its device as a further argument.
func MountImage(t *testing.T, format, mount string) string {
	testset.Long(t, "it mounts a disk")
	dir := t.TempDir()
	image := filepath.Join(t.TempDir(), "image")
	script := `truncate -s 16M "$0" && device=$(losetup --find --show "$0") && trap 'losetup -d $device' EXIT && $2 $device && $3 $device "$1"`
	if out, err := exec.Command("sh", "-c", script, image, dir, format, mount).CombinedOutput(); err != nil {
		t.Skipf("needs root, %s and %s: %s", format, mount, out)
	}

	t.Cleanup(func() { exec.Command("umount", "--lazy", dir).Run() })
	return dir
}
