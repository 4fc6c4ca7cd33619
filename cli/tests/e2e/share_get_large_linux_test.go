package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// largeFilmSize is enough for writing past the system's cache. The end is no whole block.
const largeFilmSize = 80*lab.MiB + 1000

// largeFilm is a share, and a device without a daemon that wants it.
type largeFilm struct {
	sharer, getter *lab.Peer
	path, link     string
}

func shareLargeFilm(t *testing.T, flags ...string) *largeFilm {
	t.Helper()
	testset.Long(t, "moves a large file")
	f := &largeFilm{sharer: lab.NewPeer(t, lab.Loopback...), getter: lab.NewPeer(t, lab.Loopback...)}
	f.path = filepath.Join(f.sharer.Dir, "film.mkv")
	lab.WriteRandom(t, f.path, largeFilmSize, "film")

	f.sharer.Serve(t, append([]string{"daemon"}, flags...)...)
	f.link = f.sharer.Must(t, "add", f.path).Text("link")
	return f
}

func (f *largeFilm) getInto(dir string) []string {
	return []string{"get", f.link, "-o", filepath.Join(dir, "film.mkv")}
}

// finishIn completes the download, and returns how many bytes that took.
func (f *largeFilm) finishIn(t *testing.T, dir string) (fetched int64) {
	t.Helper()
	f.sharer.LimitUploads(t, "0")
	done := f.getter.Must(t, f.getInto(dir)...)
	lab.CheckSame(t, f.path, filepath.Join(dir, "film.mkv"))
	return done.Number("bytes_fetched")
}

// awaitFailure returns the error with which a download ends. It must not have saved the file in dir.
func awaitFailure(t *testing.T, get *lab.Process, dir string) lab.Event {
	t.Helper()
	failed := get.Await(t, "an error", func(e lab.Event) bool { return e.Text("event") == "error" })
	for range get.Events { // until the process ends
	}

	if lab.Exists(filepath.Join(dir, "film.mkv")) {
		t.Errorf("the file has its name after %v", failed)
	}
	return failed
}

func TestLargeFileArrivesOnEachDisk(t *testing.T) {
	t.Parallel()
	f := shareLargeFilm(t)

	t.Run("ext4", func(t *testing.T) { f.finishIn(t, lab.SmallDisk(t, "ext4", 160)) })
	t.Run("tmpfs", func(t *testing.T) { f.finishIn(t, lab.SmallDisk(t, "tmpfs", 100)) })
	t.Run("exFAT through FUSE", func(t *testing.T) { f.finishIn(t, mountStick(t)) })
}

func TestLargeFileSurvivesAPowerCutAfterItWasSaved(t *testing.T) {
	t.Parallel()
	f := shareLargeFilm(t)
	disk := lab.SmallDisk(t, "ext4", 160)

	f.getter.Must(t, f.getInto(disk)...)
	cutPower(t, disk)
	restorePower(t, disk)

	lab.CheckSame(t, f.path, filepath.Join(disk, "film.mkv"))
}

func TestKillCostsALargeFileAtMostThePool(t *testing.T) {
	t.Parallel()
	f := shareLargeFilm(t, "--max-up", "8M")
	disk := lab.SmallDisk(t, "ext4", 160)

	get := f.getter.Start(t, f.getInto(disk)...)
	awaitProgress(t, get, 40*lab.MiB)
	get.End(t, os.Kill)

	if fetched := f.finishIn(t, disk); fetched > largeFilmSize-(40-32)*lab.MiB {
		t.Errorf("%d bytes were fetched to go on, though 40 MiB had arrived", fetched)
	}
}

func TestDiskFillsUnderALargeFile(t *testing.T) {
	t.Parallel()
	f := shareLargeFilm(t, "--max-up", "2M")
	disk := lab.SmallDisk(t, "ext4", 160)

	get := f.getter.Start(t, f.getInto(disk)...)
	awaitProgress(t, get, 6*lab.MiB)
	empty := lab.FillDisk(t, disk)
	f.sharer.LimitUploads(t, "0")

	if failed := awaitFailure(t, get, disk); failed.Number("code") != 10 || failed.Text("reason") != "no_space" {
		t.Errorf("a disk that fills is told as %v, want code 10", failed)
	}
	empty()
	if fetched := f.finishIn(t, disk); fetched > largeFilmSize-5*lab.MiB {
		t.Errorf("%d bytes were fetched to go on, though 6 MiB were there", fetched)
	}
}

func TestDiskFailsUnderALargeFile(t *testing.T) {
	t.Parallel()
	f := shareLargeFilm(t, "--max-up", "2M")
	disk := lab.SmallDisk(t, "ext4", 160)

	get := f.getter.Start(t, f.getInto(disk)...)
	awaitProgress(t, get, 2*lab.MiB)
	cutPower(t, disk)
	awaitFailure(t, get, disk)

	restorePower(t, disk)
	f.finishIn(t, disk)
}

// A thin virtual disk claims more room than it has, and says so only when the data reaches it.
func TestDiskRefusesALargeFileLate(t *testing.T) {
	t.Parallel()
	for name, hasDaemon := range map[string]bool{"past the cache": false, "through the cache": true} {
		t.Run(name, func(t *testing.T) {
			f := shareLargeFilm(t)
			below := lab.SmallDisk(t, "tmpfs", 40)
			disk := mountThinDisk(t, below)
			if hasDaemon {
				f.getter.Serve(t, "daemon")
			}

			awaitFailure(t, f.getter.Start(t, f.getInto(disk)...), disk)

			runTool(t, "mount", "-o", "remount,size=200m", below)
			f.finishIn(t, disk)
			cutPower(t, disk)
			restorePower(t, disk)
			lab.CheckSame(t, f.path, filepath.Join(disk, "film.mkv"))
		})
	}
}

// mountThinDisk mounts a disk of 160 MiB whose image is in the directory below.
func mountThinDisk(t *testing.T, below string) string {
	t.Helper()
	if _, err := exec.LookPath("mkfs.ext4"); err != nil {
		t.Skip("an ext4 of its own needs mkfs.ext4, from e2fsprogs")
	}
	image := filepath.Join(below, "image")
	disk := t.TempDir()

	runTool(t, "mkfs.ext4", "-q", "-b", "4096", "-m", "0", image, "160m")
	runTool(t, "fallocate", "-l", "27m", image) // the tables and the journal: if they are refused too, ext4 becomes read-only
	runTool(t, "mount", "-o", "loop,noinit_itable", image, disk)
	t.Cleanup(func() { runTool(t, "umount", disk) })
	return disk
}

func runTool(t *testing.T, args ...string) {
	t.Helper()
	if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
		t.Fatalf("%v: %v: %s", args, err, out)
	}
}
