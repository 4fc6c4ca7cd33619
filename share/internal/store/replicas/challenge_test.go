package replicas

import (
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
)

func TestPickPartIsByGroups(t *testing.T) {
	parts := parseListingPart([]byte("ize\":12}\n" +
		string(names.AppendEntry(nil, names.Entry{Path: "a", Kind: names.KindFile, ID: content.Root(nil), Size: 1})) +
		string(names.AppendEntry(nil, names.Entry{Path: "b", Kind: names.KindDir})) +
		string(names.AppendEntry(nil, names.Entry{Path: "c", Kind: names.KindFile, ID: content.Root(nil), Size: 99 << 18})) +
		`{"path":"d","ki`))
	if len(parts) != 2 {
		t.Fatalf("parseListingPart = %v, want two files", parts)
	}
	large := 0
	for range 1000 {
		if pickWeightedRandomFile(parts).Size > 1 {
			large++
		}
	}
	if large < 950 {
		t.Errorf("of 100 groups 99 are in one file, and it was picked %d times of 1000", large)
	}
}
