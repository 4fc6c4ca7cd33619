package share

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/node"
)

// Other peers take the manifest with the highest sequence number for the meaning of a name.
func TestAudienceOfAnOlderShareLeavesTheNameToTheNewer(t *testing.T) {
	t.Parallel()
	ann, _ := startPeer(t, node.Config{})
	older := filepath.Join(t.TempDir(), "tax.pdf")
	newer := filepath.Join(t.TempDir(), "tax.pdf")
	for _, path := range []string{older, newer} {
		if err := os.WriteFile(path, []byte(path), 0o644); err != nil {
			t.Fatal(err)
		}
		ann.add(t, path, AddOptions{})
	}

	if _, err := ann.lib.ChangeAudience(t.Context(), older, AudienceOptions{Scope: Scope{Unlisted: true}}); err != nil {
		t.Fatal(err)
	}
	changed, _, _ := ann.lib.catalog.ByPath(older)
	twin, _, _ := ann.lib.catalog.ByPath(newer)
	if !changed.Scope.Unlisted || !twin.Scope.Public() || twin.Seq <= changed.Seq {
		t.Errorf("the older share has %+v and the number %d, the newer %+v and %d", changed.Scope, changed.Seq, twin.Scope, twin.Seq)
	}
}
