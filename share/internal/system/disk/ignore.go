package disk

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// IgnoreFile is the name of files that list patterns of entries to leave out of a shared directory.
const IgnoreFile = ".p2pignore"

// ignoreMax is the maximum size of an ignore file in bytes. Lists that were written by hand are much smaller.
const ignoreMax = 4 << 20

// IsIgnoreFile reports whether name is IgnoreFile in upper or lower case, or a copy of it with a remark in parentheses, such as
// ".p2pignore (2)". That is how conflict copies are called, and the rules of a copy count until the user deletes it.
func IsIgnoreFile(name string) bool {
	stem, remark, isCopy := strings.Cut(name, " (")
	return strings.EqualFold(stem, IgnoreFile) && (!isCopy || strings.HasSuffix(remark, ")"))
}

// loadIgnorePatterns returns the ignore patterns that apply in a directory: those of its parent directories, and those
// of its own ignore file. base is the path of the directory, empty or with a trailing slash, and names lists
// its entries.
func (w *Walker) loadIgnorePatterns(in *os.Root, base string, names []string, ignored *patterns) (*patterns, error) {
	ignored, err := w.readIgnoreFiles(base, names, ignored)
	if err != nil {
		return nil, err
	}
	if (ignored != nil || w.excluded != nil) && isCaseInsensitiveDir(in, names) {
		// From now on, w.excluded ignores case everywhere, even in directories on other disks.
		ignored = ignored.ignoringCase()
		w.excluded = w.excluded.ignoringCase()
	}
	return ignored, nil
}

// readIgnoreFiles finds the ignore files among the entries of a directory, and adds their patterns to those of its parents.
func (w *Walker) readIgnoreFiles(base string, entries []string, around *patterns) (*patterns, error) {
	var lists [][]Pattern
	for _, name := range entries {
		if IsIgnoreFile(name) {
			list, err := w.readIgnoreFile(w.moved.findOnDisk(base), name)
			if err != nil {
				return nil, err
			}
			lists = append(lists, list)
		}
	}
	if len(lists) == 0 {
		w.Ignores.recordHash(base+IgnoreFile, false, nil)
		return around, nil
	}
	all := indexPatterns(base, lists[0], around)
	for _, list := range lists[1:] {
		other := indexPatterns(base, list, nil)
		all.beside, other.beside = other, all.beside
	}
	return all, nil
}

func (w *Walker) readIgnoreFile(base, name string) ([]Pattern, error) {
	text, err := readIgnoreText(w.Root, base+name)
	if err != nil {
		return nil, fmt.Errorf("%w: %s: %w", report.ErrIgnoreFile, names.Escape(base+name), err)
	}
	w.Ignores.recordHash(base+name, true, text)
	list, problems := parseIgnoreWithPaths(text, filepath.Join(w.Root.Name(), filepath.FromSlash(base)))
	for _, p := range problems {
		if p.fatal {
			return nil, fmt.Errorf("%w: %s:%d: %s", report.ErrIgnoreFile, names.Escape(base+name), p.line, p.text)
		}
		w.Problem(report.Problem{Path: fmt.Sprintf("%s:%d", names.Escape(base+name), p.line), Why: p.text, Key: "entry.pattern", Pattern: true})
	}
	return list, nil
}

// readIgnoreText returns the text of an ignore file in UTF-8. The ignore file may be a link to a file outside
// the shared directory, so that several directories can use the same one.
func readIgnoreText(root *os.Root, local string) ([]byte, error) {
	return ReadIgnoreText(filepath.Join(root.Name(), filepath.FromSlash(local)))
}

// ReadIgnoreText returns the text of a list of patterns in UTF-8.
func ReadIgnoreText(file string) ([]byte, error) {
	f, _, err := OpenSharedPath(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, ignoreMax+1))
	if err != nil {
		return nil, err
	}
	if len(data) > ignoreMax {
		return nil, fmt.Errorf("it has more than %d bytes", ignoreMax)
	}
	return names.DecodeText(data)
}

// ignoreProblem is an invalid line of an ignore file. If the meaning of the line is unknown, the problem is
// fatal, and the directory is not shared.
type ignoreProblem struct {
	line  int
	text  string
	fatal bool
}

// SplitIgnoreText yields the lines of a list of patterns with their numbers, whichever line ends it has.
func SplitIgnoreText(text []byte) iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		for i, line := range strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(text)), "\n") {
			if !yield(i+1, strings.TrimPrefix(line, names.ByteOrderMark)) { // it may be on any line if files were concatenated
				return
			}
		}
	}
}

