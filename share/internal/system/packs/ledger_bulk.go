package packs

import (
	"encoding/binary"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/seal"
)

// The parts and files are nearly all of a ledger. For them, package gob took a tenth of the processor time of a version.

const (
	partRecordLen = 80
	fileRecordLen = 32 + disk.IdentityLen + 13 // without the paths and the parts
)

// MeasureBulk returns the length of what AppendBulk appends.
func (l *Ledger) MeasureBulk() int {
	size := 8 + len(l.Parts)*partRecordLen
	for _, f := range l.Files {
		size += fileRecordLen + len(f.Path) + len(f.Local) + 4*len(f.Parts)
	}
	return size
}

// AppendBulk appends l.Parts and l.Files.
func (l *Ledger) AppendBulk(b []byte) []byte {
	b = appendNumbers(b, len(l.Parts), len(l.Files))
	for _, p := range l.Parts {
		b = append(b, p.ID[:]...)
		b = append(b, p.Key[:]...)
		b = appendNumbers(b, uint32(p.Pack), p.Offset, p.Length, p.Size)
	}

	for _, f := range l.Files {
		b = append(b, f.ID[:]...)
		b = f.Identity.Append(b)
		b = appendNumbers(b, len(f.Path), len(f.Local), len(f.Parts))
		b, _ = binary.Append(b, binary.BigEndian, f.IsOnDisk) // it has a fixed size
		b = append(b, f.Path...)
		b = append(b, f.Local...)
		b = appendNumbers(b, f.Parts...)
	}
	return b
}

func appendNumbers[N int | int32 | uint32](b []byte, numbers ...N) []byte {
	for _, n := range numbers {
		b = binary.BigEndian.AppendUint32(b, uint32(n))
	}
	return b
}

// DecodeBulk sets l.Parts and l.Files from exactly the output of AppendBulk, and reports whether they are valid. l.Packs must be set.
func (l *Ledger) DecodeBulk(b []byte) (isValid bool) {
	if len(b) < 8 {
		return false
	}
	number := func(at int) int64 { return int64(binary.BigEndian.Uint32(b[at:])) }
	parts, files := number(0), number(4)
	b = b[8:]
	if parts*partRecordLen+files*fileRecordLen > int64(len(b)) {
		return false
	}

	l.Parts = make([]Part, parts)
	for i := range l.Parts {
		if number(64) >= int64(len(l.Packs)) || number(76) > partMax {
			return false
		}
		l.Parts[i] = Part{content.ID(b), seal.Key(b[32:]), int32(number(64)), uint32(number(68)), uint32(number(72)), uint32(number(76))}
		b = b[partRecordLen:]
	}

	l.Files = make([]File, files)
	for i := range l.Files {
		if len(b) < fileRecordLen {
			return false
		}
		f := File{ID: content.ID(b), Identity: disk.DecodeIdentity(b[32:]), IsOnDisk: b[84] != 0}
		pathLen, localLen, count := number(72), number(76), number(80)
		b = b[fileRecordLen:]
		if pathLen+localLen+4*count > int64(len(b)) {
			return false
		}

		f.Path = names.Path(b[:pathLen])
		f.Local = string(b[pathLen:][:localLen])
		b = b[pathLen+localLen:]
		for range count {
			if number(0) >= parts {
				return false
			}
			f.Parts = append(f.Parts, int32(number(0)))
			b = b[4:]
		}
		l.Files[i] = f
	}
	return len(b) == 0
}
