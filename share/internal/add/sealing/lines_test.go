package sealing

import (
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestHashLinesGivesTheContentID(t *testing.T) {
	for _, size := range []int{0, 1, content.GroupSize, content.GroupSize + 1, 2 * content.GroupSize, 3*content.GroupSize - 1} {
		text := sharetest.Bytes(size, "listing")
		lines := slices.Collect(slices.Chunk(text, 1000))
		if got := hashLines(lines, func(b, line []byte) []byte { return append(b, line...) }); got != content.Root(text) {
			t.Errorf("%d bytes have the ID %s, want %s", size, got, content.Root(text))
		}
	}
}
