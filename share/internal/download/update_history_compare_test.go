package download_test

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"
)

const (
	hasModes     = runtime.GOOS != "windows"
	othersRights = fs.FileMode(0o077) // of the group and of all other users
)

// compareWithFirstDownload ends the history unless Bob's copy equals a first download. These differences are allowed:
//   - Files and folders that Ann has removed stay, and so does .p2pshare-old.
//   - The group and others may lack a right that Ann has denied them in some version.
//   - Folders may have any time.
//   - Bob's own modes and times stay until Ann changes that entry. Afterwards they are not compared.
func (h *history) compareWithFirstDownload() {
	first := h.downloadFirstTime()
	updated := h.readBobDisk()

	for _, local := range first.listPaths() {
		got, exists := updated[local]
		switch {
		case local == ".":
		case !exists:
			h.t.Errorf("missing: %s, want %s", local, first[local])
		default:
			h.compareEntry(local, got, first[local])
		}
	}

	for _, local := range updated.listPaths() {
		_, isWanted := first[local]
		switch {
		case isWanted || isSetAside(local):
		case isPartial(local):
			h.t.Errorf("partial file: %s remains", local)
		case !h.mayRemain(h.findOriginal(local), updated[local]):
			h.t.Errorf("stray: %s is %s, and a first download lacks it", local, updated[local])
		}
	}

	if h.t.Failed() {
		h.t.FailNow()
	}
}

// downloadFirstTime returns the result of Carl's download into a new place.
func (h *history) downloadFirstTime() fileTree {
	dir := fmt.Sprint("first-", len(h.steps))
	h.must(os.Mkdir(h.carl.path(dir), 0o700))
	defer h.carl.remove(dir)

	o := h.chooseOptions(h.carl, dir)
	o.NoServe = true // Bob must not get anything from Carl
	o.Force = false
	h.carl.mustGet(h.ann, h.name, o)
	files, err := readFileTree(h.carl.path(dir))
	h.must(err)

	// The comparison would prove nothing if both downloads were empty or old.
	hasMainFile := false
	for _, local := range files.listFiles() {
		original := h.findOriginal(local)
		hasMainFile = hasMainFile || original == mainFile
		if files[local].data != h.files[original].data {
			h.t.Fatalf("first download: %s is %s, want %s", local, files[local], h.files[original])
		}
	}
	if !hasMainFile {
		h.t.Fatalf("first download: %q lacks %s", files.listPaths(), mainFile)
	}
	return files
}

func (h *history) compareEntry(local string, got, want treeEntry) {
	if got.isDir != want.isDir || got.data != want.data {
		h.t.Errorf("content: %s is %s, want %s", local, got, want)
		return
	}

	original := h.findOriginal(local)
	if own, isAdjusted := h.adjusted[local]; isAdjusted {
		isKept := got.mtime == own.result.mtime && (got.mode == own.result.mode || !hasModes)
		if !isKept && !h.hasChangedSince(own.version, original) {
			h.t.Errorf("own mode or time: %s is %s, want %s", local, got, own.result)
		}
		return
	}

	if got.mtime != want.mtime {
		h.t.Errorf("time: %s is %s, want %s", local, got, want)
	}

	more := got.mode &^ want.mode
	fewer := want.mode &^ got.mode
	switch {
	case !hasModes:
	case (more|fewer)&0o100 != 0:
		h.t.Errorf("executable bit: %s is %s, want %s", local, got, want)
	case more&othersRights != 0:
		h.t.Errorf("more rights: %s is %s, want %s", local, got, want)
	case (more|fewer)&^othersRights != 0:
		h.t.Errorf("owner's rights: %s is %s, want %s", local, got, want)
	case fewer&^h.findDeniedRights(original, want.isDir) != 0:
		h.t.Errorf("fewer rights: %s is %s, want %s", local, got, want)
	}
}

// findDeniedRights returns the rights that the group or others have lacked in any version of Ann's file or folder.
func (h *history) findDeniedRights(original string, isDir bool) (denied fs.FileMode) {
	for _, version := range h.published {
		e, exists := version[original]
		if !exists || e.isDir != isDir {
			continue
		}

		denied |= othersRights &^ e.mode
		isPrivateAlone := h.shape.shared == mainFile && e.mode&0o004 == 0
		isInClosedDir := h.shape.part == mainFile && version["."].mode&version[fixedDir].mode&0o001 == 0
		if isPrivateAlone || isInClosedDir { // without its folder, such a file may arrive for its owner only
			denied = othersRights
		}
	}
	return denied
}

