package integration

import (
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
)

// tree has the texts of files by their paths. The path of an empty directory ends in '/'.
type tree = map[string]string

// device is a peer on loopback with one folder.
type device struct {
	*librarytest.Peer
	t               *testing.T
	name, home, dir string
	deleteAfter     time.Duration
	stop            func()
}

func newDevice(t *testing.T, name string, files tree) *device {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	must(t, err)
	d := &device{t: t, name: name, home: t.TempDir(), dir: filepath.Join(dir, "notes"), deleteAfter: 50 * time.Millisecond}
	must(t, os.Mkdir(d.dir, 0o777))
	d.write(files)
	d.start()
	return d
}

// startFolder returns devices that sync a folder with these files. Each has joined by a code of the one before it.
func startFolder(t *testing.T, files tree, devices ...string) []*device {
	t.Helper()
	all := []*device{newDevice(t, devices[0], files)}
	for i, name := range devices[1:] {
		all = append(all, newDevice(t, name, nil))
		all[i+1].join(all[i], share.SyncOptions{})
	}
	awaitFiles(t, files, all...)
	return all
}

func startPair(t *testing.T, files tree) (ann, bob *device) {
	t.Helper()
	all := startFolder(t, files, "ann", "bob")
	return all[0], all[1]
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// start runs the peer. It has a new port each time, and dials the others at the addresses that it has stored. It does not
// compress, because tests use rate limits to keep the download of a repeated text running.
func (d *device) start() {
	d.Peer, d.stop = librarytest.StartWith(d.t, node.Config{Dir: d.home, Alias: d.name, NoDHT: true}, share.Config{DeleteAfter: d.deleteAfter, NoCompression: true})
}

func (d *device) invite() names.Code {
	d.t.Helper()
	s, err := d.Lib.Sync(d.t.Context(), d.dir, share.SyncOptions{})
	must(d.t, err)
	code, err := names.ParseCode(s.Code)
	must(d.t, err)
	return code
}

func (d *device) join(inviter *device, o share.SyncOptions) share.Synced {
	d.t.Helper()
	o.Peers = []peer.AddrInfo{inviter.AddrInfo()}
	s, err := d.Lib.JoinSync(d.t.Context(), inviter.invite(), d.dir, o)
	must(d.t, err)
	return s
}

func (d *device) path(local string) string { return filepath.Join(d.dir, filepath.FromSlash(local)) }

func (d *device) write(files tree) {
	d.t.Helper()
	for local, text := range files {
		must(d.t, os.MkdirAll(filepath.Dir(d.path(local+"x")), 0o777))
		if !strings.HasSuffix(local, "/") {
			must(d.t, os.WriteFile(d.path(local), []byte(text), 0o666))
		}
	}
}

func (d *device) remove(paths ...string) {
	d.t.Helper()
	for _, local := range paths {
		mustWhenFree(d.t, func() error { return os.RemoveAll(d.path(local)) })
	}
}

func (d *device) rename(from, to string) {
	d.t.Helper()
	mustWhenFree(d.t, func() error { return osfile.Rename(d.path(from), d.path(to)) })
}

// mustWhenFree runs a rename or a removal. Windows refuses these while a device works in the directory, so there it tries
// again, as a user would.
func mustWhenFree(t *testing.T, change func() error) {
	t.Helper()
	if runtime.GOOS != "windows" {
		must(t, change())
		return
	}
	await(t, func() string {
		if err := change(); err != nil {
			return err.Error()
		}
		return ""
	})
}

// readFile is like os.ReadFile, but does not keep a device on Windows from renaming or removing the file.
func readFile(path string) ([]byte, error) {
	f, err := osfile.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(f)
}

// readTree returns the files below dir, without the old versions and symbolic links. It leaves out what vanishes meanwhile.
func readTree(dir string) tree {
	files := tree{}
	fs.WalkDir(os.DirFS(dir), ".", func(local string, e fs.DirEntry, err error) error {
		if err != nil || local == "." {
			return nil
		}
		if local == ".p2pshare-old" {
			return fs.SkipDir
		}
		delete(files, filepath.ToSlash(filepath.Dir(local))+"/")
		if e.IsDir() {
			files[local+"/"] = ""
		} else if data, err := readFile(filepath.Join(dir, local)); err == nil && e.Type().IsRegular() {
			files[local] = string(data)
		}
		return nil
	})
	return files
}

// listOld returns the old versions, each as "yours/PATH=TEXT" or "DATE/PATH=TEXT".
func (d *device) listOld() string {
	var all []string
	for local, text := range readTree(d.path(".p2pshare-old")) {
		if !strings.HasPrefix(local, ".") {
			all = append(all, local+"="+text)
		}
	}
	return strings.Join(all, " ")
}

func (d *device) status() share.Synced { return d.Lib.Syncing()[0] }

// await waits until check returns no complaint. It pauses longer after a slow check, to leave the processor to the devices.
func await(t *testing.T, check func() string) {
	t.Helper()
	for until := time.Now().Add(2 * time.Minute * patience.Factor); ; {
		start := time.Now()
		complaint := check()
		if complaint == "" {
			return
		}
		if time.Now().After(until) {
			t.Fatal(complaint)
		}
		time.Sleep(20*time.Millisecond + min(4*time.Since(start), time.Second))
	}
}

func (d *device) awaitStatus(what string, is func(share.Synced) bool) share.Synced {
	d.t.Helper()
	var s share.Synced
	await(d.t, func() string {
		s = d.status()
		if is(s) {
			return ""
		}
		return fmt.Sprintf("%s waits in vain for %s: %+v", d.name, what, s)
	})
	return s
}

func (d *device) awaitState(want share.FollowState) share.Synced {
	d.t.Helper()
	return d.awaitStatus("the state "+string(want), func(s share.Synced) bool { return s.State == want })
}

func (d *device) awaitText(local, want string) {
	d.t.Helper()
	await(d.t, func() string {
		if got, err := readFile(d.path(local)); err != nil || string(got) != want {
			return fmt.Sprintf("%s of %s has %.40q (%v), want %.40q: %+v", local, d.name, got, err, want, d.status())
		}
		return ""
	})
}

// awaitDownload waits until the device has begun to download.
func (d *device) awaitDownload() {
	d.t.Helper()
	await(d.t, func() string {
		if _, err := os.Stat(d.path(".p2pshare-old/.new")); err != nil {
			return "the download does not begin"
		}
		return ""
	})
}

// describeUnrest returns why the devices do not yet agree that nothing is left to do, or "".
func describeUnrest(all []*device) string {
	for _, d := range all {
		s := d.status()
		current := 0
		for _, other := range s.Devices {
			if other.Current {
				current++
			}
		}
		if s.State != share.FollowCurrent || current < len(all)-1 {
			return fmt.Sprintf("%s is not at rest: %+v", d.name, s)
		}
	}
	return ""
}

// awaitFiles waits until the devices have exactly these files, and are at rest. In a path, * stands for the mark of a conflict copy.
func awaitFiles(t *testing.T, want tree, all ...*device) {
	t.Helper()
	await(t, func() string {
		if unrest := describeUnrest(all); unrest != "" { // takes much less time than reading the files
			return unrest
		}
		for _, d := range all {
			if got := hideMarks(readTree(d.dir)); !maps.Equal(got, want) {
				return fmt.Sprintf("%s has other files (-want +got):\n%s%+v", d.name, cmp.Diff(want, got), d.status())
			}
		}
		return describeUnrest(all)
	})
}

// hideMarks replaces the date and digits in the names of conflict copies by *. A second copy with the same result gets another *.
func hideMarks(files tree) tree {
	plain := tree{}
	for local, text := range files {
		if before, rest, ok := strings.Cut(local, ", 2"); ok {
			_, after, _ := strings.Cut(rest, ")")
			for local = before + " *)" + after; plain[local] != ""; {
				local += "*"
			}
		}
		plain[local] = text
	}
	return plain
}

// with returns files with some more or other ones. An empty text removes a file.
func with(files, changes tree) tree {
	all := maps.Clone(files)
	for local, text := range changes {
		all[local] = text
		if text == "" && !strings.HasSuffix(local, "/") {
			delete(all, local)
		}
	}
	return all
}

// filler keeps the deletion of a few files from being more than half of the folder.
var filler = tree{"1": "one", "2": "two", "3": "three", "4": "four", "5": "five"}
