package control

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/jobs"
	"github.com/p2pshare/p2pshare/cli/internal/control/offers"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/share"
)

// ask asks for files in the background of the test, and returns the request for them.
func ask(t *testing.T, c *Client, req jobs.ReceiveRequest) (made share.Offer, notes chan string, end func() (*api.Received, error)) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	asked := make(chan share.Offer, 1)
	done := make(chan error, 1)
	notes = make(chan string, 16)
	var received *api.Received
	req.Ask = true
	go func() {
		var err error
		received, err = c.Receive(ctx, req, nil, func(e api.Event) {
			if o, ok := e.(*offers.Offered); ok && o.Receive {
				asked <- o.Offer
			}
			if n, ok := e.(*api.Note); ok {
				notes <- n.Message
			}
		})
		done <- err
	}()
	end = func() (*api.Received, error) { err := <-done; return received, err }
	select {
	case made = <-asked:
	case err := <-done:
		t.Fatal(err)
	}
	return made, notes, end
}

// TestOthersSendWithACode checks both ways to wait for what others send with a code: until it has arrived, and in
// the background.
func TestOthersSendWithACode(t *testing.T) {
	ann := startRunning(t)
	bob := startRunning(t, ann)
	client, his := connect(t, ann.home), connect(t, bob.home)
	path := filepath.Join(bob.dir, "photo.jpg")
	if err := os.WriteFile(path, []byte("photo"), 0o644); err != nil {
		t.Fatal(err)
	}
	made, _, end := ask(t, client, jobs.ReceiveRequest{Dir: ann.dir})
	_, err := his.Receive(t.Context(), jobs.ReceiveRequest{Code: made.Code, Dir: bob.dir}, nil, func(api.Event) {})
	if e := new(fault.Error); !errors.As(err, &e) || !strings.Contains(e.Hint, "send FILE --to "+made.Code) {
		t.Errorf("receiving with the code: %v", err)
	}
	if _, err := his.Send(t.Context(), offers.SendRequest{Paths: []string{path}, To: made.Code}, func(api.Event) {}); err != nil {
		t.Fatal(err)
	}
	if got, err := end(); err != nil || got.Items != 1 || got.Size != 5 || got.From != bob.node.ID().String() {
		t.Errorf("received %+v, %v", got, err)
	}
	if data, err := os.ReadFile(filepath.Join(ann.dir, "photo.jpg")); string(data) != "photo" {
		t.Errorf("photo.jpg has %q, %v", data, err)
	}

	kept, err := client.ReceiveDetached(t.Context(), jobs.ReceiveRequest{Dir: ann.dir, AskRequest: jobs.AskRequest{Ask: true}}, func(api.Event) {})
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte("another one"), 0o644); err != nil {
		t.Fatal(err)
	}
	if _, err := his.Send(t.Context(), offers.SendRequest{Paths: []string{path}, To: kept.Code}, func(api.Event) {}); err != nil {
		t.Fatal(err)
	}
	if data, err := os.ReadFile(filepath.Join(ann.dir, "photo (2).jpg")); string(data) != "another one" {
		t.Errorf("photo (2).jpg has %q, %v", data, err)
	}
}

// TestARequestSurvivesAProblem checks that the client gets the name of the sender and the reason for a failed
// download, and that the download succeeds later.
func TestARequestSurvivesAProblem(t *testing.T) {
	t.Parallel()
	ann := startRunning(t)
	bob := startRunning(t, ann)
	client, his := connect(t, ann.home), connect(t, bob.home)
	dir := filepath.Join(ann.dir, "in")
	path := filepath.Join(bob.dir, "photo.jpg")
	if err := errors.Join(os.Mkdir(dir, 0o755), os.WriteFile(path, []byte("photo"), 0o644)); err != nil {
		t.Fatal(err)
	}
	made, notes, end := ask(t, client, jobs.ReceiveRequest{Dir: dir})
	if err := errors.Join(os.Remove(dir), os.WriteFile(dir, nil, 0o644)); err != nil { // no longer a directory
		t.Fatal(err)
	}
	sent := make(chan error, 1)
	go func() {
		_, err := his.Send(t.Context(), offers.SendRequest{Paths: []string{path}, To: made.Code}, func(api.Event) {})
		sent <- err
	}()
	for _, want := range []string{"somebody uses the code", "not complete yet"} {
		select {
		case note := <-notes:
			if !strings.Contains(note, want) {
				t.Errorf("the client is told %q, want %q", note, want)
			}
		case <-time.After(time.Minute):
			t.Fatalf("the client is not told %q", want)
		}
	}
	if err := errors.Join(os.Remove(dir), os.Mkdir(dir, 0o755)); err != nil {
		t.Fatal(err)
	}
	if got, err := end(); err != nil || got.Items != 1 {
		t.Errorf("received %+v, %v", got, err)
	}
	if err := <-sent; err != nil {
		t.Error(err)
	}
}

// TestARequestEndsWithItsClient checks that a code ends when the command that has made it stops, and that an
// expired code is an error.
func TestARequestEndsWithItsClient(t *testing.T) {
	t.Parallel()
	ann := startRunning(t)
	client := connect(t, ann.home)
	_, _, end := ask(t, client, jobs.ReceiveRequest{Dir: ann.dir, AskRequest: jobs.AskRequest{Expire: 1}})
	if got, err := end(); fault.Of(err).Code != fault.Timeout {
		t.Errorf("after its time the request ends with %+v, %v", got, err)
	}
	made, _, end := ask(t, client, jobs.ReceiveRequest{Dir: ann.dir, Timeout: 0.5})
	if got, err := end(); err == nil {
		t.Errorf("an interrupted request ends with %+v", got)
	}
	for _, o := range ann.lib.Offers() {
		if o.ID == made.ID && o.State != share.OfferEnded {
			t.Errorf("the request is %s after its client has left", o.State)
		}
	}
	for _, req := range []jobs.ReceiveRequest{
		{AskRequest: jobs.AskRequest{Ask: true}},
		{Dir: ann.dir, Code: "4821-guitar-river-lamp", AskRequest: jobs.AskRequest{Ask: true}},
		{Dir: ann.dir, Force: true, AskRequest: jobs.AskRequest{Ask: true}},
		{Dir: ann.dir, AskRequest: jobs.AskRequest{Ask: true, Senders: -1}},
		{Dir: ann.dir, Code: "4821-guitar-river-lamp", AskRequest: jobs.AskRequest{Max: 1}},
	} {
		if got, err := client.Receive(t.Context(), req, nil, func(api.Event) {}); fault.Of(err).Code != fault.Usage {
			t.Errorf("%+v: %+v, %v", req, got, err)
		}
	}
}
