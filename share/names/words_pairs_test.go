package names

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/multiformats/go-multihash"
)

func TestPairKey(t *testing.T) {
	// printf 'p2pshare/words/1\0final\0report' | sha256sum
	const want = "5d1c4790370a845e01e4f14ff0f4ab8cdca2f4ba5213dc892948192c4895912c"
	d, err := multihash.Decode(PairOf("report", "final").Key())
	if got := fmt.Sprintf("%x", d.Digest); err != nil || got != want {
		t.Errorf("key of final and report: %s, %v, want %s", got, err, want)
	}
	if PairOf("a", "bc") == PairOf("ab", "c") || PairOf("a", "b") != PairOf("b", "a") {
		t.Error("a pair is not its two words in any order")
	}
}

func TestNamePairs(t *testing.T) {
	for _, tt := range []struct {
		name Name
		want string
	}{
		{"report", ""},
		{"Report report", ""},
		{"Report.PDF", "pdf+report"},
		{"final report.pdf", "final+pdf final+report pdf+report"},
		{"東京大学", "京大+大学 京大+東京 大学+東京"},
		// Only the longest words are used.
		{"aaaaaa b cc ddd eeee fffff", "aaaaaa+cc aaaaaa+ddd aaaaaa+eeee aaaaaa+fffff cc+ddd cc+eeee cc+fffff ddd+eeee ddd+fffff eeee+fffff"},
	} {
		var got []string
		for _, p := range NamePairs(tt.name) {
			got = append(got, p[0]+"+"+p[1])
		}
		slices.Sort(got)
		if s := strings.Join(got, " "); s != tt.want {
			t.Errorf("%q is announced by %s, want %s", tt.name, s, tt.want)
		}
	}
}

func TestQueryPairs(t *testing.T) {
	for _, tt := range []struct{ words, want string }{
		{"report", ""},
		{"report final", "[final report]"},
		{"longest tiny no", "[longest tiny]"},
		{"no tiny longest", "[longest tiny] [no tiny]"},
	} {
		got := strings.Trim(fmt.Sprint(QueryPairs(strings.Fields(tt.words))), "[]")
		if want := strings.Trim(tt.want, "[]"); got != want {
			t.Errorf("%q is looked for by %s, want %s", tt.words, got, want)
		}
	}
}

// TestEveryPairOfAQueryFindsShortNames checks that a name of few words is announced under every pair that a
// query for it uses.
func TestEveryPairOfAQueryFindsShortNames(t *testing.T) {
	name := Name("alpha be gamma.pdf")
	words := Words(name)
	for i := range words {
		for k := range words {
			for _, p := range QueryPairs(slices.Compact([]string{words[i], words[k]})) {
				if !slices.Contains(NamePairs(name), p) {
					t.Errorf("%q is not announced by %q", name, p)
				}
			}
		}
	}
}
