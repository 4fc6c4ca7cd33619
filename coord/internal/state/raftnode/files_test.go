package raftnode

import (
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
)

// A follower may apply committed entries before Raft does (AwaitEntry), but its snapshots have Raft's lower
// index. Files must be able to continue from such a snapshot alone.
func TestFilesOfAStateThatIsAheadOfItsSnapshot(t *testing.T) {
	id := pinset.Digest{1}
	header := func(seq uint64) pinset.Header {
		return pinset.Header{Client: pinset.Client{1}, Seq: seq, By: "me", At: 1}
	}
	grace := int64(pinset.GraceMsMin)
	f := &Files{State: pinset.New(), Term: 1}
	for _, c := range []pinset.Command{
		&pinset.Found{Header: header(1), Group: id, Name: "office", Recovery: pinset.Key{1}},
		&pinset.Settings{Header: header(2), Grace: &grace},
	} {
		if r, err := f.Apply(c); err != nil || r.Code != pinset.OK {
			t.Fatalf("%T: %v, %v", c, r, err)
		}
	}
	f.Last-- // the index that Raft uses
	dir := filepath.Join(t.TempDir(), "group")
	if err := f.Create(dir, "me"); err != nil {
		t.Fatal(err)
	}
	again, err := OpenFiles(dir, id)
	if err != nil {
		t.Fatal(err)
	}
	defer again.Close()
	grace++
	if r, err := again.Apply(&pinset.Settings{Header: header(3), Grace: &grace}); err != nil || r.Code != pinset.OK {
		t.Errorf("the next command: %v, %v, want it done", r, err)
	}
}