func (h *history) hasChangedSince(version int, original string) bool {
	paths := []string{original}
	if h.shape.part == mainFile { // the rights of its folders limit those of the file
		paths = append(paths, ".", fixedDir)
	}

	was := h.published[version]
	return slices.ContainsFunc(h.published[version:], func(later fileTree) bool {
		return slices.ContainsFunc(paths, func(p string) bool { return later[p] != was[p] })
	})
}

// mayRemain reports whether e is an entry that Ann has removed. A folder also remains if no file in it matches a pattern any more.
func (h *history) mayRemain(original string, e treeEntry) bool {
	if now, exists := h.files[original]; exists && !now.isDir && !e.isDir {
		return false
	}

	return slices.ContainsFunc(h.published, func(version fileTree) bool {
		was, existed := version[original]
		return existed && was.isDir == e.isDir && was.data == e.data
	})
}

// isInCopy reports whether a path on Bob's disk is one of the downloaded files or folders.
func (h *history) isInCopy(local string) bool {
	return h.findOriginal(local) != "" && !isSetAside(local) && !isPartial(local)
}

func isSetAside(local string) bool { return strings.Contains(local, ".p2pshare-old") }

func isPartial(local string) bool { return strings.Contains(local, ".p2p-part") }

// fileTree has the entries of a directory by their paths. The directory itself is ".".
type fileTree map[string]treeEntry

type treeEntry struct {
	isDir bool
	data  string
	mode  fs.FileMode // permission bits
	mtime int64       // Unix nanoseconds; 0 for a directory
}

func readFileTree(dir string) (fileTree, error) {
	files := fileTree{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(p string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}

		if d.IsDir() {
			files[p] = treeEntry{isDir: true, mode: info.Mode().Perm()}
			return nil
		}
		data, err := os.ReadFile(filepath.Join(dir, p))
		files[p] = treeEntry{data: string(data), mode: info.Mode().Perm(), mtime: info.ModTime().UnixNano()}
		return err
	})
	return files, err
}

// listPaths returns the sorted paths, so each directory comes before its entries.
func (t fileTree) listPaths() []string { return slices.Sorted(maps.Keys(t)) }

func (t fileTree) listFiles() []string {
	return slices.DeleteFunc(t.listPaths(), func(p string) bool { return t[p].isDir })
}

func (t fileTree) listDirs() []string {
	return slices.DeleteFunc(t.listPaths(), func(p string) bool { return !t[p].isDir })
}

// cut removes the entry at top and those below it. It returns them by the rest of their paths, such as "" and "/a".
func (t fileTree) cut(top string) fileTree {
	removed := fileTree{}
	for p, e := range t {
		if p == top || strings.HasPrefix(p, top+"/") {
			removed[strings.TrimPrefix(p, top)] = e
			delete(t, p)
		}
	}
	return removed
}

func (e treeEntry) String() string {
	if e.isDir {
		return fmt.Sprintf("[folder, mode %o]", e.mode)
	}
	modified := time.Unix(0, e.mtime).UTC().Format(time.RFC3339Nano)
	return fmt.Sprintf("[%d bytes, CRC %08x, mode %o, %s]", len(e.data), crc32.ChecksumIEEE([]byte(e.data)), e.mode, modified)
}

// write creates the entry, or overwrites a file in place.
func (e treeEntry) write(path string) error {
	if e.isDir {
		return errors.Join(os.Mkdir(path, 0o700), e.writeAttrs(path))
	}

	if err := os.Chmod(path, 0o600); err != nil && !errors.Is(err, fs.ErrNotExist) { // it may be read-only
		return err
	}
	return errors.Join(os.WriteFile(path, []byte(e.data), 0o600), e.writeAttrs(path))
}

func (e treeEntry) writeAttrs(path string) error {
	if hasModes {
		if err := os.Chmod(path, e.mode); err != nil {
			return err
		}
	}

	if e.isDir {
		return nil
	}
	return os.Chtimes(path, time.Time{}, time.Unix(0, e.mtime))
}
