package e2e

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// awaitProgress waits until a running download has fetched this many bytes.
func awaitProgress(t *testing.T, get *lab.Process, bytes int64) {
	t.Helper()
	get.Await(t, "bytes", func(e lab.Event) bool {
		if e.Text("event") == "error" {
			t.Fatalf("the get ended too early: %v", e)
		}
		return e.Text("phase") == "fetching" && e.Number("done") >= bytes
	})
}

// TestDiskFillsInTheMiddleOfAGet fills the disk during a download. The download must exit with 10 and keep
// its partial file. When there is space again, the same command must fetch only the rest. If there is not
// enough space at the start, the download must be refused before it fetches anything.
func TestDiskFillsInTheMiddleOfAGet(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes some seconds")
	const size = 24 << 20
	disk := lab.SmallDisk(t, "tmpfs", 40)
	sharer := lab.NewPeer(t, lab.Loopback...)
	getter := lab.NewPeer(t, lab.Loopback...)
	film := filepath.Join(sharer.Dir, "film.mkv")
	huge := filepath.Join(sharer.Dir, "huge.mkv")
	lab.WriteRandom(t, film, size, "film")
	lab.WriteRandom(t, huge, 48<<20, "huge")
	serving := sharer.Serve(t, "daemon", "--max-up", "1M")
	link := sharer.Must(t, "add", film).Text("link")
	hugeLink := sharer.Must(t, "add", huge).Text("link")
	target := filepath.Join(disk, "film.mkv")
	args := []string{"get", link, "-o", target, "--peer", serving.Addr(t)}

	get := getter.Start(t, args...)
	awaitProgress(t, get, 6<<20)
	empty := lab.FillDisk(t, disk)
	failed := get.Await(t, "an error", func(e lab.Event) bool { return e.Text("event") == "error" })
	if code := failed.Number("code"); code != 10 || failed.Text("reason") != "no_space" || failed.Text("hint") == "" {
		t.Errorf("a disk that fills is told as %v, want code 10 and a hint", failed)
	}
	for range get.Events { // until the process ends
	}
	partial := filepath.Join(disk, ".film.mkv.p2p-part")
	if lab.Exists(target) || !lab.Exists(partial) {
		t.Error("after a full disk the target is there, or the partial file is not")
	}
	if r := getter.Run(t, args...); r.Code != 10 {
		t.Errorf("get to a disk that is full still: exit %d, want 10: %s", r.Code, r.Stderr)
	}
	empty()
	sharer.LimitUploads(t, "0")
	done := getter.Must(t, args...)
	if fetched := done.Number("bytes_fetched"); fetched > size-(5<<20) {
		t.Errorf("%d bytes were fetched to go on, though 6 MiB were there", fetched)
	}
	lab.CheckSameFile(t, film, target)

	r := getter.Run(t, "get", hugeLink, "-o", filepath.Join(disk, "huge.mkv"), "--peer", serving.Addr(t))
	if last := r.Events[len(r.Events)-1]; r.Code != 10 || last.Number("bytes_fetched") != 0 || lab.Exists(filepath.Join(disk, ".huge.mkv.p2p-part")) {
		t.Errorf("a file that is too large: exit %d, %v, want 10 and nothing kept", r.Code, last)
	}
}

