package copies

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"io/fs"
	"path"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
)

// Origin says what a copy was downloaded from.
type Origin struct {
	Name      names.Name `json:"name"`
	Part      names.Path `json:"part,omitempty"` // the subdirectory or file that was saved; empty: all
	ID        content.ID `json:"id"`
	Publisher peer.ID    `json:"publisher,omitempty"` // empty: unknown
	Group     string     `json:"group,omitempty"`     // local name of the group that has pinned the name
}

// IsSame reports whether a download is the content that was saved, or another version of it.
func (saved Origin) IsSame(wanted Origin) bool {
	switch {
	case saved.Part != wanted.Part:
		return false
	case saved.ID == wanted.ID:
		return true
	case saved.Name.Digest() != wanted.Name.Digest():
		return false
	case saved.Group != "" || wanted.Group != "":
		return saved.Group == wanted.Group
	}
	return saved.Publisher != "" && saved.Publisher == wanted.Publisher
}

// HasNameOf reports whether a download has the name that was saved, whoever publishes it.
func (saved Origin) HasNameOf(wanted Origin) bool {
	return saved.Part == wanted.Part && saved.Name.Digest() == wanted.Name.Digest()
}

// Follow returns the origin of a copy after the download of wanted. Anybody can publish the same content, and must not gain the right
// to update it.
func (saved Origin) Follow(wanted Origin) Origin {
	if saved.ID == wanted.ID {
		wanted.Publisher = cmp.Or(saved.Publisher, wanted.Publisher)
		wanted.Group = cmp.Or(saved.Group, wanted.Group)
	}
	return wanted
}

// BaseName returns the name that the copy gets unless the user chooses one.
func (saved Origin) BaseName() names.Name {
	if saved.Part == "" {
		return saved.Name
	}
	return names.Name(path.Base(string(saved.Part)))
}

// Record is what downloads have saved at one place.
type Record struct {
	Origin
	Path string `json:"path"`
	// Born is when the folder or file was created, in Unix nanoseconds, or 0 if its disk does not record that. It differs after a
	// restore, on another disk, and if the user has put something else at the path.
	Born int64 `json:"born,omitempty"`
	// BornEarlier has the last other values of Born, the newest first. They belong to copies on other disks, or to deleted ones.
	BornEarlier []int64 `json:"born_earlier,omitempty"`
	// Number is the file number on Windows, where a name passes its birth time on to its next owner; 0: unknown.
	Number uint64 `json:"number,omitempty"`

	// Journal identifies the state of the folder's journal whose files Versions has; see package journal.
	Journal string `json:"journal,omitempty"`
	// GoneAt is when the copy was found missing, in Unix seconds; 0: it was not. It may have been moved.
	GoneAt int64 `json:"gone_at,omitempty"`

	Versions Versions `json:"-"`
	// IsOld is true for the record of release 0.6.0 or earlier, which has no folders, modes or times; see Versions.WithAttrsOf.
	IsOld bool `json:"old,omitempty"`
}

// bornEarlierMax is more than the number of disks that people use in turn.
const bornEarlierMax = 8

// IsOf reports whether a download has saved into the folder or file with this birth time.
func (r Record) IsOf(born int64) bool {
	return born != 0 && (born == r.Born || slices.Contains(r.BornEarlier, born))
}

// IsSucceededBy reports whether the folder with this birth time and number has only inherited the time of the recorded one.
func (r Record) IsSucceededBy(born int64, number uint64) bool {
	return born == r.Born && r.Number != 0 && number != 0 && number != r.Number
}

// ListBornBefore returns BornEarlier for the record that follows r, and has this birth time.
func (r Record) ListBornBefore(born int64) []int64 {
	all := slices.Concat([]int64{r.Born}, r.BornEarlier)
	all = slices.DeleteFunc(all, func(other int64) bool { return other == 0 || other == born })
	return all[:min(len(all), bornEarlierMax)]
}

// Equal reports whether two records are the same.
func (r Record) Equal(other Record) bool {
	hasSameHead := r.Origin == other.Origin && r.Path == other.Path && r.Born == other.Born && r.IsOld == other.IsOld
	hasSameNotes := r.Number == other.Number && r.Journal == other.Journal && r.GoneAt == other.GoneAt
	return hasSameHead && hasSameNotes && slices.Equal(r.BornEarlier, other.BornEarlier) && slices.Equal(r.Versions, other.Versions)
}

// Top is the path of the copy itself, whether it is a folder or a single file.
const Top = "."

// PathHash is the beginning of the SHA-256 of a path in a copy.
type PathHash uint64

