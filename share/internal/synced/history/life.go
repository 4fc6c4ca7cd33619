package history

import (
	"bytes"
	"cmp"
	"encoding/json"
	"math"
	"path"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
)

// Life is what the history knows about one file.
type Life struct {
	Versions map[content.ID]state.File // also those from before a rename
	// Paths are those under which devices may keep its old versions. The first is the one that was asked for.
	Paths []names.Path
}

// LifeOf returns the life of the file at p, as far as the history can be read.
func (l *Log) LifeOf(p names.Path) Life {
	l.mu.Lock()
	defer l.mu.Unlock()
	life := Life{Versions: map[content.ID]state.File{}}
	renamesTo := map[names.Path][]rename{}
	for end := math.MaxInt; p != ""; {
		renames, wasRead := renamesTo[p]
		if !wasRead {
			life.addPath(p)
			renames = l.addChangesOf(&life, p, end)
			renamesTo[p] = renames
		}
		last := findLastBefore(renames, end)
		p, end = last.from, last.line
	}
	return life
}

// rename is a line of the history that gives a file a new path.
type rename struct {
	from names.Path
	line int
}

// findLastBefore returns the zero value if no rename is before the line end.
func findLastBefore(renames []rename, end int) rename {
	for _, r := range slices.Backward(renames) {
		if r.line < end {
			return r
		}
	}
	return rename{}
}

// addChangesOf adds the changes of p and of its conflict copies before the line end. It returns those that are renames to p.
func (l *Log) addChangesOf(life *Life, p names.Path, end int) (renames []rename) {
	quoted, _ := json.Marshal(strings.TrimSuffix(string(p), path.Ext(string(p)))) // a string never fails
	stem := quoted[:len(quoted)-1]
	position := 0
	l.file().Read(wire.MetaLineMax, func(line []byte) error { // List reports errors
		var c Change
		position++
		if position >= end || !bytes.Contains(line, stem) || json.Unmarshal(line, &c) != nil || !c.isValid() {
			return nil
		}
		if c.Path != p && index.FindOriginal(c.Path) != p {
			return nil
		}
		for _, file := range []state.File{c.Was, c.Now} {
			if index.IsFile(file.ID) {
				life.Versions[file.ID] = cmp.Or(life.Versions[file.ID], file) // a failed undo enters it again, with another time
			}
		}
		life.addPath(c.Path)
		life.addPath(c.To)
		if c.From != "" && c.Path == p {
			renames = append(renames, rename{c.From, position})
		}
		return nil
	})
	return renames
}

func (l *Life) addPath(p names.Path) {
	if p != "" && !slices.Contains(l.Paths, p) {
		l.Paths = append(l.Paths, p)
	}
}

// Identify returns the only version with this size and time, or zero.
func (l Life) Identify(size, mtime int64) (id content.ID) {
	for _, file := range l.Versions {
		if file.Size != size || file.Time != mtime {
			continue
		}
		if !id.IsZero() {
			return content.ID{}
		}
		id = file.ID
	}
	return id
}