// TestSourceEditedInTheMiddleOfAGet changes a shared file while another peer downloads it. The changed bytes
// must not reach the target, and the error must name the reason and the peer. When the original content is
// shared again, the download must resume.
func TestSourceEditedInTheMiddleOfAGet(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes some seconds")
	const size = 24 << 20
	sharer := lab.NewPeer(t, lab.Loopback...)
	getter := lab.NewPeer(t, lab.Loopback...)
	film := filepath.Join(sharer.Dir, "film.mkv")
	lab.WriteRandom(t, film, size, "film")
	serving := sharer.Serve(t, "daemon", "--max-up", "1M")
	link := sharer.Must(t, "add", film).Text("link")
	args := []string{"get", link, "--peer", serving.Addr(t)}

	get := getter.Start(t, args...)
	awaitProgress(t, get, 4<<20)
	f, err := os.OpenFile(film, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	for i := range int64(size >> 20) { // one byte in each MiB
		if _, err := f.WriteAt([]byte{'!'}, i<<20); err != nil {
			t.Fatal(err)
		}
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	sharer.LimitUploads(t, "0")
	failed := get.Await(t, "an error", func(e lab.Event) bool { return e.Text("event") == "error" })
	if message := failed.Text("message"); failed.Number("code") != 6 || !strings.Contains(message, "modified") ||
		!strings.Contains(message, serving.ID()) || !strings.Contains(message, "film.mkv") {
		t.Errorf("an edited source is told as %v, want code 6, and the file and the peer named", failed)
	}
	for range get.Events {
	}
	target := filepath.Join(getter.Dir, "film.mkv")
	if lab.Exists(target) {
		t.Error("the target is there, of a file that can't be had")
	}
	if found, err := fs.Glob(os.DirFS(getter.Dir), ".*p2p-part"); err != nil || len(found) != 1 {
		t.Errorf("the partial files are %v, %v, want one", found, err)
	}

	lab.WriteRandom(t, film, size, "film") // restore the original content
	past := time.Now().Add(-time.Hour)
	if err := os.Chtimes(film, past, past); err != nil {
		t.Fatal(err)
	}
	done := getter.Must(t, args...)
	if fetched := done.Number("bytes_fetched"); fetched > size-(3<<20) {
		t.Errorf("%d bytes were fetched to go on, though 4 MiB were there", fetched)
	}
	lab.CheckSameFile(t, filepath.Join(sharer.Dir, "film.mkv"), target)
}

// pauseMidway waits until a download has part of a file, and then pauses the provider until goOn is called.
// The test fails if the download is already complete, so it must be slow enough.
func pauseMidway(t *testing.T, get, provider *lab.Process, size int64) (goOn func()) {
	t.Helper()
	at := get.Await(t, "some of the file", func(e lab.Event) bool {
		return (e.Text("phase") == "fetching" && e.Number("done") > 8*lab.MiB) || e.Text("event") == "done"
	})
	if at.Text("event") == "done" || at.Number("done") > size-size/4 {
		t.Fatal("the transfer was over before it could be disturbed")
	}
	if err := provider.Cmd.Process.Signal(lab.SigHalt); err != nil {
		t.Fatal(err)
	}
	return func() {
		if err := provider.Cmd.Process.Signal(lab.SigGoOn); err != nil {
			t.Fatal(err)
		}
	}
}

// awaitOutcome waits until a download ends, and returns its exit code and stderr.
func awaitOutcome(p *lab.Process) (code int, stderr string) {
	for range p.Events { // until stdout closes
	}
	p.Cmd.Wait()
	return p.Cmd.ProcessState.ExitCode(), p.Stderr.String()
}

// A download must detect that the disk is too small before it fetches data.
func TestDiskTooSmall(t *testing.T) {
	t.Parallel()
	disk := lab.SmallDisk(t, "tmpfs", 16)
	ann := lab.NewPeer(t, lab.Loopback...)
	lab.WriteRandom(t, filepath.Join(ann.Dir, "film.mkv"), 64*lab.MiB, "film")
	ann.Serve(t, "daemon")
	what := ann.Must(t, "add", "film.mkv").Text("link")
	bob := lab.NewPeer(t, lab.Loopback...)
	bob.Dir = disk
	r := bob.Run(t, "get", what)
	if r.Code != 10 || !strings.Contains(r.Stderr, "hint: ") {
		t.Errorf("get of 64 MiB on a disk of 16 MiB: exit %d, want 10 and a hint: %s", r.Code, r.Stderr)
	}
	for _, e := range r.Events {
		if e.Text("phase") == "fetching" && e.Number("done") > lab.MiB {
			t.Errorf("it fetched %d bytes first", e.Number("done"))
			break
		}
	}
}

// TestSourceEditedBesideAnother changes the file of one of two providers during a download. The other
// provider must send the missing parts.
func TestSourceEditedBesideAnother(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes some seconds")
	const size = 64 * lab.MiB
	x := &trial{TB: t}
	path := filepath.Join(t.TempDir(), "film.mkv")
	lab.WriteRandom(t, path, size, "film")
	edited := filepath.Join(t.TempDir(), "film.mkv")
	x.tool("cp", path, edited)
	first := x.share(edited, "--max-up", "4M")
	other := x.share(path, "--max-up", "4M")
	bob := lab.NewPeer(t, lab.Loopback...)
	get := bob.Start(t, "get", link(first, other), "-o", "got")
	goOn := pauseMidway(t, get, first.process, size)
	f, err := os.OpenFile(edited, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteAt(make([]byte, size), 0); err != nil {
		t.Fatal(err)
	}
	goOn()
	first.LimitUploads(t, "0")
	other.LimitUploads(t, "0")
	if code, stderr := awaitOutcome(get); code != 0 {
		t.Fatalf("exit %d though another provider has it: %s", code, stderr)
	}
	lab.CheckSame(t, path, filepath.Join(bob.Dir, "got"))
}
