package download_test

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// Ann never moves or removes the fixed files, which each shape of a folder includes. They outnumber the others, so all versions
// have mostly the same paths, and no update may be refused.
const (
	fixedDir      = "sub"
	mainFile      = "sub/a.txt"
	otherFilesMax = 4
)

var (
	fixedFiles = []string{mainFile, "sub/b.txt", "sub/c.txt", "sub/d.txt", "sub/e.txt", "sub/f.txt"}
	otherNames = []string{"x.txt", "y.txt", "z.bin"}
	fileModes  = []fs.FileMode{0o644, 0o644, 0o644, 0o600, 0o640, 0o664, 0o444, 0o755, 0o755, 0o750, 0o700}
	dirModes   = []fs.FileMode{0o755, 0o755, 0o775, 0o750, 0o700}
)

// publisherState is Ann's part of a history. Paths are relative to her folder.
type publisherState struct {
	files     fileTree   // her folder, with the changes that writeFolder has yet to make
	written   fileTree   // her folder on the disk
	published []fileTree // oldest first
	lastFile  string     // the file that she has changed last
	clock     int64      // counts the times and contents that she has made
}

func (h *history) annPath(p string) string { return h.ann.path(path.Join(h.name, p)) }

func (h *history) createFolder() {
	h.files = fileTree{".": h.makeDir(), fixedDir: h.makeDir(), "docs": h.makeDir()}
	for _, p := range slices.Concat(fixedFiles, []string{"docs/x.txt", "sub/z.bin"}) {
		h.files[p] = h.makeFile()
	}
	h.lastFile = mainFile

	h.publishFolder()
}

// changeAndPublish makes up to three random changes.
func (h *history) changeAndPublish() {
	changes := []func() string{
		h.editFile, h.editFile, h.rewriteFile, h.addFile, h.addFile, h.renameEntry, h.removeEntry, h.changeKind,
		h.chmodFile, h.chmodFile, h.chmodDir, h.touchFile, h.rewriteAllFiles, h.returnToOldVersion,
	}
	for range 1 + h.random.IntN(3) {
		h.tryChange(pick(h, changes))
	}

	h.publishFolder()
}

// tryChange calls change, which returns its description, or "" if it is impossible now.
func (h *history) tryChange(change func() string) {
	before := maps.Clone(h.files)
	description := change()

	hasTooMany := len(h.files.listFiles()) > len(fixedFiles)+otherFilesMax
	if description == "" || hasTooMany {
		h.files = before
		return
	}
	h.logStep("Ann %s", description)
}

func (h *history) publishFolder() {
	h.writeFolder()
	h.ann.Add(h.t, h.annPath(h.shape.shared), share.AddOptions{Name: h.name})
	h.published = append(h.published, maps.Clone(h.files))
	h.logStep("Ann adds version %d", len(h.published))
}

// writeFolder touches only the entries that have changed.
func (h *history) writeFolder() {
	for _, p := range h.written.listPaths() {
		if now, exists := h.files[p]; !exists || now.isDir != h.written[p].isDir {
			h.must(os.RemoveAll(h.annPath(p)))
		}
	}

	for _, p := range h.files.listPaths() {
		was, now := h.written[p], h.files[p]
		onlyAttrsDiffer := was.mode != 0 && was.isDir == now.isDir && was.data == now.data
		switch {
		case was == now:
		case onlyAttrsDiffer:
			h.must(now.writeAttrs(h.annPath(p)))
		default:
			h.must(now.write(h.annPath(p)))
		}
	}
	h.written = maps.Clone(h.files)
}

// nextTime returns a time that no file has had, so that no change depends on a tick of the real clock.
func (h *history) nextTime() int64 {
	h.clock++
	return time.Unix(1e9+60*h.clock, 0).UnixNano()
}

// makeData returns bytes that no other history has, because the peers would otherwise find them on their own disks.
func (h *history) makeData(size int) string {
	h.clock++
	return string(sharetest.Bytes(size, fmt.Sprint(h.name, " ", h.clock)))
}

func (h *history) chooseSize() int {
	switch h.random.IntN(25) {
	case 0:
		return 0
	case 1:
		return content.GroupSize + 1 + h.random.IntN(content.GroupSize/2)
	}
	return 8 + h.random.IntN(40)
}

func (h *history) makeFile() treeEntry {
	return treeEntry{data: h.makeData(h.chooseSize()), mode: pick(h, fileModes), mtime: h.nextTime()}
}

func (h *history) makeDir() treeEntry { return treeEntry{isDir: true, mode: pick(h, dirModes)} }

