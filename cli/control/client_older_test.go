package control

import (
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/control/groups"
	"github.com/p2pshare/p2pshare/cli/control/jobs"
	"github.com/p2pshare/p2pshare/cli/control/links"
	"github.com/p2pshare/p2pshare/cli/control/offers"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/share"
)

// TestOlderDaemon sends requests to a peer with an older API, which refuses unknown fields. The client must
// repeat the request without the field if that is possible. Otherwise the error must name the remedy.
func TestOlderDaemon(t *testing.T) {
	mux := http.NewServeMux()
	mux.HandleFunc("POST "+groups.PathPins, func(w http.ResponseWriter, r *http.Request) {
		if req, ok := api.Decode[struct{ What string }](w, r); ok {
			api.NewStream(w, r, api.ContentTypeLines).Send(&groups.Pinned{Name: req.What})
		}
	})
	mux.HandleFunc("POST "+pathShares, func(w http.ResponseWriter, r *http.Request) {
		api.NewStream(w, r, api.ContentTypeLines).Send(&Added{Name: "talk"})
	})
	mux.HandleFunc("POST "+links.PathServeLink, func(w http.ResponseWriter, r *http.Request) {
		if _, ok := api.Decode[struct{ What string }](w, r); ok {
			api.WriteError(w, fault.Errorf(fault.Usage, "can't be asked for"))
		}
	})
	mux.HandleFunc("POST "+jobs.PathTransfers, func(w http.ResponseWriter, r *http.Request) {
		api.Decode[struct{ What string }](w, r)
	})
	mux.HandleFunc("POST "+pathNames+"/{op}", func(w http.ResponseWriter, r *http.Request) {
		_, err := (&Server{}).changeTrustBook(r.PathValue("op"), NamesRequest{})
		api.WriteError(w, err)
	})
	home, _ := startFake(t, mux.ServeHTTP)
	client := connectFake(t, home)
	nothing := func(api.Event) {}

	if done, err := client.Pin(t.Context(), groups.PinRequest{What: "talk", Brief: true}, nothing); err != nil || done.Name != "talk" {
		t.Errorf("a request with a field that can be omitted: %+v, %v", done, err)
	}
	private := share.Scope{Unlisted: true}
	if added, err := client.Add(t.Context(), AddRequest{Path: "/talk", Scope: private}, nothing); err != nil || added.Scope != private {
		t.Errorf("a restricted share is reported as %+v, %v", added, err)
	}
	_, partly := client.ServeLink(t.Context(), links.ServeLinkRequest{What: "talk", Path: "/talk"}, nothing)
	if e := fault.Of(partly); e.Message != "can't be asked for" || !strings.Contains(e.Hint, "restart") {
		t.Errorf("a request that fails without its new field: %q, hint %q", e.Message, e.Hint)
	}
	_, field := client.Get(t.Context(), jobs.GetRequest{What: "talk", Sync: true}, nil, nothing)
	_, route := client.SendDetached(t.Context(), offers.SendRequest{Text: "hi"}, nothing)
	_, sync := client.Sync(t.Context(), SyncRequest{Dir: "/notes"}, nothing)
	if !errors.Is(sync, api.ErrNotOffered) || !strings.Contains(fault.Of(sync).Hint, "restart the daemon") {
		t.Errorf("sync with a daemon from before it: %+v, want how to restart that daemon", fault.Of(sync))
	}
	_, op := client.ChangeNames(t.Context(), "tomorrow", NamesRequest{})
	for what, err := range map[string]error{`"sync"`: field, "this command": route, `"tomorrow"`: op} {
		e := fault.Of(err)
		want := "the running daemon is older (version 0.1) and does not support " + what
		if !errors.Is(err, api.ErrNotOffered) || e.Message != want || !strings.Contains(e.Hint, "restart the daemon: end process 7") {
			t.Errorf("%q, hint %q; want %q, and how to restart it", e.Message, e.Hint, want)
		}
	}
}

// TestFieldsStay compares the API with testdata/fields.txt, which lists the fields of earlier versions.
// Programs of these versions need all of them. A field that is new in a request has to be omitted at its zero
// value, because older daemons refuse it.
func TestFieldsStay(t *testing.T) {
	data, err := os.ReadFile("testdata/fields.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(data)) {
		words := strings.Fields(line)
		var schema struct {
			Properties map[string]any
			Required   []string
		}
		text, _ := json.Marshal(described().Components.Schemas[words[0]])
		if err := json.Unmarshal(text, &schema); err != nil {
			t.Fatal(err)
		}
		always := map[string]bool{"event": true}
		for _, name := range words[1:] {
			name, required := strings.CutSuffix(name, "!")
			always[name] = required
			if schema.Properties[name] == nil {
				t.Errorf("%s has no field %q any more", words[0], name)
			}
		}
		for _, name := range schema.Required {
			if strings.HasSuffix(words[0], "Request") && !always[name] {
				t.Errorf("%s always has the new field %q: give it omitempty or omitzero", words[0], name)
			}
		}
	}
}
