package coord

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/node/nodetest"
)

// A peer that can't read the list of its groups does not start without them.
func TestOpenReportsAnUnreadableDirectory(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, record.Dir), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(nodetest.New(t, 1)[0], Config{Dir: dir}); err == nil {
		t.Error("Open succeeds though the directory of the groups is a file")
	}
}
