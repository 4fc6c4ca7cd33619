package integration

import (
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// Each ended upload is returned once, even if it took only a moment.
func TestEndedUploadsAreToldOnce(t *testing.T) {
	t.Parallel()
	net := librarytest.StartNetwork(t, 2)
	sharer, getter := net[1], net[2]
	data := sharetest.Bytes(3000, "talk")
	s := sharer.Add(t, sharer.Write(t, "talk.mp4", data), share.AddOptions{})
	if _, err := getter.Get(t, s.ID.String(), share.GetOptions{}); err != nil {
		t.Fatal(err)
	}
	var ended []report.Upload
	for look := time.NewTicker(10 * time.Millisecond); len(ended) == 0; <-look.C { // until its streams are closed
		var err error
		ended, err = sharer.Lib.EndedUploads()
		if err != nil || t.Context().Err() != nil {
			t.Fatal(err)
		}
	}
	if u := ended[0]; len(ended) != 1 || u.Peer != getter.ID() || u.Name != "talk.mp4" || u.ID != s.ID || u.Bytes != s.Size || u.Contents != 1 {
		t.Errorf("ended: %+v", ended)
	}
	if again, err := sharer.Lib.EndedUploads(); len(again) > 0 || err != nil {
		t.Errorf("told again: %+v, %v", again, err)
	}
}

func TestSharerShowsWhatDownloadersGotFromEachOther(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	net := librarytest.StartNetwork(t, 3)
	sharer := net[1]
	s := sharer.Add(t, sharer.Write(t, "talk.mp4", sharetest.Bytes(32<<20, "talk")), share.AddOptions{})
	sharer.Lib.SetLimits(1<<20, 0)
	var downloads sync.WaitGroup
	defer downloads.Wait()
	for _, p := range net[2:] {
		downloads.Go(func() {
			if _, err := p.Get(t, "talk.mp4", share.GetOptions{}); err != nil {
				t.Error(err)
			}
		})
	}
	await := func(what string, isTrue func() bool) {
		deadline := time.Now().Add(time.Minute)
		for look := time.Tick(10 * time.Millisecond); !isTrue(); <-look {
			if time.Now().After(deadline) {
				t.Fatalf("no %s has bytes from other peers", what)
			}
		}
	}
	await("upload", func() bool {
		running, _ := sharer.Lib.Uploads()
		return slices.ContainsFunc(running, func(u report.Upload) bool { return u.FromOthers > 0 })
	})
	sharer.Lib.SetLimits(0, 0)
	await("row", func() bool {
		rows, _ := sharer.Lib.Activity(t.Context(), 0)
		return slices.ContainsFunc(rows, func(a report.Activity) bool { return a.FromOthers > 0 && a.Bytes > 0 && a.Size == s.Size })
	})
}
