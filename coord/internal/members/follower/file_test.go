package follower

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

func TestDamagedCacheIsNotRead(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, name := range []string{namesFileName, pinsFileName} {
		cached := cachedAnswers{Names: map[string]cachedName{"report": {Binding: &pinset.Binding{Name: "report", Size: 7}, Index: 3, At: 1}}}
		if err := writeChecksummed(dir, name, cached); err != nil {
			t.Fatal(err)
		}
		var again cachedAnswers
		if err := readCacheFile(dir, name, &again); err != nil || *again.Names["report"].Binding != *cached.Names["report"].Binding {
			t.Fatalf("read again: %+v, %v", again, err)
		}
		path := filepath.Join(dir, name)
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for i := range data {
			for bit := i % 8; bit < 8; bit += testset.Count(8, 1, 1) {
				flipped := append([]byte(nil), data...)
				flipped[i] ^= 1 << bit
				if err := os.WriteFile(path, flipped, 0o600); err != nil {
					t.Fatal(err)
				}
				var k cachedAnswers
				err := readCacheFile(dir, name, &k)
				if err == nil && !strings.EqualFold(string(data), string(flipped)) {
					t.Fatalf("bit %d of byte %d flipped: the file is accepted", bit, i)
				}
			}
		}
	}
}
