package download_test

import (
	"context"
	"errors"
	"os"
	"path"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
)

// bobDisk is the directory into which Bob downloads.
const bobDisk = "disk"

// receiverState is Bob's part of a history. Paths are relative to bobDisk.
type receiverState struct {
	backup   fileTree // nil: he has made none
	adjusted map[string]adjustment
}

// adjustment is a mode or a time that Bob has set.
type adjustment struct {
	result  treeEntry
	version int // index of the version that he had then
}

func (h *history) bobPath(local string) string { return h.bob.path(path.Join(bobDisk, local)) }

func (h *history) readBobDisk() fileTree {
	h.must(os.MkdirAll(h.bobPath("."), 0o700))
	files, err := readFileTree(h.bobPath("."))
	h.must(err)
	return files
}

func (h *history) bobOptions() share.GetOptions { return h.chooseOptions(h.bob, bobDisk) }

// runGet runs Bob's download. It ends the history after an error that is not one of the expected ones.
func (h *history) runGet(ctx context.Context, o share.GetOptions, expected ...error) share.Got {
	h.must(os.MkdirAll(h.bobPath("."), 0o700))
	got, err := h.bob.Lib.Get(ctx, names.What{Name: names.Name(h.name)}, o)
	h.logStep("    error: %v; edited: %q; set aside: %q", err, got.Edited.Names, got.SetAside.Names)

	isExpected := slices.ContainsFunc(expected, func(e error) bool { return errors.Is(err, e) })
	switch {
	case errors.Is(err, share.ErrExists):
		h.t.Fatalf("refused: %v", err)
	case err != nil && !isExpected:
		h.t.Fatalf("failed: %v; problems: %+v", err, got.Problems)
	case err == nil && got.Path != h.bobPath(h.copyName()):
		h.t.Fatalf("wrong place: saved as %s, want %s", got.Path, h.bobPath(h.copyName()))
	}
	return got
}

// runGetOverUntouched is like runGet, for a copy without edits.
func (h *history) runGetOverUntouched(ctx context.Context, o share.GetOptions, expected ...error) {
	got := h.runGet(ctx, o, expected...)
	if got.Edited.Count > 0 {
		h.t.Fatalf("false edit: Edited = %q, want none", got.Edited.Names)
	}
	if h.shape.isFile && got.SetAside.Count > 0 {
		h.t.Fatalf("set aside: SetAside = %q, want none", got.SetAside.Names)
	}
}

func (h *history) updateAndCompare() {
	if h.oneIn(20) { // a download may trust old files more than new ones
		h.bob.awaitNextTick()
	}

	h.logStep("Bob runs get")
	h.runGetOverUntouched(h.t.Context(), h.bobOptions())
	h.compareWithFirstDownload()
}

func (h *history) updateSomeFiles() {
	if h.shape.isFile {
		return
	}

	o := h.bobOptions()
	o.Include = []string{"a.txt", "b.txt", "c.txt", "d.txt", "e.txt", "f.txt"}[h.random.IntN(3):]
	h.logStep("Bob runs get only for %q", o.Include)
	h.runGetOverUntouched(h.t.Context(), o)
}

// getUntil cancels a download as soon as isDue returns true. The download may also end before that.
func (h *history) getUntil(isDue func(share.Progress) bool) {
	ctx, cancel := context.WithCancel(h.t.Context())
	defer cancel()

	o := h.bobOptions()
	o.Progress = func(p share.Progress) {
		if isDue(p) {
			cancel()
		}
	}
	h.runGetOverUntouched(ctx, o, context.Canceled)
}

func (h *history) cancelAtReport() {
	left := 1 + h.random.IntN(6)
	h.logStep("Bob runs get, and cancels it at progress report %d", left)
	h.getUntil(func(share.Progress) bool {
		left--
		return left == 0
	})
}

// cancelAfterDelay also reaches the moments between two progress reports.
func (h *history) cancelAfterDelay() {
	delay := 250 * time.Microsecond << h.random.IntN(8)
	ctx, cancel := context.WithCancel(h.t.Context())
	defer cancel()
	defer time.AfterFunc(delay, cancel).Stop()

	h.logStep("Bob runs get, and cancels it after %v", delay)
	h.runGetOverUntouched(ctx, h.bobOptions(), context.Canceled)
}

