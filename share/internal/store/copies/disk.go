package copies

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"io/fs"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
)

// A record is stored as a line of JSON with its head, followed by its versions. All numbers are big-endian.
//
//	format 2   key(24) time(8) mode(2) age(2) marks(1) for each version
//	no format  three sorted lists of keys: the last download's files, those of earlier ones, and the found ones among both
//
// For a single file, releases up to 0.6.0 have stored only its content ID.
const (
	format     = 2
	keyLen     = len(Key{})
	versionLen = keyLen + 8 + 2 + 2 + 1
)

type head struct {
	Record
	Format int `json:"format,omitempty"`

	// Only without a format.
	FileCount  int `json:"file_count,omitempty"`
	FoundCount int `json:"found_count,omitempty"`
}

// Encode returns the stored form of a record.
func (r Record) Encode() []byte {
	text, _ := json.Marshal(head{Record: r, Format: format}) // all of its values can be encoded
	b := make([]byte, 0, len(text)+1+len(r.Versions)*versionLen)
	b = append(append(b, text...), '\n')

	for _, v := range r.Versions {
		b = append(b, v.Key[:]...)
		b = binary.BigEndian.AppendUint64(b, uint64(v.Time))
		b = binary.BigEndian.AppendUint16(b, uint16(v.Mode))
		b = binary.BigEndian.AppendUint16(b, v.Age)
		b = append(b, byte(v.Marks))
	}
	return b
}

// DecodeHead is like DecodeRecord, but leaves out the versions.
func DecodeHead(value []byte) (Record, bool) {
	h, _, ok := cutHead(value)
	return h.Record, ok
}

func cutHead(value []byte) (h head, versions []byte, ok bool) {
	text, versions, _ := bytes.Cut(value, []byte{'\n'})
	if json.Unmarshal(text, &h) != nil {
		return head{}, nil, false
	}

	if h.Format == 0 {
		h.IsOld = true
		return h, versions, min(h.FileCount, h.FoundCount) >= 0 && h.FileCount <= len(versions)/keyLen-h.FoundCount
	}
	return h, versions, h.Format == format && len(versions)%versionLen == 0
}

// DecodeRecord returns false for a record that is missing, damaged or of a later format.
func DecodeRecord(value []byte) (Record, bool) {
	if len(value) == len(content.ID{}) {
		return NewOldFileRecord(content.ID(value)), true
	}

	h, encoded, ok := cutHead(value)
	switch {
	case !ok:
		return Record{}, false
	case h.Format == 0:
		h.Versions = decodeOldVersions(h, encoded)
		return h.Record, true
	}

	h.Versions = make(Versions, 0, len(encoded)/versionLen)
	for b := range slices.Chunk(encoded, versionLen) {
		h.Versions = append(h.Versions, Version{
			Key:   Key(b),
			Time:  int64(binary.BigEndian.Uint64(b[keyLen:])),
			Mode:  fs.FileMode(binary.BigEndian.Uint16(b[keyLen+8:])),
			Age:   binary.BigEndian.Uint16(b[keyLen+10:]),
			Marks: Marks(b[keyLen+12]),
		})
	}
	return h.Record, true
}

// NewOldFileRecord returns the record of a single file of which only the content is known.
func NewOldFileRecord(id content.ID) Record {
	return Record{Origin: Origin{ID: id}, Versions: Versions{{Key: NewKey(Top, id), Time: NoTime, Marks: Given}}, IsOld: true}
}

func decodeOldVersions(h head, encoded []byte) Versions {
	keyAt := func(i int) Key { return Key(encoded[i*keyLen:]) }
	count := len(encoded)/keyLen - h.FoundCount
	isFound := map[Key]bool{}
	for i := range h.FoundCount {
		isFound[keyAt(count+i)] = true
	}

	all := make([]Version, count)
	for i := range all {
		all[i] = Version{Key: keyAt(i), Time: NoTime, Marks: Given}
		if i >= h.FileCount {
			all[i].Age = 1
		}
		if isFound[all[i].Key] {
			all[i].Marks |= Found
		}
	}
	return SortVersions(all)
}
