package index

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
)

// Stamp identifies one change of one path. A run is a period in which one device numbers its changes. It is identified by a
// random number. A device draws a new random run after each start, so that it repeats no stamp, even after it was restored from a
// backup.
type Stamp struct {
	Run    uint64
	Number uint64 // from 1
}

// numberMax is the highest valid number of a stamp. It leaves room to count further.
const numberMax = 1 << 53

// MarshalText returns the run in hexadecimal, a dot, and the number in decimal.
func (s Stamp) MarshalText() ([]byte, error) { return fmt.Appendf(nil, "%x.%d", s.Run, s.Number), nil }

func (s *Stamp) UnmarshalText(text []byte) error {
	run, number, _ := strings.Cut(string(text), ".")
	var badRun, badNumber error
	s.Run, badRun = strconv.ParseUint(run, 16, 64)
	s.Number, badNumber = strconv.ParseUint(number, 10, 64)
	if badRun != nil || badNumber != nil || s.Number == 0 || s.Number > numberMax {
		return fmt.Errorf("invalid stamp %.40q", text)
	}
	return nil
}

func compareStamps(a, b Stamp) int {
	return cmp.Or(cmp.Compare(a.Run, b.Run), cmp.Compare(a.Number, b.Number))
}

// Known is a set of stamps. It maps each run to its highest number, and contains all lower ones as well.
type Known map[uint64]uint64

// Has reports whether k contains s.
func (k Known) Has(s Stamp) bool { return k[s.Run] >= s.Number }

// Add adds stamps, and the earlier ones of their runs.
func (k Known) Add(stamps ...Stamp) {
	for _, s := range stamps {
		k[s.Run] = max(k[s.Run], s.Number)
	}
}

// AddAll adds the stamps of other.
func (k Known) AddAll(other Known) { k.Add(other.Beyond(k)...) }

// Intersect returns the stamps that both sets contain.
func (k Known) Intersect(other Known) Known {
	both := Known{}
	for run, number := range k {
		if shared := min(number, other[run]); shared > 0 {
			both[run] = shared
		}
	}
	return both
}

// Beyond returns the highest stamp of each run in which k has more than other, in no particular order.
func (k Known) Beyond(other Known) (more []Stamp) {
	for run, number := range k {
		if other[run] < number {
			more = append(more, Stamp{run, number})
		}
	}
	return more
}

// Covers reports whether k contains all stamps of other.
func (k Known) Covers(other Known) bool { return len(other.Beyond(k)) == 0 }
