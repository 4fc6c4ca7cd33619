package control

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

// The disk of the folder must be known before the first file is saved there. Otherwise, if the disk is away then, the
// file would be saved below its mount point.
func TestDiskOfTheFolderIsKnownFromTheStart(t *testing.T) {
	const disk = "/dev/shm" // a file system of its own on most Linux systems
	if mounts, _ := os.ReadFile("/proc/self/mounts"); !strings.Contains(string(mounts), " "+disk+" ") {
		t.Skip(disk + " is not mounted")
	}
	t.Setenv("TMPDIR", "/var/tmp") // the disk of temporary files is never recorded, and tests may have theirs here
	home := filepath.Join(t.TempDir(), "home")
	n := must(node.New(t.Context(), node.Config{Dir: home, Offline: true}))(t)
	defer n.Close()
	l := must(share.Open(n, share.Config{}))(t)
	defer l.Close()
	s := must(Listen(Config{Home: home, Node: n, Library: l, Service: api.ServiceServing, Folder: disk + "/p2pshare-folder"}))(t)
	defer s.Close()
	if known, err := os.ReadFile(filepath.Join(home, "mounts.txt")); string(known) != disk+"\n" {
		t.Errorf("the known disks are %q (%v), want %s", known, err, disk)
	}
}
