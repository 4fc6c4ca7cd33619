package links

import "testing"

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
