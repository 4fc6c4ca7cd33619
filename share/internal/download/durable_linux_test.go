package download_test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// forgetfulFormats are file systems on which syncing one directory does not sync the others.
var forgetfulFormats = map[string][]string{
	"btrfs":                  {"mkfs.btrfs", "-q"},
	"ext4 without a journal": {"mkfs.ext4", "-qF", "-O", "^has_journal"},
}

// mountNewDisk mounts an empty disk at dir until the test ends.
func mountNewDisk(t *testing.T, dir string, format []string) *cutDisk {
	t.Helper()
	if _, err := exec.LookPath(format[0]); err != nil || os.Getuid() != 0 {
		t.Skipf("this disk needs root and %s", format[0])
	}

	image := filepath.Join(t.TempDir(), "image")
	mustRun(t, "truncate", "-s", "160M", image)
	mustRun(t, format[0], append(format[1:len(format):len(format)], image)...)
	d := mountImage(t, image, dir)
	d.sync(t)
	return d
}

func mountImage(t *testing.T, image, dir string) *cutDisk {
	t.Helper()
	d := &cutDisk{dir: dir, image: image, options: "loop"}
	d.mount(t)
	t.Cleanup(func() {
		if d.mounted {
			mustRun(t, "umount", "-l", dir)
		}
	})
	return d
}

// mountWhatWasWritten replaces the disk by what a power failure would leave of it, and returns where that is mounted.
func (d *cutDisk) mountWhatWasWritten(t *testing.T) string {
	t.Helper()
	image := filepath.Join(t.TempDir(), "image")
	mustRun(t, "cp", "--sparse=always", d.image, image)
	mustRun(t, "umount", "-l", d.dir)
	d.mounted = false

	exec.Command("e2fsck", "-fy", image).Run() // it fails after a repair, and for btrfs
	return mountImage(t, image, t.TempDir()).dir
}

func mustRun(t *testing.T, program string, args ...string) {
	t.Helper()
	if out, err := exec.Command(program, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %v: %v: %s", program, args, err, out)
	}
}

// A saved directory survives a power failure, whatever its shape.
func TestSavedDirectoryIsOnTheDisk(t *testing.T) {
	testset.Long(t, "cuts the power of a disk")
	addFiles := func(t *testing.T, tree string, dirs int) {
		for i := range dirs {
			dir := filepath.Join(tree, fmt.Sprint("dir", i), "inner")
			version := fmt.Sprint(i)
			if i == 0 { // an update replaces these files
				version = fmt.Sprint("first of ", dirs)
			}
			err := errors.Join(
				os.MkdirAll(dir, 0o755),
				os.WriteFile(filepath.Join(dir, "small"), sharetest.Bytes(900, version), 0o644),
				os.WriteFile(filepath.Join(dir, "large"), sharetest.Bytes(300<<10, version), 0o644))
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	shapes := map[string]func(t *testing.T, tree string){
		"few files":  func(t *testing.T, tree string) { addFiles(t, tree, 4) },
		"many files": func(t *testing.T, tree string) { addFiles(t, tree, 24) },
		"an empty directory": func(t *testing.T, tree string) {
			mustRun(t, "mkdir", "-p", filepath.Join(tree, "dir0/new/empty"))
		},
		"a link": func(t *testing.T, tree string) {
			mustRun(t, "ln", "-s", "small", filepath.Join(tree, "dir0/inner/link"))
		},
	}
	ways := []string{"new", "updated", "updated on an inner disk", "copied there before"}

	for name, format := range forgetfulFormats {
		for shape, change := range shapes {
			for _, way := range ways {
				if way == "copied there before" && shape != "few files" && shape != "many files" {
					continue
				}
				t.Run(name+"/"+shape+"/"+way, func(t *testing.T) {
					sharer, _ := librarytest.Start(t, node.Config{NoDHT: true})
					getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
					original := filepath.Join(sharer.Folder, "top/tree")
					copied := filepath.Join(getter.Folder, "top/tree")
					get := func() {
						sharer.Add(t, filepath.Dir(original), share.AddOptions{})
						o := share.GetOptions{Peers: []peer.AddrInfo{sharer.AddrInfo()}, NoServe: true}
						if _, err := getter.Get(t, "top", o); err != nil {
							t.Fatal(err)
						}
					}

					mountPoint := getter.Folder
					if way == "updated on an inner disk" {
						mountPoint = copied
						mustRun(t, "mkdir", "-p", copied)
					}
					power := mountNewDisk(t, mountPoint, format)
					addFiles(t, original, 3)
					if way == "updated" || way == "updated on an inner disk" {
						get()
						power.sync(t)
					}

					change(t, original)
					if way == "copied there before" {
						mustRun(t, "cp", "-a", filepath.Dir(original), getter.Folder)
					}
					get()

					inDisk, _ := filepath.Rel(mountPoint, copied)
					left := filepath.Join(power.mountWhatWasWritten(t), inDisk)
					mustRun(t, "diff", "-rq", "--no-dereference", "--exclude=lost+found", original, left)
				})
			}
		}
	}
}
