package links

import (
	"net/netip"
	"testing"
)

func TestResumedDownloadIsWhole(t *testing.T) {
	cut := func(number, first, end int64) sentRange { return sentRange{byteRange{first, end}, number, false} }
	rest := func(number, first int64) sentRange { return sentRange{byteRange{first, 100}, number, true} }
	for name, c := range map[string]struct {
		ended []sentRange
		whole bool
	}{
		"resumed twice":           {[]sentRange{cut(1, 0, 40), cut(2, 30, 80), rest(3, 70)}, true},
		"the cut is noticed late": {[]sentRange{rest(2, 30), cut(1, 0, 40)}, true},
		"a gap":                   {[]sentRange{cut(1, 0, 40), rest(2, 41)}, false},
		"the end came first":      {[]sentRange{rest(1, 30), cut(2, 0, 40)}, false},
	} {
		var item loadedItem
		for _, r := range c.ended {
			item.addRange(r, 100)
		}
		if item.whole != c.whole {
			t.Errorf("%s: whole is %v", name, item.whole)
		}
	}
}

func TestEachCompleteDownloadCounts(t *testing.T) {
	const guests = 2 * loadersMax
	told := 0
	loads := newLinkLoads(1, func(netip.Addr) { told++ })
	for i := range guests {
		loads.recordDownload(netip.AddrFrom4([4]byte{10, 0, 0, byte(i)}), func(g *linkLoad) { g.hasLooked = true })
		loads.recordDownload(netip.AddrFrom4([4]byte{10, 0, 1, byte(i)}), func(g *linkLoad) { g.items[0].whole = true })
	}
	if told != guests || len(loads.by) != guests+loadersMax {
		t.Errorf("%d downloads were reported and %d addresses kept, want %d and %d", told, len(loads.by), guests, guests+loadersMax)
	}
}
