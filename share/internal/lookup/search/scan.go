package search

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"iter"
	"os"
	"path/filepath"
	"strings"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
)

// linesPerCheck is how many lines of a listing are read between two looks at the clock.
const linesPerCheck = 1024

// A Scan compares a query with the names of this peer's shares, and of everything in them. It reads the listings, so it
// needs no index that must follow each change, and it can ignore accents.
type Scan struct {
	Query    names.Query
	Listings string                           // the directory with the listings
	Shares   iter.Seq2[catalog.Record, error] // the shares that the asker may list
	// MayOpen reports whether the asker may read the listing of a directory, and MayGet whether it may download an entry.
	MayOpen func(dir catalog.Record) bool
	MayGet  func(dir catalog.Record, e names.Entry) bool
}

// Scanned is the result of a Scan.
type Scanned struct {
	Named        []catalog.Record // shares whose own names match
	Dirs         []ScannedDir
	HasMore      bool // more matches exist than fit in one answer
	IsUnfinished bool // the time ran out, or a listing could not be read
}

// ScannedDir is a shared directory with its matching entries.
type ScannedDir struct {
	catalog.Record
	Entries []names.Entry
}

type scanner struct {
	Scan
	Scanned
	matcher            *names.Matcher
	entries, pathBytes int // of all entries in Dirs
}

// Run scans the shares, until ctx ends.
func (s Scan) Run(ctx context.Context) (Scanned, error) {
	sc := &scanner{Scan: s, matcher: names.NewMatcher(s.Query)}
	for r, err := range s.Shares {
		if err != nil {
			return Scanned{}, err
		}
		if ctx.Err() != nil {
			sc.IsUnfinished = true
			break
		}
		if sc.matcher.Match(r.Name, r.Size) {
			sc.addNamed(r)
		}
		if r.Kind == names.KindDir && !sc.HasMore && s.MayOpen(r) {
			err := sc.scanDir(ctx, r)
			sc.IsUnfinished = sc.IsUnfinished || err != nil // a damaged listing fails alone, and status reports it
		}
	}
	return sc.Scanned, nil
}

func (sc *scanner) addNamed(r catalog.Record) {
	if len(sc.Named) == wire.MetaManifestsMax {
		sc.HasMore = true
		return
	}
	sc.Named = append(sc.Named, r)
}

func (sc *scanner) scanDir(ctx context.Context, dir catalog.Record) error {
	file, err := openListing(sc.Listings, dir.ID)
	if err != nil {
		return err
	}
	defer file.Close()
	return sc.scanListing(ctx, dir, file)
}

func openListing(listings string, id content.ID) (*os.File, error) {
	return osfile.Open(filepath.Join(listings, id.Hex()))
}

func (sc *scanner) scanListing(ctx context.Context, dir catalog.Record, listing io.Reader) error {
	for e, err := range sc.matchListing(ctx, dir.Name, listing) {
		if err != nil {
			return err
		}
		if sc.MayGet(dir, e) && !sc.addEntry(dir, e) {
			sc.HasMore = true
			break
		}
	}
	return nil
}

// addEntry returns false if the answer has no room for e.
func (sc *scanner) addEntry(dir catalog.Record, e names.Entry) bool {
	isNewDir := len(sc.Dirs) == 0 || sc.Dirs[len(sc.Dirs)-1].Key != dir.Key
	sc.entries++
	sc.pathBytes += len(e.Path)
	if isNewDir {
		sc.pathBytes += len(dir.Name)
	}
	isFull := sc.entries > wire.EntriesMax || sc.pathBytes > wire.PathBytesMax
	if isFull || (isNewDir && len(sc.Dirs) == wire.DirsMax) {
		return false
	}
	if isNewDir {
		sc.Dirs = append(sc.Dirs, ScannedDir{Record: dir})
	}
	last := &sc.Dirs[len(sc.Dirs)-1]
	last.Entries = append(last.Entries, e)
	return true
}

// matchListing yields the files and subdirectories of a share that match. It parses only the lines of these files.
func (sc *scanner) matchListing(ctx context.Context, share names.Name, listing io.Reader) iter.Seq2[names.Entry, error] {
	return func(yield func(names.Entry, error) bool) {
		lines := bufio.NewScanner(listing)
		lines.Buffer(make([]byte, 64<<10), 0)
		previous := ""
		for count := 0; lines.Scan(); count++ {
			if count%linesPerCheck == 0 && ctx.Err() != nil {
				yield(names.Entry{}, ctx.Err())
				return
			}
			path := pathOfLine(lines.Bytes())
			for dir := range newDirs(previous, path) {
				e := names.Entry{Path: names.Path(dir), Kind: names.KindDir}
				if matchesEntry(sc.matcher, sc.Query, share, e) && !yield(e, nil) {
					return
				}
			}
			previous = path
			if !sc.matcher.MatchPath(share, names.Path(path)) {
				continue
			}
			e, err := names.ParseEntry([]byte(lines.Text() + "\n"))
			isDue := err != nil || matchesEntry(sc.matcher, sc.Query, share, e)
			if isDue && !yield(e, err) {
				return
			}
		}
		if lines.Err() != nil {
			yield(names.Entry{}, lines.Err())
		}
	}
}

// pathOfLine returns the path in a line that names.AppendEntry has written.
func pathOfLine(line []byte) string {
	path, _, _ := bytes.Cut(bytes.TrimPrefix(line, []byte(`{"path":"`)), []byte(`","kind":"`))
	return strings.ReplaceAll(string(path), `\"`, `"`)
}

// newDirs yields the directories above path that are not above the previous path of a listing.
func newDirs(previous, path string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for i := range len(path) {
			if path[i] == '/' && !strings.HasPrefix(previous, path[:i+1]) && !yield(path[:i]) {
				return
			}
		}
	}
}

func baseName(path string) names.Name { return names.Name(path[strings.LastIndexByte(path, '/')+1:]) }

// matchesEntry is false for a subdirectory if q limits the size, because a listing has no such size.
func matchesEntry(m *names.Matcher, q names.Query, share names.Name, e names.Entry) bool {
	if e.Kind == names.KindDir && q.Min+q.Max != 0 {
		return false
	}
	return m.MatchSize(e.Size) && m.MatchPath(share, e.Path)
}
