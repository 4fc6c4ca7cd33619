package control

import (
	"context"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/jobs"
	"github.com/p2pshare/p2pshare/cli/internal/control/links"
	"github.com/p2pshare/p2pshare/cli/internal/control/offers"
	"github.com/p2pshare/p2pshare/share"
)

// askFor sends a request to the API of a peer and reads the first line of the answer.
func askFor(t *testing.T, c *Client, method, path string, req, line any) {
	t.Helper()
	body, err := json.Marshal(req)
	if err != nil {
		t.Fatal(err)
	}
	r, err := http.NewRequestWithContext(t.Context(), method, "http://p2pshare"+path, strings.NewReader(string(body)))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/json")
	answer, err := c.HTTP.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		t.Fatalf("%s %s: %s", method, path, answer.Status)
	}
	for lines := json.NewDecoder(answer.Body); ; { // only the last line counts
		if err := lines.Decode(line); err != nil {
			return
		}
	}
}

// TestACodeIsReceivedInTheBackground checks that a download by code continues after its request has ended. It
// also checks a link for browsers that is added to the offer later and has more items than the list.
func TestACodeIsReceivedInTheBackground(t *testing.T) {
	ann := startRunning(t)
	bob := startRunning(t, ann)
	client, his := connect(t, ann.home), connect(t, bob.home)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var paths []string
	for i := range 21 { // one more than the list can have
		path := filepath.Join(ann.dir, string(rune('a'+i))+".txt")
		if err := os.WriteFile(path, []byte{byte(i)}, 0o644); err != nil {
			t.Fatal(err)
		}
		paths = append(paths, path)
	}
	offered, err := client.SendDetached(ctx, offers.SendRequest{Paths: paths}, func(api.Event) {})
	if err != nil || offered.Link != "" {
		t.Fatalf("SendDetached = %+v, %v", offered, err)
	}
	var linked, again offers.Offered
	var listed offers.OfferLine
	askFor(t, client, "POST", offers.PathOffers, offers.OfferRequest{ID: offered.ID, Address: "127.0.0.1"}, &linked)
	askFor(t, client, "POST", offers.PathOffers, offers.OfferRequest{ID: offered.ID, Address: "127.0.0.1"}, &again)
	askFor(t, client, "GET", offers.PathOffers, nil, &listed)
	if linked.Link == "" || again.Link != linked.Link || listed.Link != linked.Link || listed.ID != offered.ID {
		t.Errorf("the offer has the links %q, %q and %q", linked.Link, again.Link, listed.Link)
	}
	b := newBrowser(t, &links.ServingLink{URL: linked.Link})
	b.open(linked.Link)
	if status, data, _ := b.do("GET", "/file/20", "", nil); status != 200 || data != "\x14" {
		t.Errorf("the last item: %d %q", status, data)
	}

	var taken offers.Offered
	dir := t.TempDir()
	for range 3 { // the code is busy until the link has noticed the end of the browser's download
		askFor(t, his, "POST", jobs.PathReceive, jobs.ReceiveRequest{Code: offered.Code, Dir: dir, Detached: true}, &taken)
		if taken.ID != "" {
			break
		}
	}
	if taken.From != ann.node.ID() || taken.State != share.OfferAccepted || taken.Dir != dir {
		t.Errorf("receive = %+v", taken)
	}
	for o, err := range his.Inbox(ctx, true) {
		if err != nil {
			t.Fatal(err)
		}
		if o.State == share.OfferDelivered {
			break
		}
	}
	if files, err := os.ReadDir(dir); err != nil || len(files) != len(paths) {
		t.Errorf("%d files have come, %v, want %d", len(files), err, len(paths))
	}
	b.mustEnd()
}

// TestInterruptedReceiveWaitsAgain interrupts a download of an offer. The daemon must not continue it in the
// background.
func TestInterruptedReceiveWaitsAgain(t *testing.T) {
	ann := startRunning(t)
	bob := startRunning(t)
	client, his := connect(t, ann.home), connect(t, bob.home)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := ann.node.Connect(ctx, bob.node.AddrInfo()); err != nil { // ann has no other way to find bob
		t.Fatal(err)
	}
	path := filepath.Join(ann.dir, "talk.mp4")
	slow := int64(share.LimitMin)
	if err := os.WriteFile(path, make([]byte, 8<<20), 0o644); err != nil {
		t.Fatal(err)
	}
	if _, err := client.Limits(ctx, LimitsRequest{MaxUp: &slow}); err != nil {
		t.Fatal(err)
	}
	if _, err := client.SendDetached(ctx, offers.SendRequest{Paths: []string{path}, To: bob.node.ID().String()}, func(api.Event) {}); err != nil {
		t.Fatal(err)
	}
	id := ""
	for o, err := range his.Inbox(ctx, true) {
		if err != nil {
			t.Fatal(err)
		}
		id = o.ID
		break
	}
	receiving, stop := context.WithCancel(ctx)
	his.Receive(receiving, jobs.ReceiveRequest{Offer: id, Dir: t.TempDir()}, nil, func(e api.Event) {
		if _, ok := e.(*offers.Offered); ok {
			stop()
		}
	})
	stop()
	for o, err := range his.Inbox(ctx, true) {
		if err != nil {
			t.Fatalf("after an interrupt the offer does not wait again: %v", err)
		}
		if o.State == share.OfferWaiting {
			break
		}
	}
}
