package placing

import (
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func openTestBatch(t *testing.T) *Batch {
	root, err := os.OpenRoot(t.TempDir())
	must(t, err)
	b := &Batch{Archive: Archive{Root: root, Old: &catalog.OldVersions{}}, Now: time.Now(), Saved: func(*Target, *content.Outboard, catalog.Origin) {}}
	must(t, b.Open())
	t.Cleanup(func() { b.Close(); root.Close() })
	return b
}

// keepVersion makes an old version of the given size, which begins with text and was written at the given minute.
func keepVersion(t *testing.T, b *Batch, local, text string, size, minute int, own bool) {
	t.Helper()
	must(t, b.Root.MkdirAll(path.Dir(local), 0o700))
	must(t, b.Root.WriteFile(local, []byte(text+strings.Repeat(" ", size-len(text))), 0o600))
	must(t, b.Root.Chtimes(local, time.Time{}, time.Unix(1e9+60*int64(minute), 0)))
	_, err := b.MoveToOld(local, own)
	must(t, err)
}

func listVersions(b *Batch) (texts []string) {
	for _, v := range b.listExpiring() {
		data, _ := b.Root.ReadFile(oldPath(v.dir, v.local))
		texts = append(texts, strings.TrimSpace(string(data)))
	}
	return texts
}

func TestOldVersionsAreThinnedOut(t *testing.T) {
	for size, want := range map[int]int{10: versionsMax, largeSize + 1: largeVersionsMax} {
		b := openTestBatch(t)
		for _, minute := range []int{0, 1, 2, 3, 200, 201, 202, 203, 204} {
			keepVersion(t, b, "dir/mail", fmt.Sprint(minute), size, minute, false)
			keepVersion(t, b, "own", "mine", 4, minute, true)
		}
		got := listVersions(b)
		if len(got) != want || got[0] != "0" || got[want-1] != "204" || !slices.Contains(got, "3") {
			t.Errorf("versions of %d bytes: %q; want %d, with the first, the longest-lived and the newest", size, got, want)
		}
		if got, want := MeasureOld(b.Root), int64(want*size+9*4); got != want {
			t.Errorf("MeasureOld = %d, want %d with all of the user's own files", got, want)
		}
	}
}

func TestOldFileAndDirectoryOfOneName(t *testing.T) {
	b := openTestBatch(t)
	keepVersion(t, b, "a", "file", 9, 0, false)
	keepVersion(t, b, "a/b/c", "below", 9, 1, false)
	must(t, b.Root.RemoveAll("a"))
	keepVersion(t, b, "a", "again", 9, 2, false)
	if got := listVersions(b); !slices.Equal(got, []string{"file", "below", "again"}) {
		t.Errorf("old versions: %q, want all three", got)
	}
}

func TestOrderInWhichOldVersionsGiveWay(t *testing.T) {
	b := openTestBatch(t)
	today := b.Now
	b.Now = today.Add(-72 * time.Hour)
	keepVersion(t, b, "mail", "longest", 9, -1000, false)
	b.Now = today.Add(-48 * time.Hour)
	keepVersion(t, b, "mail", "aged", 9, 0, false)
	b.Now = today
	b.Old.Clock = today
	b.Targets = []*Target{{Local: "mail"}}
	for i, text := range []string{"first", "between", "newest"} {
		keepVersion(t, b, "mail", text, 9, i, false)
	}
	keepVersion(t, b, "other", "early", 9, 0, false)
	keepVersion(t, b, "other", "late", 9, 1, false)
	keepVersion(t, b, "own", "mine", 9, 0, true)
	writeAt(t, b, "mail", "current", time.Unix(1e9+3*60, 0))
	for _, want := range []string{"longest aged first early late newest", "longest first early late newest", "longest first early late", "longest first early late"} {
		b.deleteVersions(b.listDispensable(b.listExpiring(), b.Targets), 1)
		if got := strings.Join(listVersions(b), " "); got != want {
			t.Errorf("%q are left, want %q", got, want)
		}
	}
}

// replaceFile replaces the file "config" as an update does.
func replaceFile(t *testing.T, b *Batch, text string) error {
	info, err := b.Root.Lstat("config")
	must(t, err)
	b.Leaving["config"] = &Source{Path: "config", At: "config", Found: disk.IdentityOf(info), Read: time.Now()}
	must(t, b.Root.WriteFile("staged", []byte(text), 0o600))
	return b.placeFile(t.Context(), "staged", &Target{Local: "config"}, nil, catalog.Written)
}

func TestReplacedFileIsNeverMissing(t *testing.T) {
	sharetest.NeedExchange(t)
	b := openTestBatch(t)
	must(t, errors.Join(b.Root.WriteFile("config", nil, 0o600), b.Root.WriteFile("staged", nil, 0o600)))
	if err := disk.Exchange(b.Root, "config", "staged"); err != nil {
		t.Fatal(err)
	}
	var done, missing atomic.Bool
	var reading sync.WaitGroup
	reading.Go(func() {
		for !done.Load() {
			if _, err := b.Root.Lstat("config"); err != nil {
				missing.Store(true)
			}
		}
	})
	var err error
	for i := 0; i < 100 && err == nil; i++ {
		err = replaceFile(t, b, fmt.Sprint(i))
	}
	done.Store(true)
	reading.Wait()
	if old := listVersions(b); err != nil || missing.Load() || old[len(old)-1] != "98" {
		t.Errorf("error %v, the file was missing: %t, old versions %q; want 98 as the newest", err, missing.Load(), old)
	}
}

func TestEditAtTheLastMomentStays(t *testing.T) {
	b := openTestBatch(t)
	must(t, b.Root.WriteFile("config", []byte("old"), 0o600))
	b.Prepare = func(local string) error { return b.Root.WriteFile(local, []byte("edited"), 0o600) }
	err := replaceFile(t, b, "new")
	if got, _ := b.Root.ReadFile("config"); !errors.Is(err, ErrBusy) || string(got) != "edited" || len(listVersions(b)) > 0 {
		t.Errorf("placeFile = %v, the file has %q, old versions %q; want ErrBusy and the edit", err, got, listVersions(b))
	}
}

func TestVersionsThatAnUndoNeedsStay(t *testing.T) {
	b := openTestBatch(t)
	var lasting []string
	for minute := 0; minute < 100; minute += 10 {
		keepVersion(t, b, "plan", "brief", 9, minute, false)
		keepVersion(t, b, "plan", fmt.Sprint(minute), 9, minute, false)
		lasting = append(lasting, fmt.Sprint(minute))
	}
	keepVersion(t, b, "plan", "garbage", 9, 100, false)
	if got, want := listVersions(b), slices.Concat([]string{"brief"}, lasting, []string{"garbage"}); !slices.Equal(got, want) {
		t.Errorf("old versions: %q, want %q", got, want)
	}
	b.deleteVersions(b.listDispensable(b.listExpiring(), b.Targets), 1<<20)
	if got := strings.Join(listVersions(b), " "); got != "brief 0 90 garbage" {
		t.Errorf("a full disk leaves %q, want the first, the longest-lived, the newest, and the one that the last step has replaced", got)
	}
	for minute := 200; minute < 300; minute += 2 {
		keepVersion(t, b, "plan", "later", 9, minute, false)
	}
	if got := len(listVersions(b)); got != lastingFactor*versionsMax {
		t.Errorf("%d old versions, want %d", got, lastingFactor*versionsMax)
	}
}