// Key is a PathHash, followed by the beginning of a content ID. That ID is zero for a folder, and symlinks.VersionOf for a link.
type Key [24]byte

const pathHashLen = 8

func NewKey(p names.Path, id content.ID) (k Key) {
	hash := sha256.Sum256([]byte(p))
	copy(k[:pathHashLen], hash[:])
	copy(k[pathHashLen:], id[:])
	return k
}

func HashPath(p names.Path) PathHash { return NewKey(p, content.ID{}).Path() }

func (k Key) Path() PathHash { return PathHash(binary.BigEndian.Uint64(k[:])) }

func (k *Key) setPath(p PathHash) { binary.BigEndian.PutUint64(k[:], uint64(p)) }

// Content is the part of a content ID that a Key has.
type Content [len(Key{}) - pathHashLen]byte

func ContentOf(id content.ID) Content { return Content(id[:]) }

func (k Key) Content() Content { return Content(k[pathHashLen:]) }

// IsDir reports whether k is the key of a folder.
func (k Key) IsDir() bool { return k.Content() == Content{} }

// NoTime stands for a modification time that is unknown.
const NoTime = -1

// Version is what the publisher had at one path.
type Version struct {
	Key   Key
	Time  int64       // as in disk.Attrs, or NoTime
	Mode  fs.FileMode // that of a new copy, before the umask; 0: unknown
	Age   uint16      // number of downloads with other versions since it was offered; 0: the last download has offered it
	Marks Marks
}

// Marks say what downloads have done with a version. They are stored, so new ones are only appended.
type Marks uint8

const (
	// Given means that the entry on the disk has got this mode and time last. After an interruption, a path may have two such versions.
	Given Marks = 1 << iota
	// Found means that the content was there before a download wanted it, so the file may be the user's work.
	Found
	// Kept means that a download has set the content aside, or was about to. It is the user's from then on.
	Kept
)

func (v Version) isGiven() bool { return v.Marks&Given != 0 }

func (v Version) isSame(other Version) bool {
	return v.Key == other.Key && v.Time == other.Time && v.Mode == other.Mode
}

// Versions are sorted by the hashes of their paths. SortVersions makes them.
type Versions []Version

// SortVersions sorts in place.
func SortVersions(all []Version) Versions {
	slices.SortFunc(all, func(a, b Version) int { return cmp.Compare(a.Key.Path(), b.Key.Path()) })
	return all
}

// At returns the versions of one path.
func (vs Versions) At(p PathHash) Versions {
	first, _ := slices.BinarySearchFunc(vs, p, func(v Version, p PathHash) int { return cmp.Compare(v.Key.Path(), p) })
	at, _ := vs[first:].cutPath(p)
	return at
}

// cutPath splits off the versions of a path, if vs begins with them.
func (vs Versions) cutPath(p PathHash) (at, rest Versions) {
	end := 0
	for end < len(vs) && vs[end].Key.Path() == p {
		end++
	}
	return vs[:end:end], vs[end:]
}

// Has reports whether there is a version with this path and content.
func (vs Versions) Has(k Key) bool {
	return slices.ContainsFunc(vs.At(k.Path()), func(v Version) bool { return v.Key == k })
}

// WasFound reports whether a version with this path and content has the mark Found.
func (vs Versions) WasFound(k Key) bool {
	return slices.ContainsFunc(vs.At(k.Path()), func(v Version) bool { return v.Key == k && v.Marks&Found != 0 })
}

// HasFileAt reports whether there is a version of a file or link at a path.
func (vs Versions) HasFileAt(p names.Path) bool { return vs.At(HashPath(p)).hasFile() }

func (vs Versions) hasFile() bool {
	return slices.ContainsFunc(vs, func(v Version) bool { return !v.Key.IsDir() })
}

func (vs Versions) hasMark(m Marks) bool {
	return slices.ContainsFunc(vs, func(v Version) bool { return v.Marks&m != 0 })
}

func (vs Versions) filter(keep func(Version) bool) (kept Versions) {
	for _, v := range vs {
		if keep(v) {
			kept = append(kept, v)
		}
	}
	return kept
}

// forEachPath calls visit with the versions of each path that one of two lists has, in order.
func forEachPath(a, b Versions, visit func(p PathHash, inA, inB Versions)) {
	for len(a) > 0 || len(b) > 0 {
		first := a
		if len(a) == 0 || (len(b) > 0 && b[0].Key.Path() < a[0].Key.Path()) {
			first = b
		}
		p := first[0].Key.Path()

		var inA, inB Versions
		inA, a = a.cutPath(p)
		inB, b = b.cutPath(p)
		visit(p, inA, inB)
	}
}
