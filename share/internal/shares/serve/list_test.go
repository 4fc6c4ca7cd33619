package serve

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/shares/local"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestCursorsRefuseWhatTheyHaveNotGiven(t *testing.T) {
	ours, other := newCursorMaker(), newCursorMaker()
	good := ours.formatCursor(5)
	for _, after := range []string{
		" ", "0", "x", strings.Repeat("0", 32), strings.Repeat("f", 32), strings.Repeat("g", 32), strings.Repeat("0", 33), strings.Repeat("0", 64),
		good[:31], good + "0", good[2:], " " + good[:31], strings.Repeat("é", 16), "\x00" + good[1:], strings.Repeat("9", 90_000),
		other.formatCursor(5), "5", "-1", "18446744073709551615", fmt.Sprintf("%016x", 5), good[16:] + good[:16],
	} {
		if k, ok := ours.parseCursor(after); ok {
			t.Errorf("%.40q is taken for %d", after, k)
		}
	}
	for i := range len(good) { // each digit of a valid one
		b := []byte(good)
		b[i] = map[bool]byte{true: '1', false: '0'}[b[i] == '0']
		if _, ok := ours.parseCursor(string(b)); ok {
			t.Errorf("%s changed to %s is taken", good, b)
		}
	}
	for _, k := range []catalog.Key{0, 1, 5, 1 << 40, catalog.NewestShare} {
		s := ours.formatCursor(k)
		if got, ok := ours.parseCursor(s); !ok || got != k || len(s) > wire.CursorMax {
			t.Errorf("%d comes back from %s as %d, %v", k, s, got, ok)
		}
	}
}

func TestTurnsRestFourTimesAsLongAsTheyTake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		turns := newThrottle()
		start := time.Now()
		var busy time.Duration
		var refused int
		var mu sync.Mutex // guards busy and refused
		var wg sync.WaitGroup
		for range 8 { // number of streams of one peer
			wg.Go(func() {
				for time.Since(start) < time.Minute {
					ok := turns.runExclusively(t.Context(), func() {
						if !mu.TryLock() {
							t.Error("two at a time")
							return
						}
						defer mu.Unlock()
						time.Sleep(12 * time.Millisecond)
						busy += 12 * time.Millisecond
					})
					if !ok {
						refused++
					}
				}
			})
		}
		wg.Wait()
		if part := busy.Seconds() / time.Since(start).Seconds(); part > 0.21 || part < 0.19 || refused > 0 {
			t.Errorf("%.2f of the time was spent, and %d were refused, want a fifth and none", part, refused)
		}
	})
}

func TestTurnsAreNotWaitedForForever(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		turns := newThrottle()
		hung := make(chan struct{})
		var wg sync.WaitGroup
		wg.Go(func() { turns.runExclusively(t.Context(), func() { <-hung }) })
		synctest.Wait()
		start := time.Now()
		if turns.runExclusively(t.Context(), func() {}) || time.Since(start) != listWait {
			t.Errorf("a turn while another hangs, or refused after %s, want %s", time.Since(start), listWait)
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if turns.runExclusively(ctx, func() {}) {
			t.Error("a turn after the end")
		}
		close(hung)
		wg.Wait()
		// The pause after a turn is limited, and still applies if a caller gives up during it.
		start = time.Now()
		if turns.runExclusively(ctx, func() {}) {
			t.Error("a turn after the end")
		}
		if !turns.runExclusively(t.Context(), func() {}) || time.Since(start) != listRestMax {
			t.Errorf("the next turn came after %s, want %s", time.Since(start), listRestMax)
		}
	})
}

// BenchmarkList answers a request for a page from a catalog of 100,000 shares.
func BenchmarkList(b *testing.B) {
	c, err := catalog.Open(filepath.Join(b.TempDir(), "catalog.db"))
	if err != nil {
		b.Fatal(err)
	}
	defer c.Close()
	c.DisableSync()
	key := sharetest.Key(b, 7)
	dir := b.TempDir()
	at := map[int]catalog.Key{}
	for i := range 100_000 {
		s := report.Share{
			Name: names.Name(fmt.Sprintf("holiday in the mountains, film %d.mp4", i)), ID: content.Root(fmt.Append(nil, i)),
			Kind: names.KindFile, Size: 4, Files: 1, Path: filepath.Join(dir, fmt.Sprint(i)), State: report.StateShared,
		}
		f := catalog.HashedFile{Path: s.Path, Record: catalog.FileRecord{ID: s.ID}}
		if (i%10 == 0 && i >= 50_000) || i >= 99_900 { // the shares that exist on the disk
			if err := os.WriteFile(s.Path, []byte("data"), 0o644); err != nil {
				b.Fatal(err)
			}
			info, err := disk.Stat(s.Path)
			if err != nil {
				b.Fatal(err)
			}
			f.Record.Identity = disk.IdentityOf(info)
		}
		m := manifest.New(s, sharetest.ID(b, key), 0, time.Now())
		e, err := manifest.Sign(m, key)
		if err != nil {
			b.Fatal(err)
		}
		at[i], err = c.Begin(s.Path)
		if err == nil {
			err = c.PutFiles(at[i], []catalog.HashedFile{f})
		}
		if err == nil {
			_, err = c.MakeLive(&catalog.Record{Share: s, Envelope: &e, Own: true, Seq: m.Seq, Expires: m.Expires, Key: at[i]})
		}
		if err != nil {
			b.Fatal(err)
		}
	}
	s := New(Config{Node: offlineNode(b), Catalog: c, Files: local.New(local.Config{Catalog: c, Silence: &disk.StallTracker{}})})
	someone := sharetest.ID(b, sharetest.Key(b, 101))
	direct := access.Asker{ID: someone, Via: node.ViaDirect}
	onLAN := access.Asker{ID: someone, Via: node.ViaLAN}
	for _, bm := range []struct {
		name   string
		before catalog.Key
		from   access.Asker
	}{
		{"newest", catalog.NewestShare, direct},
		{"newest on LAN", catalog.NewestShare, onLAN},
		{"one in ten is there", at[90_000], onLAN},
		{"none is there", at[50_000], onLAN},
	} {
		b.Run(bm.name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				var answer bytes.Buffer
				if err := s.writePage(&answer, bm.before, bm.from, bm.from.Audiences(), false); err != nil {
					b.Fatal(err)
				}
				b.ReportMetric(float64(bytes.Count(answer.Bytes(), []byte("\n"))-1), "manifests")
			}
		})
	}
	b.Run("count", func(b *testing.B) {
		for b.Loop() {
			if n, err := c.CountListed(onLAN.Audiences(), onLAN.AllowsListed, time.Now(), wire.ListTotalMax); n != wire.ListTotalMax || err != nil {
				b.Fatal(n, err)
			}
		}
	})
}
