package offer

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/p2pshare/p2pshare/share/report"
)

// TestEarlierVersionsSeeNoRequests checks that the list "sent" in the file has offers only, and that requests are
// read again in their place.
func TestEarlierVersionsSeeNoRequests(t *testing.T) {
	dir := t.TempDir()
	made := time.Date(2026, 12, 21, 12, 0, 0, 0, time.UTC)
	self, _ := peers(t)
	b := &offerStore{V: bookVersion, Sent: []*sentOffer{
		{Offer: report.Offer{ID: "a", From: self, Made: made}},
		{Offer: report.Offer{ID: "b", From: self, Made: made.Add(time.Second), Receive: true, Max: 5, Dir: "/in"}},
		{Offer: report.Offer{ID: "c", From: self, Made: made.Add(time.Minute)}},
	}}
	if err := b.writeFile(dir); err != nil {
		t.Fatal(err)
	}
	data, err := os.ReadFile(filepath.Join(dir, bookName))
	if err != nil {
		t.Fatal(err)
	}
	var file struct{ Sent []struct{ ID string } }
	if err := json.Unmarshal(data, &file); err != nil || len(file.Sent) != 2 || file.Sent[0].ID != "a" || file.Sent[1].ID != "c" {
		t.Errorf("the file has the offers %+v, %v", file.Sent, err)
	}
	read, damaged, err := openOfferStore(dir)
	if err != nil || damaged != "" || len(read.Sent) != 3 || read.Requests != nil {
		t.Fatalf("openBook = %+v, %q, %v", read, damaged, err)
	}
	for i := range b.Sent {
		if diff := cmp.Diff(b.Sent[i].Offer, read.Sent[i].Offer); diff != "" {
			t.Errorf("offer %d differs (-written +read)\n%s", i, diff)
		}
	}
}
