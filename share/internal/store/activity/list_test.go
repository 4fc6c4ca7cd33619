package activity

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/share/report"
)

func openList(dir string, on bool) *List { return Open(dir, on, slog.New(slog.DiscardHandler)) }

func message(text string) report.Activity {
	return DescribeReceived(report.Offer{ID: "offer", Text: text}, nil, nil)
}

func expectRows(t *testing.T, l *List, want int) []report.Activity {
	t.Helper()
	rows, err := l.Rows()
	if err != nil || len(rows) != want {
		t.Fatalf("got %d rows and %v, want %d", len(rows), err, want)
	}
	return rows
}

func TestUploadsDoNotDisplaceMessages(t *testing.T) {
	l := openList(t.TempDir(), true)
	l.Put(message("the password"))
	for i := range rowsMax + 10 {
		l.Add(DescribeUpload("", fmt.Sprint(i), report.Share{Name: "talk.mp4"}, 1))
	}
	if rows := expectRows(t, l, rowsMax+1); rows[rowsMax].Text != "the password" || rows[rowsMax-1].Browser != "10" {
		t.Errorf("the oldest rows are %+v", rows[rowsMax-1:])
	}
}

func TestFileIsPrivateAndStaysShort(t *testing.T) {
	l := openList(t.TempDir(), true)
	for range 300 {
		l.Add(DescribeBrowserFile("10.0.0.2", filepath.Join(strings.Repeat("d", 3000), "photo.jpg"), 2, nil))
	}
	rows, _ := l.Rows()
	files := 0
	for _, a := range rows { // two, if an hour has begun meanwhile
		files += a.Count
		if a.Size != int64(2*a.Count) || len(a.Items) != min(a.Count, report.OfferItemsShown) {
			t.Errorf("%d files have %d bytes and %d items", a.Count, a.Size, len(a.Items))
		}
	}
	info, err := os.Stat(l.path)
	if err != nil || files != 300 || len(rows) > 2 || info.Size() > 3*growthMin || (runtime.GOOS != "windows" && info.Mode() != 0o600) {
		t.Errorf("%d files in %d rows; the file is %+v, %v", files, len(rows), info, err)
	}
}

func TestRetriesHaveOneRow(t *testing.T) {
	l := openList(t.TempDir(), true)
	o := report.Offer{ID: "offer", Count: 2, Items: []report.OfferItem{{Name: "a"}, {Name: "b"}}}
	saved := []report.Got{{Name: "a", Path: "/a"}, {Name: "b", Path: "/b"}}
	for i, step := range []struct {
		saved  int
		err    error
		want   report.ActivityOutcome
		writes int64
	}{
		{0, report.ErrUnreachable, report.OutcomeFailed, 1}, {0, report.ErrUnreachable, report.OutcomeFailed, 1},
		{1, report.ErrNoSpace, report.OutcomePartial, 2}, {2, nil, report.OutcomeDone, 3}, {0, report.ErrNotFound, report.OutcomeDone, 4},
	} {
		l.Put(DescribeReceived(o, saved[:step.saved], step.err))
		if a := expectRows(t, l, 1)[0]; a.Outcome != step.want || len(a.Items) != 2 || l.Revision() != step.writes {
			t.Errorf("attempt %d: %+v after %d writes, want %+v", i, a, l.Revision(), step)
		}
	}
}

func TestDamageKeepsTheIntactRows(t *testing.T) {
	for name, c := range map[string]struct {
		old, damaged string
		rows         int
	}{"header": {`{"v"`, "\x00", 3}, "version": {`"v":1`, `"v":2`, 3}, "row": {`"one"`, `"on`, 2}, "end": {"two\"}\n", "t", 2}} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			l := openList(dir, true)
			l.Put(message("one"))
			l.Put(message("two"))
			data, _ := os.ReadFile(l.path)
			if err := os.WriteFile(l.path, []byte(strings.Replace(string(data), c.old, c.damaged, 1)), 0o600); err != nil {
				t.Fatal(err)
			}
			l = openList(dir, true)
			l.Put(message("three"))
			expectRows(t, l, c.rows)
			before, _ := os.ReadDir(dir)
			err := l.Clear()
			if after, _ := os.ReadDir(dir); err != nil || len(before) != 2 || len(after) != 1 {
				t.Errorf("files before Clear: %v; after it: %v, %v; want a damaged copy only before", before, after, err)
			}
			l.Put(message("three")) // a retry
			expectRows(t, l, 0)
		})
	}
}

func TestHiddenPeriodsSurviveRestarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		covered := map[time.Time]bool{}
		passTime := func(want bool) {
			covered[time.Now().Add(time.Minute)] = want
			time.Sleep(time.Hour)
		}
		passTime(false)
		if err := openList(dir, true).Clear(); err != nil {
			t.Fatal(err)
		}
		for i, on := range []bool{true, false, false, true, false} {
			openList(dir, on).Put(message(fmt.Sprint(i)))
			passTime(on)
		}
		l := openList(dir, false)
		expectRows(t, l, 2)
		for at, want := range covered {
			if l.Covers(at) != want {
				t.Errorf("Covers(%v) = %v", at, !want)
			}
		}
	})
}

func TestDownloadRowHasNoSecrets(t *testing.T) {
	const mirror = "https://ann:secret@files.example/secret?key=secret"
	got := report.Got{Name: "a", Sources: []report.SourceStat{{Mirror: mirror}}}
	a := DescribeDownload(report.GetOptions{}, got, fmt.Errorf("%s: %w", mirror, report.ErrCorrupt))
	if strings.Contains(fmt.Sprint(a), "secret") || a.Mirror != "files.example" || a.Reason != "integrity" {
		t.Errorf("the row is %+v", a)
	}
}

func TestFailedRowHasItsCause(t *testing.T) {
	o := report.Offer{Count: 2}
	if a := DescribeReceived(o, nil, &report.MissingError{First: report.ErrNoSpace}); a.Reason != "no_space" {
		t.Errorf("a missing item: %+v", a)
	}
	if a := DescribeReceived(o, nil, fmt.Errorf("a secret link: %w", syscall.EROFS)); a.Cause != syscall.EROFS.Error() {
		t.Errorf("an error of the system: %+v", a)
	}
}

func TestStepThatContinuesAfterClearingHasARowWithoutDetails(t *testing.T) {
	l := openList(t.TempDir(), true)
	if err := l.Clear(); err != nil {
		t.Fatal(err)
	}
	step := report.SyncStep{Began: time.Now().Add(-time.Minute), Ended: time.Now().Add(time.Second), Added: 2, First: []report.SyncChange{{Path: "secret"}}}
	if rows := l.SummarizeSteps(report.SyncHistory{Steps: []report.SyncStep{step}}); len(rows) != 1 || rows[0].Changes.Paths != nil {
		t.Errorf("got %+v", rows)
	}
}

func TestOnlyTheNextProcessSeesAnUnfinishedTransfer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		o := report.Offer{Count: 1}
		l := openList(dir, true)
		end := l.PutIfKilled(DescribeReceived(o, nil, context.Canceled))
		expectRows(t, openList(dir, true), 0)
		time.Sleep(2 * unfinishedAfter)
		expectRows(t, l, 0)
		expectRows(t, openList(dir, true), 1)
		end()
		l.Put(DescribeReceived(o, nil, nil))
		if a := expectRows(t, l, 1)[0]; a.Outcome != report.OutcomeDone {
			t.Errorf("got %+v", a)
		}
	})
}

func TestRemovedRowOfAFolderReturnsOnlyWithANewChange(t *testing.T) {
	dir := t.TempDir()
	log := slog.New(slog.DiscardHandler)
	l := Open(dir, true, log)
	at := time.Now()
	history := report.SyncHistory{Steps: []report.SyncStep{{Began: at, Ended: at, Added: 5}}}
	if _, err := l.Remove(l.SummarizeSteps(history)[0].ID); err != nil {
		t.Fatal(err)
	}
	later := time.Now().Add(time.Second)
	history.Steps = append(history.Steps, report.SyncStep{Began: later, Ended: later, Added: 1})
	if rows := Open(dir, true, log).SummarizeSteps(history); len(rows) != 1 || rows[0].Changes.Added != 1 {
		t.Errorf("rows = %+v, want only the new change", rows)
	}
}

func TestAnotherFileOfTheSameSizeCountsAsChanged(t *testing.T) {
	path := filepath.Join(t.TempDir(), "report.txt")
	if err := os.WriteFile(path, []byte("May"), 0o666); err != nil {
		t.Fatal(err)
	}
	downloaded := DescribeDownload(report.GetOptions{}, report.Got{Kind: "file", Path: path, Size: 3}, nil).Items[0]
	uploaded := DescribeBrowserFile("10.0.0.2", path, 3, nil).Items[0]
	for shift, want := range map[time.Duration]bool{0: false, time.Second: false, time.Hour: true, -time.Hour: true} {
		if err := os.Chtimes(path, time.Time{}, downloaded.Modified.Add(shift)); err != nil {
			t.Fatal(err)
		}
		now, err := os.Stat(path)
		if err != nil || HasChanged(downloaded, now) != want || HasChanged(uploaded, now) != want {
			t.Errorf("with a time that differs by %v, HasChanged is not %v (error: %v)", shift, want, err)
		}
	}
}
