package inuse

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// Each transaction keeps the table total equal to the sum of the table item.
const (
	schema = `CREATE TABLE item(n, data); CREATE INDEX by_data ON item(data); CREATE TABLE total(n); INSERT INTO total VALUES(0);`
	verify = `PRAGMA integrity_check; SELECT n - (SELECT coalesce(sum(n), 0) FROM item) FROM total; SELECT count(*) FROM item;`

	// halfTransaction is too large for the cache, so that SQLite writes it to the disk before the commit.
	halfTransaction = `PRAGMA cache_size=2; BEGIN; UPDATE item SET n = n + 1, data = randomblob(300);
		INSERT INTO item SELECT 1, randomblob(300) FROM generate_series(1, 200);`
)

func insertItems(count int) string {
	return fmt.Sprintf(`BEGIN; INSERT INTO item SELECT 1, randomblob(300) FROM generate_series(1, %d); UPDATE total SET n = n + %[1]d; COMMIT;`, count)
}

// program is a running sqlite3 that has the database db open.
type program struct {
	t    testing.TB
	root *os.Root
	cmd  *exec.Cmd
	in   io.WriteCloser
	out  *bufio.Reader
}

func startProgram(t testing.TB, pragmas string) *program {
	t.Helper()
	if _, err := exec.LookPath("sqlite3"); err != nil {
		t.Skip("needs the program sqlite3")
	}
	root, err := os.OpenRoot(t.TempDir())
	must(t, err)

	p := &program{t: t, root: root, cmd: exec.Command("sqlite3", "-batch", "-bail", "-init", os.DevNull, filepath.Join(root.Name(), "db"))}
	p.in, err = p.cmd.StdinPipe()
	must(t, err)
	out, err := p.cmd.StdoutPipe()
	must(t, err)
	p.out = bufio.NewReader(out)
	p.cmd.Stderr = p.cmd.Stdout
	must(t, p.cmd.Start())
	t.Cleanup(func() {
		p.crash()
		root.Close()
	})

	p.run("PRAGMA synchronous=off;" + pragmas + schema)
	return p
}

func (p *program) run(sql string) {
	p.t.Helper()
	must(p.t, p.tryRun(sql))
}

func (p *program) tryRun(sql string) error {
	fmt.Fprintf(p.in, "%s\nSELECT 'done';\n", sql) // if the program has ended, reading fails

	for said := ""; ; {
		line, err := p.out.ReadString('\n')
		if said += line; err != nil {
			return fmt.Errorf("sqlite3 has ended with %q", said)
		}
		if strings.TrimSpace(line) == "done" {
			return nil
		}
	}
}

func (p *program) close() {
	p.t.Helper()
	must(p.t, errors.Join(p.in.Close(), p.cmd.Wait()))
}

func (p *program) crash() {
	p.cmd.Process.Kill() // it may have ended already
	p.cmd.Wait()
}

func (p *program) readFolder() map[string]string {
	files := map[string]string{}
	for _, name := range []string{"db", "db-wal", "db-journal"} {
		if data, err := p.root.ReadFile(name); err == nil {
			files[name] = string(data)
		}
	}
	return files
}

func isLive(t testing.TB, root *os.Root, local string) bool {
	info, err := root.Stat(local)
	must(t, err)
	return IsLiveDatabase(root, local, disk.IdentityOf(info))
}

// copyDatabase returns the path of a copy of db.
func copyDatabase(t testing.TB, root *os.Root) (string, error) {
	w, err := os.Create(filepath.Join(t.TempDir(), "copy"))
	must(t, err)
	defer w.Close()
	return w.Name(), CopyDatabase(t.Context(), root, "db", w)
}

// countItems fails unless a database is intact, and has whole transactions.
func countItems(t testing.TB, database string) (count int) {
	t.Helper()
	out, err := runSQL(database, verify)
	if _, errScan := fmt.Sscanf(strings.Join(strings.Fields(string(out)), " "), "ok 0 %d", &count); err != nil || errScan != nil {
		t.Fatalf("the check of the copy says %.300q, %v; want ok, 0 and a number of rows", out, err)
	}
	return count
}

