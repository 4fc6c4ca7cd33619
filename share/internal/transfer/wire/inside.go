package wire

import (
	"errors"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
)

// Values of MetaAnswer.Inside. A peer of an earlier version sends none.
const (
	InsideAll  = "all"  // everything that the asker may see was searched, unless MetaAnswer.Partial is set
	InsidePart = "part" // the time ran out, or a listing could not be read; unknown values mean the same
	InsideBusy = "busy" // only the names of shares were searched
)

// Limits for MetaAnswer.Dirs. They keep the last line of an answer below MetaLineMax.
const (
	DirsMax      = MetaManifestsMax / 2
	EntriesMax   = 100
	PathBytesMax = 12 << 10 // of all paths and names together; JSON may write six bytes for one
)

// Values of MetaAnswer.Error that a search expects from peers that it asks without a hint.
const (
	ErrorVisitor   = "a visitor, who shares nothing"
	ErrorRefused   = "refused"
	ErrorUnknownOp = "unknown op"
)

// Dir has the matching entries of a shared directory, whose manifest is in the same answer.
type Dir struct {
	ID          content.ID `json:"id"`
	Name        string     `json:"name"`
	HasNamesake bool       `json:"has_namesake,omitempty"` // the peer has another share with this name
	Entries     []Entry    `json:"entries"`
}

// Entry is a file, or a subdirectory, which has neither an ID nor a size. Its fields are untrusted.
type Entry struct {
	Path string     `json:"path"`
	Kind names.Kind `json:"kind"`
	ID   content.ID `json:"id,omitzero"`
	Size int64      `json:"size,omitempty"`
}

// DirOf returns a Dir with these entries of a listing.
func DirOf(id content.ID, name names.Name, hasNamesake bool, entries []names.Entry) Dir {
	d := Dir{ID: id, Name: string(name), HasNamesake: hasNamesake}
	for _, e := range entries {
		d.Entries = append(d.Entries, Entry{string(e.Path), e.Kind, e.ID, e.Size})
	}
	return d
}

// AsListed returns e as the entry of a listing. MetaAnswer.CheckDirs says whether it is valid.
func (e Entry) AsListed() names.Entry {
	return names.Entry{Path: names.Path(e.Path), Kind: e.Kind, ID: e.ID, Size: e.Size}
}

// CheckDirs returns an error if the directories in the last line of an answer to OpSearch break the rules.
func (a MetaAnswer) CheckDirs() error {
	count := 0
	for _, d := range a.Dirs {
		for _, e := range d.Entries {
			count++
			parsed, err := names.ParseEntry(names.AppendEntry(nil, e.AsListed()))
			if err != nil || parsed != e.AsListed() {
				return errors.New("its response has an invalid entry")
			}
		}
	}
	if count > EntriesMax {
		return errors.New("its response has too many entries")
	}
	return nil
}
