package watch

import (
	"context"
	"log/slog"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

func TestWatchDue(t *testing.T) {
	at := func(seconds float64) time.Time { return time.Unix(1000, 0).Add(time.Duration(seconds * 1e9)) }
	for name, row := range map[string]struct {
		root root
		want time.Time
	}{
		"at once":          {root{now: true, scanned: at(0)}, time.Time{}},
		"nothing changed":  {root{scanned: at(0), events: true}, at(600)},
		"no events":        {root{scanned: at(0)}, at(30)},
		"one change":       {root{scanned: at(0), events: true, first: at(9), last: at(9)}, at(9.5)},
		"still changing":   {root{scanned: at(0), events: true, first: at(9), last: at(13.8)}, at(14)},
		"a large tree":     {root{scanned: at(0), events: true, first: at(9), last: at(9), took: 4 * time.Second}, at(13)},
		"a very large one": {root{scanned: at(0), took: time.Minute}, at(1200)},
	} {
		if got := row.root.nextScanTime(); !got.Equal(row.want) {
			t.Errorf("%s: due after %v, want %v", name, got.Sub(at(0)), row.want.Sub(at(0)))
		}
	}
}

// If a file was moved from one share to another, the target is scanned first, because the file is recognized
// by its old path.
func TestWatchScansFirstWhereSomethingHasCome(t *testing.T) {
	at := func(seconds float64) time.Time { return time.Unix(1000, 0).Add(time.Duration(seconds * 1e9)) }
	w := Watcher{roots: map[string]*root{
		"from": {path: "from", events: true, scanned: at(0), first: at(0), last: at(0), left: true},
		"to":   {path: "to", events: true, scanned: at(0), first: at(1), last: at(1), came: true, took: 2 * time.Second},
	}}
	if r, wait := w.nextToScan(at(1)); r.path != "to" || wait != 2*time.Second {
		t.Errorf("first is %s in %v, want where the file has come to", r.path, wait)
	}
	w.roots["to"].last, w.roots["to"].took = at(60), time.Minute // it keeps changing
	if r, wait := w.nextToScan(at(1)); r.path != "from" || wait > 2*lateMax {
		t.Errorf("first is %s in %v, want that nothing waits for ever", r.path, wait)
	}
}

func TestWatchConcerns(t *testing.T) {
	for _, row := range []struct {
		rest   string
		hidden bool
		want   bool
	}{
		{"", false, true}, {"/a", false, true}, {"/a/.b.swp", false, false}, {"/.git/x", false, false},
		{"/.git/x", true, true}, {"/a/" + disk.IgnoreFile, false, true}, {"/.P2PIgnore", false, true}, {"/.a.p2p-part", true, false},
	} {
		r := root{hidden: row.hidden}
		if got := r.includesPath(filepath.FromSlash(row.rest)); got != row.want {
			t.Errorf("includesPath(%q, hidden %v) = %v", row.rest, row.hidden, got)
		}
	}
}

// A disk that hides changes from the system, as network disks do, is scanned often once a scan has found such
// a change. The share must not have a problem then, because status and doctor would report it permanently.
func TestWatchFindsOutThatEventsAreMissing(t *testing.T) {
	dir := t.TempDir()
	c, err := catalog.Open(filepath.Join(t.TempDir(), "catalog.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := c.MakeLive(&catalog.Record{Share: report.Share{Path: dir, Name: "tree", Kind: names.KindDir}, Watch: &catalog.WatchRecord{}}); err != nil {
		t.Fatal(err)
	}
	version := byte(0)
	news := make(chan struct{}, 1)
	w := New(Config{Catalog: c, Silence: &disk.StallTracker{}, Log: slog.New(slog.DiscardHandler),
		Scan: func(_ context.Context, path string, _ []string, enter func(string)) (Result, error) {
			enter(path)
			was := content.ID{version}
			select {
			case <-news: // the disk has not reported the change
				version++
			default:
			}
			return Result{Change: report.Change{Share: report.Share{Path: path, ID: content.ID{version}}, Was: was}, News: was[0] != version}, nil
		}})
	changes := w.Changes(t.Context())
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() { ended <- w.Run(ctx) }()
	defer func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}()
	await := func(what string, is func(report.Watch) bool) {
		t.Helper()
		for deadline := time.Now().Add(30 * time.Second); ; runtime.Gosched() {
			s, ok := w.Status(dir)
			if ok && !s.Scanned.IsZero() && is(s) {
				return
			}
			if time.Now().After(deadline) {
				t.Fatalf("Status = %+v, want %s", s, what)
			}
		}
	}
	await("events", func(s report.Watch) bool { return s.Events })
	news <- struct{}{}
	w.mu.Lock()
	w.roots[dir].scanned = time.Now().Add(-Interval)
	w.mu.Unlock()
	w.wakeUp()
	for range changes {
		break
	}
	await("that it is scanned often, without a problem", func(s report.Watch) bool { return !s.Events && s.Problem == "" && s.Every <= pollEvery })
}