// CheckRuleText returns an error for a rule in another encoding, which would silently match nothing.
func CheckRuleText(rule string) error {
	if !utf8.ValidString(rule) {
		return fmt.Errorf("\"%s\" is not UTF-8", names.Escape(rule))
	}
	return nil
}

func parseIgnore(text []byte) (list []Pattern, problems []ignoreProblem) {
	for n, line := range SplitIgnoreText(text) {
		bare := strings.TrimSpace(line)
		exact := trimTrailingSpaces(line)
		if bare == "" || line[0] == '#' {
			continue
		}
		if err := CheckRuleText(bare); err != nil {
			problems = append(problems, ignoreProblem{n, err.Error(), true})
			continue
		}
		found, err := ReadPattern(exact)
		if bare != exact && bare[0] != '#' { // also use the pattern without the spaces around it, as earlier versions did
			if p, err := ParsePattern(bare); err == nil {
				list = append(list, p)
			}
		}
		if err != nil {
			problems = append(problems, ignoreProblem{n, err.Error(), false})
			continue
		}
		list = append(list, found...)
	}
	return list, problems
}

func trimTrailingSpaces(line string) string {
	end := 0
	for i := 0; i < len(line); i++ {
		switch line[i] {
		case ' ':
			continue
		case '\\':
			i++
		}
		end = min(i+1, len(line))
	}
	return line[:end]
}

// ErrIgnoreChanged is returned if an ignore file was modified since the directory was read.
var ErrIgnoreChanged = fmt.Errorf("%w: it is being written to", report.ErrIgnoreFile)

// IgnoreFiles records the ignore files that a walk has applied, by their path from the root. A nil
// *IgnoreFiles records nothing.
type IgnoreFiles struct {
	texts   map[string][sha256.Size]byte // SHA-256 of each file, or zero if there is no ignore file at the path
	Sizes   map[string]int64             // size of each file in bytes
	changed bool                         // an ignore file was modified during the walk
}

func NewIgnoreFiles() *IgnoreFiles {
	return &IgnoreFiles{texts: map[string][sha256.Size]byte{}, Sizes: map[string]int64{}}
}

// recordHash stores the hash of an ignore file, or that there is none at this path.
func (r *IgnoreFiles) recordHash(local string, exists bool, text []byte) {
	if r == nil {
		return
	}
	id := [sha256.Size]byte{}
	if exists {
		id = sha256.Sum256(text)
		r.Sizes[local] = int64(len(text))
	}
	if was, ok := r.texts[local]; ok && was != id {
		r.changed = true
	}
	r.texts[local] = id
}

// CheckUnchanged returns ErrIgnoreChanged if an ignore file was modified, created or deleted since the walk.
func (r *IgnoreFiles) CheckUnchanged(ctx context.Context, root *os.Root) error {
	if r.changed {
		return ErrIgnoreChanged
	}
	for local, was := range r.texts {
		if err := ctx.Err(); err != nil {
			return err
		}
		if was == [sha256.Size]byte{} {
			if _, err := os.Lstat(filepath.Join(root.Name(), filepath.FromSlash(local))); err == nil {
				return ErrIgnoreChanged
			}
			continue
		}
		text, err := readIgnoreText(root, local)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("%w: %s: %w", report.ErrIgnoreFile, names.Escape(local), err)
		}
		if err != nil || sha256.Sum256(text) != was {
			return ErrIgnoreChanged
		}
	}
	return nil
}

// Shrunk reports whether an ignore file was removed or has become shorter. sizes contains the sizes at an
// earlier walk.
func (r *IgnoreFiles) Shrunk(sizes map[string]int64) bool {
	for local, size := range sizes {
		if r.Sizes[local] < size {
			return true
		}
	}
	return false
}

// The type patterns contains the patterns of one ignore file, or those that the user has given to a command,
// in order. The last pattern that matches an entry decides whether it is excluded. An ignore file may have
// 100,000 lines, and a directory a million entries, so an entry is compared only with patterns that begin or
// end with the same text as its name or path. A nil *patterns excludes nothing.
type patterns struct {
	base   string    // directory to which the patterns are relative: "" or ending in '/', in NFC
	above  DirAbove  // set instead of base for an ignore file above the root
	around *patterns // patterns of the parent directory; they apply if none of these patterns matches
	// beside has the patterns of another ignore file in the same directory. An entry is excluded if one of the files
	// alone would exclude it, so that a '!' in one does not undo a rule of the other.
	beside *patterns
	list   []Pattern
	fold   bool // true if the disk ignores case

	byName, byPath PatternIndex // indexes of the patterns: those without a '/' are compared with names, the others with paths
}

