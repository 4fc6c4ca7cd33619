package inuse

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// TestDamagedLogsAreReadAsBySQLite cuts or damages real logs, and compares the copy with what SQLite recovers from the same files.
func TestDamagedLogsAreReadAsBySQLite(t *testing.T) {
	for name, pragmas := range map[string]string{"db-wal": "PRAGMA journal_mode=wal;", "db-journal": "PRAGMA synchronous=normal;"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			seed := testset.Seed()
			random := rand.New(rand.NewPCG(seed, 0))

			p := startProgram(t, "PRAGMA page_size=512;"+pragmas)
			p.run(insertItems(20) + insertItems(20) + insertItems(20) + insertItems(20) + halfTransaction)
			p.crash()
			files := p.readFolder()

			for round := range testset.Count(6, 100, 3000) {
				log := []byte(files[name])
				switch at := 512 + random.IntN(len(log)/2); random.IntN(3) {
				case 0:
					log = log[:at]
				case 1:
					log[at] ^= 1 << random.IntN(8)
				case 2:
					clear(log[at : at+512])
				}
				must(t, errors.Join(p.root.RemoveAll("db-shm"), p.root.WriteFile("db", []byte(files["db"]), 0o666), p.root.WriteFile(name, log, 0o666)))

				copied, err := copyDatabase(t, p.root)
				must(t, err)
				original := filepath.Join(p.root.Name(), "db")
				runSQL(original, "PRAGMA schema_version") // it recovers; a damaged journal leaves a damaged database
				if !bytes.Equal(readFile(t, copied), readFile(t, original)) {
					t.Fatalf("seed %d, round %d: the copy differs from the database that SQLite has recovered", seed, round)
				}
			}
		})
	}
}

// FuzzLogs checks that no log makes a copy fail in another way than being in use, or makes it much larger than its sources.
func FuzzLogs(f *testing.F) {
	const undo = undoMagic + "\xff\xff\xff\xff\x00\x00\x00\x00"
	const sizes = "\x00\x00\x00\x20\x00\x00\x02\x00\x00\x00\x00\x00"
	f.Add([]byte(undo + "\x00\x00\x00\x01" + sizes + "\x00\x00\x00\x01" + string(make([]byte, 516))))
	f.Add([]byte(undo + "\xff\xff\xff\xff" + sizes))
	f.Add([]byte(undo + "\x00\x00\x00\x01" + sizes + undoMagic))
	f.Add([]byte("\x37\x7f\x06\x82\x00\x2d\xe2\x18\x00\x00\x02\x00"))

	f.Fuzz(func(t *testing.T, log []byte) {
		root, err := os.OpenRoot(t.TempDir())
		must(t, err)
		defer root.Close()
		must(t, errors.Join(root.WriteFile("db", make([]byte, 1024), 0o666), root.WriteFile("db-wal", log, 0o666), root.WriteFile("db-journal", log, 0o666)))

		isCheckpointed(root, "db")
		copied, err := copyDatabase(t, root)
		if errors.Is(err, ErrInUse) {
			return
		}
		info, errStat := os.Stat(copied)
		must(t, errors.Join(err, errStat))
		if info.Size() > int64(1024+len(log)+pageSizeMax) {
			t.Errorf("a log of %d bytes gives a copy of %d", len(log), info.Size())
		}
	})
}
