// Package localfiles reads the files of this machine for the web interface. It lists directories and the places where users
// usually begin, and serves single files. It refuses everything in a data directory, because that has the keys of a peer.
package localfiles

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
)

// FolderPage is the answer of GET /folders: a part of a directory on this machine. It has what the user of the
// peer may read, without hidden files and data directories.
type FolderPage struct {
	Path    string        `json:"path,omitempty"`    // absolute path of the directory; left out: none was requested
	Parent  string        `json:"parent,omitempty"`  // absolute path of the directory above it; left out: there is none
	Trail   []Place       `json:"trail,omitempty"`   // the directories from the root to this one
	Places  []Place       `json:"places"`            // directories at which users usually begin
	Entries []FolderEntry `json:"entries"`           // directories, then files, each sorted by name
	Next    string        `json:"next,omitempty"`    // value of the query parameter "after" for the next page; left out: this is the last one
	Partial bool          `json:"partial,omitempty"` // true: the directory has more than 100,000 entries, and the others are left out

	Elsewhere string `json:"elsewhere,omitempty"` // only if no directory was requested: the path of the last POST /folders/elsewhere
}

// FolderEntry is a file or directory on this machine.
type FolderEntry struct {
	Name     string     `json:"name"` // untrusted text: escape it before showing
	Path     string     `json:"path"` // absolute path
	Kind     share.Kind `json:"kind"`
	Size     int64      `json:"size"`     // bytes; 0 for a directory
	Modified time.Time  `json:"modified"` // time of the last change
}

const (
	pageDefault = 200  // entries in a page
	pageMax     = 1000 // entries in a page
)

// ReadPage returns the page that a request for GET /folders asks for. It reads at most scanMax entries of the directory.
func ReadPage(r *http.Request, places []Place, scanMax int) (*FolderPage, error) {
	query := r.URL.Query()
	page := &FolderPage{Places: places, Entries: []FolderEntry{}}
	if query.Get("path") == "" {
		return page, nil
	}
	limit, err := strconv.Atoi(cmp.Or(query.Get("limit"), "0"))
	if err != nil || limit < 0 || limit > pageMax {
		return nil, fault.Errorf(fault.Usage, "limit must be a number from 1 to %d", pageMax)
	}
	dir, info, err := CheckPath(query.Get("path"))
	if err != nil {
		return nil, err
	}
	if !info.IsDir() {
		return nil, fault.Errorf(fault.Usage, "%s is not a folder", share.Escape(dir))
	}
	keys, partial, err := scanFolder(dir, api.QueryFlag(r, "files"), query.Get("after"), scanMax)
	if err != nil {
		return nil, explainLocalPathError(dir, err)
	}
	page.Trail = breadcrumbsForDir(dir)
	page.Path = dir
	page.Partial = partial
	if parent := filepath.Dir(dir); parent != dir {
		page.Parent = parent
	}
	page.addVisibleEntries(keys, cmp.Or(limit, pageDefault))
	return page, nil
}

// entryKey is the position of an entry in the order of a directory. The next page begins after the key of this page's last entry,
// so it is right even if the directory has changed meanwhile.
type entryKey struct {
	kind   string // "d" or "f", so that directories are first
	folded string // name in lower case
	name   string
}

func newEntryKey(kind, name string) entryKey { return entryKey{kind, strings.ToLower(name), name} }

func (k entryKey) compare(other entryKey) int {
	return cmp.Or(strings.Compare(k.kind, other.kind), strings.Compare(k.folded, other.folded), strings.Compare(k.name, other.name))
}

// scanFolder returns the sorted entries of dir that follow the position after. It reads at most entriesMax entries. Names that
// are not UTF-8 are left out, because JSON can't contain them.
func scanFolder(dir string, withFiles bool, after string, entriesMax int) (keys []entryKey, partial bool, err error) {
	f, err := osfile.Open(dir)
	if err != nil {
		return nil, false, err
	}
	defer f.Close()
	entries, err := f.ReadDir(entriesMax + 1)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, false, err
	}
	kind, name, _ := strings.Cut(after, "/")
	last := newEntryKey(kind, name)
	for _, e := range entries[:min(len(entries), entriesMax)] {
		if strings.HasPrefix(e.Name(), ".") || !utf8.ValidString(e.Name()) {
			continue
		}
		isDir := e.IsDir()
		isFile := e.Type().IsRegular()
		if e.Type()&(fs.ModeSymlink|fs.ModeIrregular) != 0 { // on Windows, junctions and the files of OneDrive are irregular
			if info, err := os.Stat(filepath.Join(dir, e.Name())); err == nil {
				isDir = info.IsDir()
				isFile = osfile.IsRegular(info)
			}
		}
		key := newEntryKey("f", e.Name())
		if isDir {
			key.kind = "d"
		}
		if (isDir || (withFiles && isFile)) && key.compare(last) > 0 {
			keys = append(keys, key)
		}
	}
	slices.SortFunc(keys, entryKey.compare)
	return keys, len(entries) > entriesMax, nil
}

// addVisibleEntries adds the first visible entries to the page.
func (p *FolderPage) addVisibleEntries(keys []entryKey, limit int) {
	var last entryKey
	for _, key := range keys {
		path := filepath.Join(p.Path, key.name)
		own, err := os.Lstat(path)
		if err != nil || osfile.IsHidden(own) {
			continue
		}
		info, err := os.Stat(path)
		if err != nil || IsInDataDirectory(path) {
			continue
		}
		if len(p.Entries) == limit {
			p.Next = last.kind + "/" + last.name
			return
		}
		entry := FolderEntry{Name: key.name, Path: path, Kind: share.KindDir, Modified: info.ModTime().UTC().Truncate(time.Second)}
		if year := entry.Modified.Year(); year < 0 || year > 9999 { // JSON has no form for such times
			entry.Modified = time.Time{}
		}
		if !info.IsDir() {
			entry.Kind = share.KindFile
			entry.Size = info.Size()
		}
		p.Entries = append(p.Entries, entry)
		last = key
	}
}

func breadcrumbsForDir(dir string) []Place {
	parent := filepath.Dir(dir)
	if parent == dir {
		return []Place{{Name: dir, Path: dir}}
	}
	return append(breadcrumbsForDir(parent), Place{Name: filepath.Base(dir), Path: dir})
}