// PatternIndex finds patterns by the literal text at their beginning or end, whichever is longer, with all
// letters converted to one case. The values are positions in a list of patterns. Patterns without literal text
// have the key "" in starts.
type PatternIndex struct {
	starts, ends map[string][]int
	// The lengths of the keys, by their first or last byte, so that a text needs only a few lookups.
	startLengths, endLengths map[byte][]int
}

// newPatterns returns the patterns of one directory. The argument around has the patterns of its parent
// directory.
func newPatterns(base string, list []Pattern, around *patterns) *patterns {
	if len(list) == 0 {
		return around
	}
	return indexPatterns(base, list, around)
}

func indexPatterns(base string, list []Pattern, around *patterns) *patterns {
	s := &patterns{base: names.Normalize(base), around: around, list: list}
	for i, p := range list {
		index := &s.byPath
		if p.deep {
			index = &s.byName
		}
		index.add(p, i)
	}
	return s
}

func (x *PatternIndex) add(p Pattern, at int) {
	end := len(p.tokens)
	for end > 0 && p.tokens[end-1].kind == tokenRune {
		end--
	}
	var last []rune
	for _, t := range p.tokens[end:] {
		last = append(last, t.is)
	}
	x.Add(p.start, string(last), at)
}

// Add adds a pattern that matches only texts with this prefix and this suffix.
func (x *PatternIndex) Add(prefix, suffix string, at int) {
	if x.starts == nil {
		x.starts = map[string][]int{}
		x.ends = map[string][]int{}
		x.startLengths, x.endLengths = map[byte][]int{}, map[byte][]int{}
	}
	prefix, suffix = strings.Map(foldRune, prefix), strings.Map(foldRune, suffix)
	if len(suffix) > len(prefix) {
		x.ends[suffix] = append(x.ends[suffix], at)
		addLength(x.endLengths, suffix[len(suffix)-1], len(suffix))
	} else {
		x.starts[prefix] = append(x.starts[prefix], at)
		if prefix != "" {
			addLength(x.startLengths, prefix[0], len(prefix))
		}
	}
}

func addLength(lengths map[byte][]int, edge byte, n int) {
	if !slices.Contains(lengths[edge], n) {
		lengths[edge] = append(lengths[edge], n)
	}
}

// FindCandidates yields lists of the patterns that may match text.
func (x *PatternIndex) FindCandidates(text string, yield func([]int)) {
	yield(x.starts[""])
	if text == "" {
		return
	}
	key := make([]byte, 0, 256) // on the stack
	for _, r := range text {
		key = utf8.AppendRune(key, foldRune(r))
	}
	for _, n := range x.startLengths[key[0]] {
		if n <= len(key) {
			yield(x.starts[string(key[:n])])
		}
	}
	for _, n := range x.endLengths[key[len(key)-1]] {
		if n <= len(key) {
			yield(x.ends[string(key[len(key)-n:])])
		}
	}
}

// excludesPath reports whether the patterns exclude an entry. The entry's path must be in NFC.
func (s *patterns) excludesPath(local string, dir bool) bool {
	return s.findExcludingFile(local, dir) != nil
}

// findExcludingFile returns the patterns of the directory that excludes an entry, or nil.
func (s *patterns) findExcludingFile(local string, dir bool) *patterns {
	for ; s != nil; s = s.around {
		rel, below := strings.CutPrefix(local, s.base)
		if !below {
			continue
		}
		rel = s.above.ToRoot + rel

		allKeep := true
		for file := s; file != nil; file = file.beside {
			last := file.lastMatch(&file.byName, path.Base(rel), dir, -1)
			last = file.lastMatch(&file.byPath, rel, dir, last)
			if last < 0 {
				allKeep = false
			} else if !file.list[last].keep {
				return s
			}
		}
		if allKeep {
			return nil
		}
	}
	return nil
}

// lastMatch returns the position of the last pattern in x that matches text. It tries only patterns at positions
// above the argument after, and returns that argument if none of them matches.
func (s *patterns) lastMatch(x *PatternIndex, text string, dir bool, after int) int {
	if x.starts == nil {
		return after
	}
	x.FindCandidates(text, func(found []int) {
		for i := len(found) - 1; i >= 0 && found[i] > after; i-- {
			if s.list[found[i]].matchesText(text, dir, s.fold) {
				after = found[i]
			}
		}
	})
	return after
}

func (s *patterns) ignoringCase() *patterns {
	if s == nil || s.fold {
		return s
	}
	folding := *s
	folding.fold = true
	folding.around = s.around.ignoringCase()
	folding.beside = s.beside.ignoringCase()
	return &folding
}
