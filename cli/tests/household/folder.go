package household

import (
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// A snapshot has the files of a folder at one moment, by their paths in the folder.
type snapshot map[string]fileState

// fileState is what must come back of a file.
type fileState struct {
	content  content
	mode     fs.FileMode
	modified int64 // Unix seconds
}

// takeSnapshot reads a folder. It is empty if the folder does not exist.
func takeSnapshot(folder string) snapshot {
	found := snapshot{}
	dir := os.DirFS(folder)
	fs.WalkDir(dir, ".", func(name string, _ fs.DirEntry, _ error) error {
		if info, err := fs.Stat(dir, name); err == nil && info.Mode().IsRegular() {
			data, _ := fs.ReadFile(dir, name) // a file that can't be read counts as lost
			found[name] = fileState{content(data), info.Mode(), info.ModTime().Unix()}
		}
		return nil
	})
	return found
}

func (s snapshot) equals(other snapshot) bool { return maps.Equal(s, other) }

func (s snapshot) sortedPaths() []string { return slices.Sorted(maps.Keys(s)) }

// describeBeside lists the files that differ from those of another snapshot.
func (s snapshot) describeBeside(other snapshot) string {
	var lines []string
	for _, name := range s.sortedPaths() {
		if f := s[name]; f != other[name] {
			title, _, _ := strings.Cut(string(f.content), "\n")
			lines = append(lines, fmt.Sprintf("%s (%s, %v, %s)", name, title, f.mode, time.Unix(f.modified, 0).Format("Mon 15:04:05")))
		}
	}
	return "[" + strings.Join(lines, ", ") + "]"
}

// writeDocument creates or edits a file, with about size bytes that can't be compressed. Its mode is the same under any umask.
func (w *world) writeDocument(file string, size int) {
	w.versions++
	var seed [32]byte
	copy(seed[:], fmt.Sprint(w.versions))
	noise := make([]byte, size+w.versions%100)
	rand.NewChaCha8(seed).Read(noise)
	w.must(os.MkdirAll(filepath.Dir(file), 0o755))
	w.must(os.WriteFile(file, fmt.Appendf(nil, "#%d\n%s", w.versions, noise), 0o600))
	w.must(os.Chmod(file, pick(w, []fs.FileMode{0o600, 0o700})))
	w.must(os.Chtimes(file, time.Now(), time.Now())) // the system uses the real clock
}
