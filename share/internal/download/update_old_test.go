package download_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/internal/store/copies"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"go.etcd.io/bbolt"
)

// downgradeRecords rewrites the records of saved directories in the format of release 0.6.0. The peer must have stopped.
func (p person) downgradeRecords() {
	db, err := bbolt.Open(filepath.Join(p.Dir(), "catalog.db"), 0o600, nil)
	p.must(err)
	defer db.Close()

	p.must(db.Update(func(tx *bbolt.Tx) error {
		bucket := tx.Bucket([]byte("saved"))
		key, value := bucket.Cursor().First()
		record, _ := copies.DecodeRecord(value)

		var keys []byte
		for _, v := range record.Versions {
			if !v.Key.IsDir() {
				keys = append(keys, v.Key[:]...)
			}
		}
		head, err := json.Marshal(struct {
			copies.Record
			FileCount int `json:"file_count"`
		}{record, len(keys) / len(copies.Key{})})
		p.must(err)
		return bucket.Put(key, append(append(head, '\n'), keys...))
	}))
}

func TestCopyOfAnEarlierReleaseFollowsOnlyThePublisher(t *testing.T) {
	t.Parallel()
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no modes")
	}

	for _, release := range []string{"0.5.0", "0.6.0"} {
		t.Run(release, func(t *testing.T) {
			ann := startPerson(t)
			ann.write("set", "readme=1 key=2 old=3 train/a=4")
			ann.must(os.Chmod(ann.path("set/train"), 0o755))
			ann.must(os.Chmod(ann.path("set/key"), 0o644))
			ann.must(os.Chmod(ann.path("set/readme"), 0o644))
			ann.publishOld("set", "")

			before, stop := librarytest.Start(t, node.Config{NoDHT: true})
			bob := person{before, t}
			o := share.GetOptions{Target: bob.path("set"), NoServe: true}
			bob.mustGet(ann, "set", o)
			stop()
			bob.downgradeRecords()
			if release == "0.5.0" {
				bob.forgetNotes()
			}
			bob.must(os.Chmod(bob.path("set/readme"), 0o664))

			after, _ := librarytest.Start(t, node.Config{NoDHT: true, Dir: before.Dir()})
			upgraded := person{after, t}
			part := o
			part.Include = []string{"readme"}
			upgraded.mustGet(ann, "set", part)

			ann.must(os.Chmod(ann.path("set/train"), 0o700))
			ann.must(os.Chmod(ann.path("set/key"), 0o600))
			ann.publishOld("set", "old=5")
			upgraded.mustGet(ann, "set", o)

			bob.mustHave("set", "key=2 old=5 readme=1 train/a=4")
			bob.mustHaveMode("set/train", 0o700)
			bob.mustHaveMode("set/key", 0o600)
			if info, err := os.Stat(bob.path("set/readme")); err != nil || info.Mode() != 0o664 {
				t.Errorf("readme: %v, %v, want Bob's mode", info, err)
			}
		})
	}
}
