package syncfiles

import (
	"bytes"
	"io"
	"os"
	"strings"
	"unicode/utf8"

	"github.com/rogpeppe/go-internal/diff"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
)

// ComparedConflict is a line of GET /sync/conflicts.
type ComparedConflict struct {
	share.SyncConflict
	// for each copy that is a short text, as the first version is: how it differs from that one; only in the first 200 conflicts
	Differences []TextDifference `json:"differences,omitempty"`
}

// TextDifference compares a conflict copy with the first version of its conflict.
type TextDifference struct {
	Path  share.Path `json:"path"`  // of the copy in the folder
	Count int        `json:"count"` // number of lines that only one of the two has
	// the first 200 lines of a unified diff, safe for a terminal: - marks the lines of the first version, + those of the copy, and @ a gap
	Lines []string `json:"lines"`
}

const (
	comparedMax  = 200 // conflicts in one answer
	copiesMax    = 4   // that are compared for one conflict
	textBytesMax = 1 << 20
	linesMax     = 200
	lineBytesMax = 1000
)

func (s server) listConflicts(path string) ([]ComparedConflict, error) {
	conflicts, err := s.SyncConflicts(path)
	list := make([]ComparedConflict, len(conflicts))
	for i, c := range conflicts {
		list[i].SyncConflict = c
		if i < comparedMax {
			list[i].Differences = compareVersions(c.Versions)
		}
	}
	return list, err
}

func compareVersions(versions []share.SyncVersion) (differences []TextDifference) {
	first, isText := readText(versions[0].File)
	if !isText {
		return nil
	}
	for _, v := range versions[1:min(len(versions), 1+copiesMax)] {
		if other, isText := readText(v.File); isText {
			differences = append(differences, compareTexts(first, other, v.Path))
		}
	}
	return differences
}

func compareTexts(first, other []byte, path share.Path) TextDifference {
	d := TextDifference{Path: path, Lines: []string{}}
	_, hunks, _ := strings.Cut(string(diff.Diff("a", first, "b", other)), "+++ b\n")
	for line := range strings.Lines(hunks) {
		if line[0] == '+' || line[0] == '-' {
			d.Count++
		}
		line = strings.TrimRight(line, "\r\n")
		if len(line) > lineBytesMax {
			line = strings.ToValidUTF8(line[:lineBytesMax], "") + "…"
		}
		if len(d.Lines) < linesMax && line[0] != '\\' { // that is the remark about a missing line break
			d.Lines = append(d.Lines, share.Escape(strings.ReplaceAll(line, "\t", "    ")))
		}
	}
	return d
}

func readText(path string) (text []byte, isText bool) {
	if info, err := os.Lstat(path); err != nil || !osfile.IsRegular(info) || info.Size() > textBytesMax {
		return nil, false
	}
	file, err := osfile.Open(path)
	if err != nil {
		return nil, false
	}
	defer file.Close()
	text, err = io.ReadAll(io.LimitReader(file, textBytesMax))
	return text, err == nil && utf8.Valid(text) && bytes.IndexByte(text, 0) < 0
}