// cancelWhileHeld cancels a download in the middle of a large file. Small files have usually arrived by then.
func (h *history) cancelWhileHeld() {
	h.tryChange(h.addFile)
	h.tryChange(func() string { return h.rewriteWithSize(h.chooseFile(), 2*content.GroupSize) })
	h.publishFolder()

	release := h.ann.HoldUploads(content.GroupSize)
	defer release()

	const heldAfter = 200 * time.Millisecond
	began := time.Now()
	h.logStep("Bob runs get, and cancels it while Ann's uploads are held")
	h.getUntil(func(share.Progress) bool { return time.Since(began) > heldAfter })
}

// getDuringRewrite lets Bob ask for a file that Ann has rewritten after her add.
func (h *history) getDuringRewrite() {
	p := h.chooseFile()
	rewrite := func() string { return h.rewriteWithSize(p, h.chooseSize()) }
	h.tryChange(rewrite)
	h.publishFolder()
	h.tryChange(rewrite)
	h.writeFolder()

	h.logStep("Bob runs get before Ann's next add")
	expected := []error{share.ErrPartial}
	if h.shape.isFile { // Ann either refuses the file, or no longer confirms its name
		expected = []error{share.ErrCorrupt, share.ErrModified, share.ErrNotFound, share.ErrUnreachable}
	}
	h.runGetOverUntouched(h.t.Context(), h.bobOptions(), expected...)
	h.publishFolder()
}

// backUpOrRestore makes a backup the first time. Later it restores that backup, with its times and modes but with new inodes.
func (h *history) backUpOrRestore() {
	if h.backup == nil {
		h.backup = h.readBobDisk()
		h.logStep("Bob makes a backup")
		return
	}

	h.must(os.RemoveAll(h.bobPath(".")))
	for _, local := range h.backup.listPaths() {
		h.must(h.backup[local].write(h.bobPath(local)))
	}
	h.logStep("Bob restores his backup")
}

// swapDisks puts Bob's other disk at the same path. It is empty the first time.
func (h *history) swapDisks() {
	mounted, spare, inHand := h.bobPath("."), h.bob.path("spare"), h.bob.path("in hand")
	h.must(os.MkdirAll(mounted, 0o700))
	h.must(os.MkdirAll(spare, 0o700))

	h.must(os.Rename(mounted, inHand))
	h.must(os.Rename(spare, mounted))
	h.must(os.Rename(inHand, spare))
	h.logStep("Bob swaps his two disks")
}

// editAndUndo edits a file, and restores its bytes and its time. A folder is often updated in between.
func (h *history) editAndUndo() {
	files := h.readBobDisk()
	choices := slices.DeleteFunc(files.listFiles(), func(local string) bool { return !h.isInCopy(local) })
	if len(choices) == 0 {
		return
	}

	local := pick(h, choices)
	edited := files[local]
	edited.data += "Bob's edit"
	edited.mtime = time.Now().UnixNano()
	h.must(edited.write(h.bobPath(local)))
	h.logStep("Bob edits %s", local)

	if !h.shape.isFile && !h.oneIn(4) { // Force would replace a single file
		h.lastFile = h.findOriginal(local)
		h.changeAndPublish()
		h.logStep("Bob runs get")
		h.runGet(h.t.Context(), h.bobOptions(), share.ErrPartial) // the edit may be in the way of a new folder or file
	}

	now := h.readBobDisk()[local]
	if now.data != edited.data {
		h.t.Fatalf("lost edit: %s is %s, want %s", local, now, edited)
	}
	undone := files[local]
	undone.mode = now.mode
	h.must(undone.write(h.bobPath(local)))
	h.logStep("Bob undoes his edit")
}

// adjustCopy gives the group the right to write some entries of a current copy, and touches some files.
func (h *history) adjustCopy() {
	if h.adjusted == nil {
		h.adjusted = map[string]adjustment{}
	}

	files := h.readBobDisk()
	for _, local := range files.listPaths() {
		isChosen := h.shape.isFile || h.oneIn(4)
		if !h.isInCopy(local) || !isChosen {
			continue
		}

		e := files[local]
		if e.isDir || h.oneIn(2) {
			e.mode |= 0o020
			h.logStep("Bob runs chmod g+w %s", local)
		} else {
			e.mtime = h.nextTime()
			h.logStep("Bob touches %s", local)
		}
		h.must(e.writeAttrs(h.bobPath(local)))
		h.adjusted[local] = adjustment{result: e, version: len(h.published) - 1}
	}
}
