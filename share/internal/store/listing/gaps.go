package listing

import (
	"io"

	"github.com/p2pshare/p2pshare/share/internal/store/gaps"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

// gapsMax limits the memory for the gaps of one directory.
const gapsMax = 1 << 20

// Gaps returns the gaps in attributes. It reads only their lines. If f is nil, there are none.
func (f *File) Gaps() ([]report.PinGap, error) {
	if f == nil {
		return nil, nil
	}
	return ReadGaps(io.NewSectionReader(f.file, 0, f.size))
}

// ReadGaps is like File.Gaps, for attributes that are not in a File.
func ReadGaps(attrs *io.SectionReader) (list []report.PinGap, _ error) {
	r := io.NewSectionReader(attrs, 0, attrs.Size())
	if err := seekNearPath(r, r.Size(), string(gaps.FirstLine), attrsPath); err != nil {
		return nil, err
	}

	for line, err := range disk.ReadAttrs(r) {
		if err != nil {
			return nil, err
		}
		if line.Path >= gaps.AfterLines || len(list) == gapsMax {
			break
		}
		if g, ok := gaps.ParseLine(line); ok {
			list = append(list, g)
		}
	}
	return list, nil
}