func runSQL(database, sql string) ([]byte, error) {
	return exec.Command("sqlite3", "-batch", "-init", os.DevNull, database, sql).CombinedOutput()
}

func readFile(t testing.TB, path string) []byte {
	t.Helper()
	data, err := os.ReadFile(path)
	must(t, err)
	return data
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestCopyHasExactlyTheCommittedRows(t *testing.T) {
	const wal, exclusive = "PRAGMA journal_mode=wal;", "PRAGMA locking_mode=exclusive;"
	for name, tt := range map[string]struct{ pragmas, last string }{
		"wal":                  {wal, ""},
		"wal, half":            {wal, halfTransaction},
		"wal, rolled back":     {wal, halfTransaction + "ROLLBACK; UPDATE total SET rowid = 2;"},
		"wal, restarted":       {wal, "PRAGMA wal_checkpoint(restart); UPDATE total SET rowid = 2;"},
		"wal, shrunk":          {wal, "CREATE TABLE big AS SELECT zeroblob(300000); PRAGMA wal_checkpoint; DROP TABLE big; VACUUM;"},
		"wal, large pages":     {"PRAGMA page_size=65536;" + wal, ""},
		"wal, exclusive":       {exclusive + wal, halfTransaction},
		"journal":              {"", halfTransaction},
		"journal, in segments": {"PRAGMA synchronous=normal; PRAGMA page_size=512;", halfTransaction},
		"journal, persistent":  {"PRAGMA journal_mode=persist;", halfTransaction},
		"journal, exclusive":   {exclusive + "PRAGMA journal_mode=truncate;", halfTransaction},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := startProgram(t, tt.pragmas)
			p.run(insertItems(20) + insertItems(10) + tt.last)

			var copies []string
			for _, end := range []func(){func() {}, p.crash} {
				end()
				before := p.readFolder()
				copied, err := copyDatabase(t, p.root)
				must(t, err)
				if !isLive(t, p.root, "db") || !maps.Equal(p.readFolder(), before) {
					t.Errorf("IsLiveDatabase = %t; want true, and an unchanged folder", isLive(t, p.root, "db"))
				}
				copies = append(copies, copied)
			}

			original := filepath.Join(p.root.Name(), "db")
			countItems(t, original) // SQLite recovers it
			for i, copied := range copies {
				if !bytes.Equal(readFile(t, copied), readFile(t, original)) {
					t.Errorf("copy %d differs from the database that SQLite has recovered", i)
				}
			}
			if got := countItems(t, copies[0]); got != 30 {
				t.Errorf("the copy has %d rows, want 30", got)
			}
		})
	}
}

func TestUnchangedRowsGiveTheSameBytes(t *testing.T) {
	for _, pragmas := range []string{"PRAGMA journal_mode=wal;", "PRAGMA locking_mode=exclusive;", "PRAGMA journal_mode=persist;"} {
		p := startProgram(t, pragmas)
		p.run(insertItems(30))

		var copies [][]byte
		for _, sql := range []string{"", "PRAGMA wal_checkpoint;", "PRAGMA wal_checkpoint(truncate);", "BEGIN IMMEDIATE;", "DELETE FROM item;"} {
			p.run(sql)
			copied, err := copyDatabase(t, p.root)
			must(t, err)
			copies = append(copies, readFile(t, copied))
		}

		p.close()
		for i, copied := range copies {
			if string(copied) != p.readFolder()["db"] {
				t.Errorf("with %s copy %d differs from the closed database", pragmas, i)
			}
		}
		if isLive(t, p.root, "db") {
			t.Errorf("with %s the closed database is live", pragmas)
		}
	}
}

func TestHalfATransactionWithoutALogIsInUse(t *testing.T) {
	t.Parallel()
	p := startProgram(t, "PRAGMA journal_mode=memory;")
	p.run(insertItems(30) + halfTransaction)
	if _, err := copyDatabase(t, p.root); !errors.Is(err, ErrInUse) || !isLive(t, p.root, "db") {
		t.Errorf("CopyDatabase = %v, IsLiveDatabase = %t; want ErrInUse and true", err, isLive(t, p.root, "db"))
	}
}

