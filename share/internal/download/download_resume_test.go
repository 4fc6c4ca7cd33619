package download_test

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestGetGoesOnWhereItWasBrokenOff(t *testing.T) {
	t.Parallel()
	getter, _ := librarytest.Start(t, node.Config{})
	data := sharetest.Bytes(8<<20+7, "resume")
	g := peertest.StartGate(t, data, 4)
	ctx, cancel := context.WithCancel(t.Context())
	get := getter.StartGet(ctx, g.Film(), share.GetOptions{})
	peertest.AwaitGate(t, g, get)
	cancel()
	first := <-get
	if !errors.Is(first.Err, context.Canceled) {
		t.Fatalf("Get = %v, want it cancelled", first.Err)
	}
	info, err := os.Lstat(filepath.Join(getter.Folder, ".film.mp4.p2p-part"))
	if err != nil {
		t.Fatal(err)
	}
	if runtime.GOOS != "windows" && info.Mode() != 0o600 {
		t.Errorf("the partial file has mode %v, want 0600", info.Mode())
	}
	peertest.MustHoldOnlyTrueBytes(t, getter.Folder, data)
	if first.Got.BytesFetched == 0 || first.Got.BytesFetched >= int64(len(data)) {
		t.Errorf("the first Get fetched %d bytes of %d", first.Got.BytesFetched, len(data))
	}

	g.Pass()
	second := <-getter.StartGet(t.Context(), g.Film(), share.GetOptions{})
	if second.Err != nil {
		t.Fatal(second.Err)
	}
	if sum := first.Got.BytesFetched + second.Got.BytesFetched; sum != int64(len(data)) {
		t.Errorf("fetched %d + %d bytes, want %d in all", first.Got.BytesFetched, second.Got.BytesFetched, len(data))
	}
	sharetest.MustHold(t, filepath.Join(getter.Folder, "film.mp4"), data)
	if left := peertest.Partials(t, getter.Folder); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}

func TestGetFetchesOnlyWhatAPartialFileLacks(t *testing.T) {
	t.Parallel()
	const groups = 12
	data := sharetest.Bytes((groups-1)*content.GroupSize+5, "partial")
	damage := func(groups ...int) []byte {
		b := bytes.Clone(data)
		for _, i := range groups {
			b[i*content.GroupSize] ^= 1
		}
		return b
	}
	getter, _ := librarytest.Start(t, node.Config{})
	g := peertest.StartGate(t, data, peertest.OpenGate)
	for name, test := range map[string]struct {
		part []byte
		want int
	}{
		"whole":                {data, 0},
		"two damaged groups":   {damage(3, 7), 2 * content.GroupSize},
		"first damaged":        {damage(0), content.GroupSize},
		"last damaged":         {damage(groups - 1), 5},
		"half":                 {data[:len(data)/2], len(data) - len(data)/2/content.GroupSize*content.GroupSize},
		"longer than it":       {append(bytes.Clone(data), "and more"...), 0},
		"of a longer version":  {append(bytes.Clone(data), sharetest.Bytes(80*content.GroupSize, "cut off")...), 0},
		"of another content":   {sharetest.Bytes(len(data), "another"), len(data)},
		"zeros":                {make([]byte, len(data)), len(data)},
		"one byte":             {data[:1], len(data)},
		"groups that moved up": {data[1:], len(data)},
	} {
		t.Run(name, func(t *testing.T) {
			getter.Folder = t.TempDir()
			getter.Write(t, ".film.mp4.p2p-part", test.part)
			got := <-getter.StartGet(t.Context(), g.Film(), share.GetOptions{})
			if got.Err != nil || got.Got.BytesFetched != int64(test.want) {
				t.Errorf("Get fetched %d bytes, %v, want %d", got.Got.BytesFetched, got.Err, test.want)
			}
			sharetest.MustHold(t, filepath.Join(getter.Folder, "film.mp4"), data)
			if left := peertest.Partials(t, getter.Folder); len(left) > 0 {
				t.Errorf("left behind: %v", left)
			}
		})
	}
}

// partialPlants are files that someone else may have put in the place of a partial file.
var partialPlants = map[string]func(dir, part string) error{
	"link to a file beside it": func(_, part string) error { return os.Symlink("victim", part) },
	"link to a file outside":   func(dir, part string) error { return os.Symlink(filepath.Join(dir, "../outside"), part) },
	"link to nothing":          func(_, part string) error { return os.Symlink("new", part) },
	"directory":                func(_, part string) error { return os.Mkdir(part, 0o755) },
	"FIFO":                     func(_, part string) error { return sharetest.MakeFIFO(part) },
}

func TestGetRefusesAPlantedPartialFile(t *testing.T) {
	t.Parallel()
	getter, _ := librarytest.Start(t, node.Config{})
	g := peertest.StartGate(t, sharetest.Bytes(1<<20, "plant"), peertest.OpenGate)
	for name, plant := range partialPlants {
		t.Run(name, func(t *testing.T) {
			getter.Folder = filepath.Join(t.TempDir(), "target")
			getter.Write(t, "victim", []byte("precious"))
			getter.Write(t, "../outside", []byte("precious"))
			part := filepath.Join(getter.Folder, ".film.mp4.p2p-part")
			if err := plant(getter.Folder, part); errors.Is(err, errors.ErrUnsupported) {
				t.Skip(err)
			} else if err != nil {
				t.Fatal(err)
			}
			before, err := os.Lstat(part)
			if err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			for _, force := range []bool{false, true} {
				if got := <-getter.StartGet(ctx, g.Film(), share.GetOptions{Force: force}); !errors.Is(got.Err, report.ErrRefused) {
					t.Errorf("Get = %v, want ErrRefused", got.Err)
				}
			}
			sharetest.MustHold(t, filepath.Join(getter.Folder, "victim"), []byte("precious"))
			sharetest.MustHold(t, filepath.Join(getter.Folder, "../outside"), []byte("precious"))
			after, err := os.Lstat(part)
			if err != nil || after.Mode() != before.Mode() {
				t.Errorf("what was planted is now %v, %v", after, err)
			}
			for _, made := range []string{"new", "film.mp4"} {
				if _, err := os.Lstat(filepath.Join(getter.Folder, made)); !errors.Is(err, fs.ErrNotExist) {
					t.Errorf("%s was made", made)
				}
			}
		})
	}
}

// Renaming without replacing takes two steps. A crash between them leaves the target and the partial file as
// two names of one file.
func TestGetDoesNotWriteIntoTheTargetThroughItsPartialFile(t *testing.T) {
	t.Parallel()
	getter, _ := librarytest.Start(t, node.Config{})
	data, old := sharetest.Bytes(1<<20, "new"), sharetest.Bytes(1<<20, "old")
	g := peertest.StartGate(t, data, peertest.OpenGate)
	target := getter.Write(t, "film.mp4", old)
	backup := filepath.Join(getter.Folder, "backup")
	if err := errors.Join(os.Link(target, backup), os.Link(target, filepath.Join(getter.Folder, ".film.mp4.p2p-part"))); err != nil {
		t.Skipf("no links here: %v", err)
	}
	if got := <-getter.StartGet(t.Context(), g.Film(), share.GetOptions{Force: true}); got.Err != nil {
		t.Fatal(got.Err)
	}
	sharetest.MustHold(t, target, data)
	sharetest.MustHold(t, backup, old)
	if left := peertest.Partials(t, getter.Folder); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}
