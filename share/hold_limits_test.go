package share

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestQuotaIsKept(t *testing.T) {
	testset.Long(t, "takes much processor time")
	t.Parallel()
	sharer, _ := startPeer(t, node.Config{})
	holder, _ := startPeer(t, node.Config{})
	const quota = 8 << 20
	holder.lib.SetQuota(quota)
	shares := make([]report.Share, 20)
	for i := range shares {
		data := sharetest.Bytes(1<<20+i, fmt.Sprint("quota", i))
		shares[i] = sharer.add(t, sharer.write(t, fmt.Sprint(i), data), AddOptions{})
	}
	ctx, cancel := context.WithCancel(t.Context())
	watched := make(chan int64)
	go func() { // measures the actual size all the time
		var most int64
		look := time.NewTicker(time.Millisecond)
		defer look.Stop()
		for {
			most = max(most, treeSize(t, storeDir(holder.lib)))
			select {
			case <-look.C:
			case <-ctx.Done(): // a slow machine may not have looked since the last replica came
				watched <- max(most, treeSize(t, storeDir(holder.lib)))
				return
			}
		}
	}()
	var all sync.WaitGroup
	errs := make([]error, len(shares))
	for i, s := range shares {
		all.Go(func() {
			_, errs[i] = holder.lib.Hold(t.Context(), s.ID, sharer.from(s))
		})
	}
	all.Wait()
	cancel()
	if most := <-watched; most > quota+quota/100 || most < 7<<20 {
		t.Errorf("at most %d bytes were there, the quota is %d", most, quota)
	}
	held := 0
	for _, err := range errs {
		if err == nil {
			held++
		} else if !errors.Is(err, ErrOverQuota) || !errors.Is(err, report.ErrNoSpace) {
			t.Errorf("Hold = %v, want ErrOverQuota", err)
		}
	}
	if held != 7 { // each is a little larger than an eighth
		t.Errorf("%d are held, want 7", held)
	}
	holder.mustBeInOrder(t)
	u := holder.lib.Usage()
	if u.Used > quota || u.Reserved != 0 || u.Quota != quota || u.Free <= 0 {
		t.Errorf("Usage = %+v", u)
	}
	// A refused replica leaves an incomplete record without data.
	unfinished := 0
	for h, err := range holder.lib.Unfinished(t.Context()) {
		if err != nil || h.Bytes != 0 {
			t.Errorf("Unfinished yields %+v, %v", h, err)
		}
		unfinished++
	}
	if unfinished != len(shares)-held {
		t.Errorf("%d holds are unfinished, want %d", unfinished, len(shares)-held)
	}
	for _, s := range shares {
		if err := holder.lib.Release(t.Context(), s.ID); err != nil {
			t.Fatal(err)
		}
	}
	holder.mustBeInOrder(t)
	if n := len(holder.holding(t)); n != 0 || treeSize(t, storeDir(holder.lib)) != 0 {
		t.Errorf("%d holds and %d bytes are left after all was released", n, treeSize(t, storeDir(holder.lib)))
	}

	// A directory that is too large is refused before any of its files is downloaded. Files that are stored
	// already count once.
	for i := range 9 {
		sharer.write(t, fmt.Sprintf("tree/%d", i), sharetest.Bytes(1<<20, fmt.Sprint("part", i)))
	}
	tree := sharer.add(t, filepath.Join(sharer.dir, "tree"), AddOptions{})
	if _, err := holder.lib.Hold(t.Context(), tree.ID, sharer.from(tree)); !errors.Is(err, ErrOverQuota) {
		t.Errorf("Hold of a directory of 9 MiB = %v, want ErrOverQuota", err)
	}
	if u := holder.lib.Usage(); u.Used > 1<<16 || u.Reserved != 0 {
		t.Errorf("Usage after it was refused = %+v, want the listing at most", u)
	}
	holder.lib.SetQuota(10 << 20)
	holder.hold(t, tree.ID, sharer.from(tree))
	if err := os.Remove(filepath.Join(sharer.dir, "tree", "8")); err != nil {
		t.Fatal(err)
	}
	less := sharer.add(t, filepath.Join(sharer.dir, "tree"), AddOptions{})
	holder.hold(t, less.ID, sharer.from(less))
	holder.mustBeInOrder(t)
}