func TestOtherFilesAreNoLiveDatabases(t *testing.T) {
	root, err := os.OpenRoot(t.TempDir())
	must(t, err)
	defer root.Close()

	long := strings.Repeat("n", 254)
	must(t, errors.Join(root.WriteFile("stone-wal", []byte("text"), 0o666), root.Mkdir("travel-journal", 0o777)))
	for name, start := range map[string]string{"open": "", "stone": "", "travel": databaseMagic, long: databaseMagic} {
		file, err := root.Create(name)
		must(t, err)
		_, err = file.WriteString(start)
		must(t, errors.Join(err, file.Truncate(4096)))
		if name != "open" {
			file.Close()
		}

		if isLive(t, root, name) {
			t.Errorf("%.10s is a live database", name)
		}
		file.Close()
	}
}

func TestCopyEndsWithItsContext(t *testing.T) {
	p := startProgram(t, "")
	w, err := os.Create(filepath.Join(t.TempDir(), "copy"))
	must(t, err)
	defer w.Close()

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := CopyDatabase(ctx, p.root, "db", w); !errors.Is(err, context.Canceled) {
		t.Errorf("CopyDatabase = %v, want the error of the context", err)
	}
}

// keepWriting runs transactions without a pause, until stop is called. A failed one ends the program, and fails the test.
func (p *program) keepWriting(after string) (stop func()) {
	const change = `BEGIN; UPDATE item SET n = n + 1, data = randomblob(300) WHERE rowid = (SELECT abs(random()) % max(rowid) + 1 FROM item);
		UPDATE total SET n = n + changes(); COMMIT;`

	ctx, cancel := context.WithCancel(p.t.Context())
	var writer sync.WaitGroup
	writer.Go(func() {
		for ctx.Err() == nil {
			if err := p.tryRun(strings.Repeat(change+insertItems(1)+after, 20)); err != nil {
				p.t.Error(err)
				return
			}
		}
	})
	return func() {
		cancel()
		writer.Wait()
	}
}

func TestCopiesBesideABusyWriterAreWhole(t *testing.T) {
	testset.Long(t, "writes without a pause")
	const wal = "PRAGMA journal_mode=wal;"
	for name, tt := range map[string]struct {
		pragmas, after string
		succeeds       bool // the others may be in use
	}{
		"wal":            {wal + "PRAGMA wal_autocheckpoint=20;", "", true},
		"wal, restarts":  {wal, "PRAGMA wal_checkpoint(restart);", true},
		"wal, truncates": {wal, "PRAGMA wal_checkpoint(truncate);", true},
		"wal, exclusive": {"PRAGMA locking_mode=exclusive;" + wal, "", false},
		"journal":        {"PRAGMA cache_size=2;", "", false},
		"persistent":     {"PRAGMA journal_mode=persist;", "", false},
	} {
		t.Run(name, func(t *testing.T) {
			p := startProgram(t, tt.pragmas)
			rows := 1000
			p.run(insertItems(rows))
			defer p.keepWriting(tt.after)()

			busy := 0
			for range testset.Count(0, 25, 150) {
				copied, err := copyDatabase(t, p.root)
				if errors.Is(err, ErrInUse) && !tt.succeeds {
					busy++
					continue
				}
				must(t, err)

				got := countItems(t, copied)
				if got < rows {
					t.Fatalf("the copy has %d rows, and an earlier one had %d", got, rows)
				}
				rows = got
				must(t, os.Remove(copied))
			}
			t.Logf("%d times in use; the last copy has %d rows", busy, rows)
		})
	}
}

// BenchmarkCopyDatabase copies 200 MB beside a writer that never pauses.
func BenchmarkCopyDatabase(b *testing.B) {
	p := startProgram(b, "PRAGMA journal_mode=wal;")
	p.run(insertItems(1000) + "CREATE TABLE big AS SELECT randomblob(1e6) FROM generate_series(1, 200); PRAGMA wal_checkpoint(truncate);")
	defer p.keepWriting("")()

	b.SetBytes(200e6)
	for b.Loop() {
		copied, err := copyDatabase(b, p.root)
		must(b, err)

		b.StopTimer()
		countItems(b, copied)
		must(b, os.Remove(copied))
		b.StartTimer()
	}
}
