package share

import (
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/report"
	"go.etcd.io/bbolt"
)

// When a restricted share is removed, its restriction is recorded for the files. If that fails, the share
// must stay, because a watched directory could otherwise publish them to everybody.
func TestRemoveKeepsAShareWhoseRestrictionIsNotRecorded(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	p, stop := startPeer(t, node.Config{Dir: home, NoDHT: true})
	s := p.add(t, p.write(t, "diary.txt", []byte("for the family")), AddOptions{Scope: report.Scope{LANOnly: true}})
	stop()
	db, err := bbolt.Open(filepath.Join(home, "catalog.db"), 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	err = db.Update(func(tx *bbolt.Tx) error {
		b, err := tx.CreateBucketIfNotExists([]byte("restricted"))
		if err != nil {
			return err
		}
		return b.Put(append([]byte("id"), s.ID[:]...), []byte("damaged"))
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}

	p, _ = startPeer(t, node.Config{Dir: home, NoDHT: true})
	if removed, err := p.lib.Remove(t.Context(), "diary.txt"); err == nil || len(removed) != 0 {
		t.Fatalf("Remove = %v, %v, want an error", removed, err)
	}
	if shared, err := p.lib.Shares(s.ID); err != nil || !shared {
		t.Errorf("Shares = %v, %v after a failed Remove, want true", shared, err)
	}
}
