package integration

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// makePage returns a page of an encrypted database, which has no readable header.
func makePage(letter string) string { return strings.Repeat(letter, 512) }

// makeWAL returns a write-ahead log that has committed one page.
func makeWAL(page string) string {
	const saltAndChecksum = "saltsaltchecksum"
	return "\x37\x7f\x06\x82\x00\x2d\xe2\x18\x00\x00\x02\x00\x00\x00\x00\x00" + saltAndChecksum + "\x00\x00\x00\x01\x00\x00\x00\x01" + saltAndChecksum + page
}

func TestLogsAndLocksThatCrashesLeave(t *testing.T) {
	t.Parallel()
	const shm = "\x18\xe2\x2d\x00"
	files := with(filler, tree{"read.db": makePage("a"), "closed.db": makePage("a"), "crashed.db": makePage("a"), "plan.odt": "first"})
	ann, bob := startPair(t, files)
	stay := tree{"crashed.db-wal": makeWAL(makePage("b")), "new.db-wal": makeWAL(makePage("b")), ".~lock.plan.odt#": "bob"}
	bob.stop()
	bob.write(with(stay, tree{"read.db-shm": shm, "closed.db-shm": shm, "closed.db-wal": makeWAL(makePage("a"))}))
	must(t, errors.Join(os.WriteFile(bob.path("read.db-wal"), nil, 0o666), os.Chtimes(bob.path(".~lock.plan.odt#"), time.Time{}, time.Now().AddDate(-1, 0, 0))))
	bob.start()
	bob.awaitProblem("crashed.db", "entry.database_log")

	changes := tree{"read.db": makePage("c"), "closed.db": makePage("c"), "plan.odt": "second"}
	ann.write(with(changes, tree{"crashed.db": makePage("c"), "new.db": makePage("c")}))
	bob.awaitProblem("new.db", "entry.orphaned_log")
	want := with(with(files, changes), stay)
	bob.awaitStatus("all other changes, without the logs of replaced databases", func(s share.Synced) bool { return maps.Equal(readTree(bob.dir), want) })
	bob.awaitStatus("the size of the old versions", func(s share.Synced) bool { return s.OldSize == 2*512+int64(len("first")) })
	if got := readTree(ann.dir); len(got) != len(files)+1 {
		t.Errorf("ann has %q, want no logs", slices.Sorted(maps.Keys(got)))
	}
}

func TestSaveOfAnOpenDocumentIsSent(t *testing.T) {
	t.Parallel()
	sharetest.NeedVisibleWriters(t)
	files := with(filler, tree{"Report.docx": "first", "Export.docx": "first"})
	ann, bob := startPair(t, files)
	document, err := os.OpenFile(ann.path("Report.docx"), os.O_RDWR, 0)
	must(t, err)
	defer document.Close()
	ann.write(tree{"~$port.docx": "ann", "Report.docx": "saved"})
	bob.write(tree{"Export.docx": "of bob"})
	files = with(files, tree{"Report.docx": "saved", "Export.docx": "of bob"})
	awaitFiles(t, files, bob)
	awaitFiles(t, with(files, tree{"~$port.docx": "ann"}), ann)
}

func TestChangeThroughAnotherHardLinkIsFound(t *testing.T) {
	testset.Long(t, "waits for the next scan")
	t.Parallel()
	ann, bob := startPair(t, filler)
	link := filepath.Join(t.TempDir(), "link")
	must(t, os.Link(ann.path("1"), link))
	must(t, os.WriteFile(link, []byte("changed"), 0o666))
	awaitFiles(t, with(filler, tree{"1": "changed"}), ann, bob)
}
