package index

import (
	"errors"
	"maps"
)

// Parts puts together news that arrive in parts, also across interruptions. The other device needs no memory of them. It sends the
// versions of each run in the order of their stamps, so the stamps in Got say where to continue. A path that changes between two
// parts gets a stamp that is not in Got, and is sent again. So the sum of the parts is like news from the moment of the last one.
//
// The zero value has no part.
type Parts struct {
	Got Known // the other device has sent all versions with these stamps, or need not send them
	sum News
}

// The errors of Parts.Add.
var (
	ErrPartsOutdated = errors.New("the earlier parts of the index are outdated")
	ErrPartEmpty     = errors.New("a part of the index has nothing new")
)

// Len returns the number of versions that have arrived.
func (ps *Parts) Len() int { return ps.sum.Versions.Len() }

// Add adds the result of NewsPartFor(known, …, ps.Got, …). After the last part it returns the whole news, and otherwise news with More
// set. After the last part or an error, ps is empty.
func (ps *Parts) Add(known Known, part News) (News, error) {
	earlier := *ps
	*ps = Parts{}
	got := earlier.Got
	versions := earlier.sum.Versions
	switch {
	case len(got) == 0 && !part.More:
		return part, nil
	case len(got) == 0:
		got = Known{}
		for run, number := range part.Known {
			if !part.Complete && known[run] > 0 {
				got[run] = min(number, known[run])
			}
		}
	case part.Complete != earlier.sum.Complete || !part.Known.Covers(earlier.sum.Known) || !maps.Equal(part.Forgot, earlier.sum.Forgot):
		return News{}, ErrPartsOutdated // a path may have vanished without a version, or the device was restored from a backup
	}
	advanced := false
	for p, v := range part.Versions.All() {
		advanced = advanced || !got.Has(v.Stamp)
		got.Add(v.Stamp)
		versions.Set(p, v)
	}
	part.Versions = versions
	if !part.More {
		return part, nil
	}
	if !advanced {
		return News{}, ErrPartEmpty
	}
	*ps = Parts{got, part}
	return News{More: true}, nil
}
