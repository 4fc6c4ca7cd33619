package integration

import (
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/internal/librarytest"
	"github.com/p2pshare/p2pshare/share/internal/sharetest"
	"github.com/p2pshare/p2pshare/share/report"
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
		if ended, err = sharer.Lib.EndedUploads(); err != nil || t.Context().Err() != nil {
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