// chooseFile prefers the file that has just changed, because many faults need two changes of one file.
func (h *history) chooseFile() string {
	files := h.files.listFiles()
	switch {
	case h.shape.isFile && !h.oneIn(4):
		h.lastFile = mainFile
	case !slices.Contains(files, h.lastFile) || h.oneIn(2):
		h.lastFile = pick(h, files)
	}
	return h.lastFile
}

// chooseMovable returns a file or folder that Ann may move or remove, or "".
func (h *history) chooseMovable() string {
	movable := slices.DeleteFunc(h.files.listPaths(), func(p string) bool {
		return p == "." || p == fixedDir || slices.Contains(fixedFiles, p)
	})
	switch {
	case len(movable) == 0:
		return ""
	case slices.Contains(movable, h.lastFile) && h.oneIn(2):
		return h.lastFile
	}
	return pick(h, movable)
}

// chooseNewPath may return a path that is in use, but never a fixed one.
func (h *history) chooseNewPath() string {
	dir := fixedDir
	if h.oneIn(2) {
		dir = pick(h, h.files.listDirs())
	}
	return path.Join(dir, pick(h, otherNames))
}

func (h *history) setData(p, data string) {
	h.files[p] = treeEntry{data: data, mode: h.files[p].mode, mtime: h.nextTime()}
}

func (h *history) editFile() string {
	const editSize = 8
	p := h.chooseFile()
	data := h.files[p].data
	if len(data) < editSize {
		return ""
	}

	at := h.random.IntN(len(data) - editSize + 1)
	h.setData(p, data[:at]+h.makeData(editSize)+data[at+editSize:])
	return fmt.Sprintf("edits %s, and keeps its size", p)
}

func (h *history) rewriteFile() string { return h.rewriteWithSize(h.chooseFile(), h.chooseSize()) }

func (h *history) rewriteWithSize(p string, size int) string {
	h.setData(p, h.makeData(size))
	return fmt.Sprintf("rewrites %s with %d bytes", p, size)
}

func (h *history) rewriteAllFiles() string {
	for _, p := range h.files.listFiles() {
		h.setData(p, h.makeData(8+h.random.IntN(40)))
	}
	return "rewrites all files"
}

func (h *history) addFile() string {
	p := h.chooseNewPath()
	h.files.cut(p)
	h.files[p] = h.makeFile()
	h.lastFile = p
	return fmt.Sprintf("creates %s: %s", p, h.files[p])
}

func (h *history) renameEntry() string {
	from := h.chooseMovable()
	if from == "" {
		return ""
	}

	moved := h.files.cut(from)
	to := h.chooseNewPath()
	h.files.cut(to)
	for rest, e := range moved {
		h.files[to+rest] = e
	}
	return fmt.Sprintf("renames %s to %s", from, to)
}

func (h *history) removeEntry() string {
	p := h.chooseMovable()
	if p == "" {
		return ""
	}

	h.files.cut(p)
	return "removes " + p
}

func (h *history) changeKind() string {
	p := h.chooseMovable()
	if p == "" {
		return ""
	}

	wasDir := h.files[p].isDir
	h.files.cut(p)
	if wasDir {
		h.files[p] = h.makeFile()
		return fmt.Sprintf("replaces the folder %s with a file: %s", p, h.files[p])
	}

	h.files[p] = h.makeDir()
	if h.oneIn(4) {
		return fmt.Sprintf("replaces the file %s with an empty folder", p)
	}
	inside := path.Join(p, pick(h, otherNames))
	h.files[inside] = h.makeFile()
	return fmt.Sprintf("replaces the file %s with a folder that has %s", p, inside)
}

func (h *history) chmodFile() string { return h.chmodEntry(h.chooseFile(), pick(h, fileModes)) }

func (h *history) chmodDir() string {
	return h.chmodEntry(pick(h, h.files.listDirs()), pick(h, dirModes))
}

func (h *history) chmodEntry(p string, mode fs.FileMode) string {
	e := h.files[p]
	was := e.mode
	e.mode = mode
	h.files[p] = e
	return fmt.Sprintf("changes the mode of %s from %o to %o", p, was, mode)
}

func (h *history) touchFile() string {
	p := h.chooseFile()
	h.setData(p, h.files[p].data)
	return "touches " + p
}

func (h *history) returnToOldVersion() string {
	i := h.random.IntN(len(h.published))
	before := h.files
	h.files = maps.Clone(h.published[i])
	if h.oneIn(2) {
		return fmt.Sprintf("returns to version %d, with its times", i+1)
	}

	for _, p := range h.files.listFiles() {
		if h.files[p] != before[p] {
			h.setData(p, h.files[p].data)
		}
	}
	return fmt.Sprintf("returns to version %d, with new times for the files that differ", i+1)
}