// treeSize returns the disk space of the files below dir.
func treeSize(t *testing.T, dir string) (bytes int64) {
	err := filepath.WalkDir(dir, func(path string, d os.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return nil // files come and go
		}
		if info, err := d.Info(); err == nil {
			bytes += min(info.Size(), disk.Allocated(info))
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
	return bytes
}

func TestHoldRefusesWhatIsLargerThanWasSaid(t *testing.T) {
	t.Parallel()
	sharer, _ := startPeer(t, node.Config{})
	holder, _ := startPeer(t, node.Config{})
	file := sharer.add(t, sharer.write(t, "file", sharetest.Bytes(1<<20, "said")), AddOptions{})
	sharer.write(t, "tree/a", sharetest.Bytes(1000, "a"))
	sharer.write(t, "tree/b", sharetest.Bytes(1000, "a"))
	tree := sharer.add(t, filepath.Join(sharer.dir, "tree"), AddOptions{})
	for _, s := range []report.Share{file, tree} {
		o := sharer.from(s)
		o.Size--
		if _, err := holder.lib.Hold(t.Context(), s.ID, o); !errors.Is(err, ErrOversize) {
			t.Errorf("Hold of one byte more than was said = %v, want ErrOversize", err)
		}
		o.Size += 1 << 20
		if h := holder.hold(t, s.ID, o); h.Size != s.Size {
			t.Errorf("Hold of less than was said = %+v, want %d bytes", h, s.Size)
		}
	}
	// A file that is requested as a directory has no valid listing.
	other := sharer.add(t, sharer.write(t, "other", sharetest.Bytes(1000, "other")), AddOptions{})
	o := sharer.from(other)
	o.Kind = names.KindDir
	if _, err := holder.lib.Hold(t.Context(), other.ID, o); !errors.Is(err, names.ErrBadListing) {
		t.Errorf("Hold of a file as a directory = %v, want ErrBadListing", err)
	}
	if u := holder.lib.Usage(); u.Reserved != 0 {
		t.Errorf("Usage = %+v, want nothing reserved", u)
	}
	// It can be stored as a file, and so can the listing of a directory.
	holder.hold(t, other.ID, sharer.from(other))
	holder.mustBeInOrder(t)
}

func TestHoldResumes(t *testing.T) {
	t.Parallel()
	data := sharetest.Bytes(6<<20, "resume")
	g := peertest.StartGate(t, data, 4)
	holder, _ := startPeer(t, node.Config{})
	o := HoldOptions{Size: int64(len(data)), Sources: []peer.AddrInfo{g.AddrInfo()}}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() {
		_, err := holder.lib.Hold(ctx, g.Content, o)
		ended <- err
	}()
	<-g.Reached
	if u := holder.lib.Usage(); u.Reserved != int64(len(data)) {
		t.Errorf("Usage while it comes = %+v, want all reserved", u)
	}
	cancel()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	u := holder.lib.Usage()
	if u.Used == 0 || u.Reserved != 0 || len(holder.holding(t)) != 0 {
		t.Errorf("Usage of what was broken off = %+v, holding %v", u, holder.holding(t))
	}
	g.Pass()
	var fetched int64
	o.Progress = func(p report.Progress) {
		var sum int64
		for _, s := range p.Peers {
			sum += s.Bytes
		}
		fetched = max(fetched, sum)
	}
	holder.hold(t, g.Content, o)
	// Windows reports no holes, so an unfinished replica counts with its full size there.
	if runtime.GOOS != "windows" && fetched+u.Used > int64(len(data))+content.GroupSize {
		t.Errorf("%d bytes were there, and %d of %d fetched", u.Used, fetched, len(data))
	}
	holder.mustBeInOrder(t)
}

func TestHoldsOfOverlappingContentsAtOnce(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	sharer, _ := startPeer(t, node.Config{})
	holder, _ := startPeer(t, node.Config{})
	var shares []report.Share
	for d := range 3 {
		for i := range 60 {
			sharer.write(t, fmt.Sprintf("d%d/%d", d, i), sharetest.Bytes((i%20)*30_000, fmt.Sprint("o", (i+d*10)%40)))
		}
		shares = append(shares, sharer.add(t, filepath.Join(sharer.dir, fmt.Sprintf("d%d", d)), AddOptions{}))
	}
	shares = append(shares, sharer.add(t, filepath.Join(sharer.dir, "d0", "19"), AddOptions{}))
	var all sync.WaitGroup
	for range 2 {
		for _, s := range shares {
			all.Go(func() {
				if _, err := holder.lib.Hold(t.Context(), s.ID, sharer.from(s)); err != nil {
					t.Errorf("Hold(%s): %v", s.Name, err)
				}
			})
		}
	}
	all.Wait()
	holder.mustBeInOrder(t)
	for i, s := range shares {
		all.Go(func() {
			if i%2 == 0 {
				if err := holder.lib.Release(t.Context(), s.ID); err != nil {
					t.Error(err)
				}
				return
			}
			if _, err := holder.lib.Scrub(t.Context(), s.ID, ScrubOptions{}); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	holder.mustBeInOrder(t)
	if n := len(holder.holding(t)); n != 2 {
		t.Errorf("%d are held, want 2", n)
	}
	for _, i := range []int{1, 3} {
		if found, err := holder.lib.Scrub(t.Context(), shares[i].ID, ScrubOptions{}); err != nil || found.Damaged != 0 {
			t.Errorf("Scrub of what stayed = %+v, %v", found, err)
		}
	}
}

func TestHoldersHelpEachOtherWhileItComes(t *testing.T) {
	t.Parallel()
	data := sharetest.Bytes(12<<20, "help")
	g := peertest.StartGate(t, data, 4)
	first, _ := startPeer(t, node.Config{})
	second, _ := startPeer(t, node.Config{})
	ended := make(chan error, 2)
	go func() {
		_, err := first.lib.Hold(t.Context(), g.Content, HoldOptions{Size: int64(len(data)), Sources: []peer.AddrInfo{g.AddrInfo()}})
		ended <- err
	}()
	<-g.Reached
	// The second one knows only the first as a source, which has a part of the content.
	came := make(chan struct{})
	var once sync.Once
	go func() {
		_, err := second.lib.Hold(t.Context(), g.Content, HoldOptions{
			Size: int64(len(data)), Sources: []peer.AddrInfo{first.AddrInfo()},
			Progress: func(p report.Progress) {
				for _, s := range p.Peers {
					if s.Peer == first.ID() && s.Bytes > 0 {
						once.Do(func() { close(came) })
					}
				}
			}})
		ended <- err
	}()
	<-came
	g.Pass()
	if err := errors.Join(<-ended, <-ended); err != nil {
		t.Fatal(err)
	}
	second.mustBeInOrder(t)
}

func TestAdopt(t *testing.T) {
	t.Parallel()
	sharer, _ := startPeer(t, node.Config{})
	holder, _ := startPeer(t, node.Config{})
	data := sharetest.Bytes(1<<20, "adopt")
	path := holder.write(t, "mine", data)
	mine := holder.add(t, path, AddOptions{})
	for i := range 5 {
		holder.write(t, fmt.Sprintf("tree/%d", i), sharetest.Bytes(i*1000, "adopt"))
	}
	tree := holder.add(t, filepath.Join(holder.dir, "tree"), AddOptions{})
	scoped := holder.add(t, holder.write(t, "scoped", sharetest.Bytes(5000, "scoped")), AddOptions{Scope: report.Scope{To: sharer.ID()}})
	// Peers that know the ID can download a replica. So it must not be copied from a share for some peers
	// only.
	if h, err := holder.lib.Hold(t.Context(), scoped.ID, HoldOptions{Adopt: true}); !errors.Is(err, report.ErrNotFound) {
		t.Errorf("Hold of what nobody else has = %+v, %v, want ErrNotFound", h, err)
	}
	from := sharer.from(sharer.add(t, sharer.write(t, "scoped", sharetest.Bytes(5000, "scoped")), AddOptions{}))

	for _, s := range []report.Share{mine, tree, scoped} {
		h := holder.hold(t, s.ID, HoldOptions{Kind: s.Kind, Size: s.Size, Adopt: true, Sources: from.Sources})
		if want := s.Name != "scoped"; h.Adopted != want || (h.Bytes == 0) != want || h.Files != s.Files || h.Size != s.Size {
			t.Errorf("Hold of %s = %+v, want adopted: %v", s.Name, h, want)
		}
		if _, err := holder.lib.Scrub(t.Context(), s.ID, ScrubOptions{}); err != nil {
			t.Errorf("Scrub of %s: %v", s.Name, err)
		}
	}
	if u := holder.lib.Usage(); u.Used != scoped.Size {
		t.Errorf("Usage = %+v, want the copy of what is not for everybody only", u)
	}
	if n := len(holder.holding(t)); n != 3 {
		t.Errorf("%d are held, want 3", n)
	}
	// Without Adopt, the store gets a copy of its own.
	if h := holder.hold(t, tree.ID, HoldOptions{Kind: names.KindDir, Size: tree.Size}); h.Adopted || h.Bytes == 0 {
		t.Errorf("Hold without Adopt = %+v", h)
	}
	holder.mustBeInOrder(t)
	// Editing the share ends its use as a replica.
	if err := os.WriteFile(path, sharetest.Flipped(data, 5), 0o644); err != nil {
		t.Fatal(err)
	}
	if _, err := holder.lib.Scrub(t.Context(), mine.ID, ScrubOptions{}); !errors.Is(err, report.ErrModified) {
		t.Errorf("Scrub of an edited file = %v, want ErrModified", err)
	}
	if _, ok, err := holder.lib.Held(mine.ID); ok || err != nil {
		t.Errorf("Held of an edited file = %v, %v", ok, err)
	}
	sharer.add(t, sharer.write(t, "mine", data), AddOptions{})
	if h := holder.hold(t, mine.ID, HoldOptions{Size: mine.Size, Adopt: true, Sources: []peer.AddrInfo{sharer.AddrInfo()}}); h.Adopted || h.Bytes != mine.Size {
		t.Errorf("Hold after the edit = %+v, want a copy", h)
	}
	holder.mustBeInOrder(t)
}
