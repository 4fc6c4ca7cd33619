package names

import (
	"bufio"
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"strconv"
	"strings"

	"github.com/p2pshare/p2pshare/share/content"
)

// Entry is one line of a directory's listing.
//
// A listing is content like any other, so equal directories have the same ID and the same sources. It is JSON
// Lines in one canonical form, sorted by path. cli/manual/protocols.md describes it.
type Entry struct {
	Path       Path       `json:"path"`
	Kind       Kind       `json:"kind"` // KindDir only for empty directories
	ID         content.ID `json:"id"`   // zero for a directory
	Size       int64      `json:"size"` // bytes; 0 for a directory
	Executable bool       `json:"x"`
}

// ListingLineMax is the maximum length of a line: 2 × 4,096 bytes for the path, because each byte may be
// escaped, and 256 bytes for the other fields.
const ListingLineMax = 2*4096 + 256

// ErrBadListing is returned for a listing that is not in canonical form or has invalid entries.
var ErrBadListing = errors.New("bad listing")

// AppendEntry appends the listing line of e to b.
func AppendEntry(b []byte, e Entry) []byte {
	b = append(b, `{"path":`...)
	b = e.Path.AppendJSON(b)
	b = append(b, `,"kind":"`...)
	b = append(b, e.Kind...)
	b = append(b, '"')
	if e.Kind == KindFile {
		b = append(b, `,"id":"b3:`...)
		b = hex.AppendEncode(b, e.ID[:])
		b = append(b, `","size":`...)
		b = strconv.AppendInt(b, e.Size, 10)
		if e.Executable {
			b = append(b, `,"x":true`...)
		}
	}
	return append(b, '}', '\n')
}

// AppendJSON appends p as a JSON string in the canonical form of listings, which escapes only '"'.
func (p Path) AppendJSON(b []byte) []byte {
	b = append(b, '"')
	b = append(b, strings.ReplaceAll(string(p), `"`, `\"`)...)
	return append(b, '"')
}

// ParseEntry reads one line including its newline. It rejects a line that AppendEntry would write
// differently.
func ParseEntry(line []byte) (Entry, error) {
	if e, err := splitFileLine(string(line)).checkEntry(line); err == nil {
		return e, nil
	}
	var raw rawEntry // an empty directory, or a line whose fault must be named
	if err := json.Unmarshal(line, &raw); err != nil {
		return Entry{}, fmt.Errorf("%w: a line is not JSON", ErrBadListing)
	}
	return raw.checkEntry(line)
}

// rawEntry has the unchecked fields of a line.
type rawEntry struct {
	Path string `json:"path"`
	Kind Kind   `json:"kind"`
	ID   string `json:"id"`
	Size int64  `json:"size"`
	X    bool   `json:"x"`
}

// splitFileLine returns the fields of the canonical line of a file, several times as fast as json.Unmarshal. For
// any other line the result is meaningless, and checkEntry rejects it.
func splitFileLine(line string) rawEntry {
	path, rest, _ := strings.Cut(strings.TrimPrefix(line, `{"path":"`), `","kind":"file","id":"`)
	id, rest, _ := strings.Cut(rest, `","size":`)
	digits, x := strings.CutSuffix(strings.TrimSuffix(rest, "}\n"), `,"x":true`)
	size, _ := strconv.ParseInt(digits, 10, 64)
	path = strings.Clone(strings.ReplaceAll(path, `\"`, `"`)) // a copy, so that an entry does not keep its line in memory
	return rawEntry{path, KindFile, id, size, x}
}

// checkEntry returns the entry if its fields are valid and line is its canonical form.
func (raw rawEntry) checkEntry(line []byte) (Entry, error) {
	bad := func(reason string) (Entry, error) { return Entry{}, fmt.Errorf("%w: %s", ErrBadListing, reason) }
	p, err := ParsePath(raw.Path)
	if err != nil {
		return Entry{}, fmt.Errorf("%w: %w", ErrBadListing, err)
	}
	e := Entry{Path: p, Kind: raw.Kind, Size: raw.Size, Executable: raw.X}
	switch raw.Kind {
	case KindFile:
		e.ID, err = content.Parse(raw.ID)
		if err != nil {
			return bad("an entry has no content ID")
		}
		if e.Size < 0 || e.Size > content.SizeMax {
			return bad("an entry has an impossible size")
		}
	case KindDir:
	default:
		return bad("an entry is neither a file nor a folder")
	}
	if !bytes.Equal(AppendEntry(make([]byte, 0, 256), e), line) {
		return bad("a line is not in canonical form")
	}
	return e, nil
}

// ReadListing returns the entries of a listing in order. It checks each line, the sort order, and that no
// entry lies inside a file. It stops after an error. It keeps only a few entries in memory.
func ReadListing(r io.Reader) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		lines := bufio.NewReaderSize(r, ListingLineMax)
		var previous Path
		var prefixes []Path // earlier paths that are text prefixes of the current one, such as "a" of "ab/c"
		for {
			line, err := lines.ReadSlice('\n')
			if errors.Is(err, io.EOF) && len(line) == 0 {
				return
			}
			if err != nil {
				if errors.Is(err, bufio.ErrBufferFull) || errors.Is(err, io.EOF) {
					err = fmt.Errorf("%w: a line is too long or cut short", ErrBadListing)
				}
				yield(Entry{}, err)
				return
			}
			e, err := ParseEntry(line)
			if err == nil && e.Path <= previous {
				err = fmt.Errorf("%w: entries are out of order", ErrBadListing)
			}
			// All paths that sort between "a" and "a/…" begin with "a", so this stack has every entry that
			// could be a parent of the current one.
			for len(prefixes) > 0 && !strings.HasPrefix(string(e.Path), string(prefixes[len(prefixes)-1])) {
				prefixes = prefixes[:len(prefixes)-1]
			}
			for _, p := range prefixes {
				if err == nil && e.Path[len(p)] == '/' {
					err = fmt.Errorf("%w: an entry lies inside a file or an empty folder", ErrBadListing)
				}
			}
			if err != nil {
				yield(Entry{}, err)
				return
			}
			previous = e.Path
			prefixes = append(prefixes, e.Path)
			if !yield(e, nil) {
				return
			}
		}
	}
}
