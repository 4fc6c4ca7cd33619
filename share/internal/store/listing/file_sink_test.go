package listing

import (
	"bytes"
	"testing"

	"github.com/p2pshare/p2pshare/share/names"
)

func TestListingGroupsAreKnown(t *testing.T) {
	for _, tt := range []struct {
		index int64
		data  string
		ok    bool
	}{
		{0, "", true}, {0, `{"path":"a"`, true}, {1, `"a"}`, true}, {0, `{"name"`, false}, {0, "ID3", false}, {1, "a\x00b", false},
	} {
		if err := checkGroupIsListing(tt.index, []byte(tt.data)); (err == nil) != tt.ok {
			t.Errorf("group %d, %q: %v", tt.index, tt.data, err)
		}
	}
	if !bytes.HasPrefix(names.AppendEntry(nil, names.Entry{Path: "a", Kind: names.KindDir}), begin) {
		t.Error("a listing does not begin with begin")
	}
}
