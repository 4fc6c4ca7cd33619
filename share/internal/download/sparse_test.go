package download_test

import (
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/bitfield"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// After an interrupted download of a sparse image, the zeros that have arrived are not downloaded again, and
// those after the last data still are.
func TestZerosThatHaveComeAreNotFetchedAgain(t *testing.T) {
	t.Parallel()
	const size = 10 * content.GroupSize
	data := []byte("something")
	o := content.NewOutboard(size)
	for i := range o.Groups() {
		group := make([]byte, content.GroupSize)
		if i == 0 || i == 4 || i == 6 {
			copy(group, data)
		}
		o.SetGroup(i, group)
	}
	for _, c := range []struct {
		name          string
		written, want []int64
	}{
		{"nothing had come", nil, nil},
		{"up to the second data", []int64{0, 4}, []int64{0, 1, 2, 3, 4}},
		{"data that is missing in between is looked at, and found wrong", []int64{6}, []int64{0, 1, 2, 3, 4, 5, 6}},
	} {
		got, want := bitfield.New(o.Groups()), bitfield.New(o.Groups())
		for _, i := range c.written {
			got.Set(i)
		}
		for _, i := range c.want {
			want.Set(i)
		}
		disk.ZeroRuns(got, size, content.GroupSize, func(i int64, data []byte) bool { return o.VerifyGroup(i, data) == nil })
		for i := range o.Groups() {
			if got.Has(i) != want.Has(i) {
				t.Errorf("%s: group %d is looked at: %v, want %v", c.name, i, got.Has(i), want.Has(i))
			}
		}
	}
}
