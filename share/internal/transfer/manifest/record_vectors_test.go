package manifest_test

import (
	"encoding/hex"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// TestVectorsOfPublishers ensures that the keys of publishers' names do not change.
func TestVectorsOfPublishers(t *testing.T) {
	t.Parallel()
	type key struct {
		Publisher peer.ID    `json:"publisher"`
		Name      names.Name `json:"name"`
		Key       string     `json:"key"`
	}
	ann := sharetest.ID(t, sharetest.Key(t, 7))
	sharetest.Vectors(t, "publishers.json", struct {
		About string `json:"about"`
		Keys  []key  `json:"keys"`
	}{"The keys of what a publisher calls something.", []key{{ann, "Report.pdf", hex.EncodeToString(manifest.NameRecordKey(ann, "Report.pdf"))}}})
}
