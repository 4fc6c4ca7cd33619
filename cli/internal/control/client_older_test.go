package control

import (
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/control/jobs"
	"github.com/p2pshare/p2pshare/cli/internal/control/links"
	"github.com/p2pshare/p2pshare/cli/internal/control/offers"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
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
	mux.HandleFunc("POST "+links.PathServeLink, func(w http.ResponseWriter, r *http.Request) {
		if _, ok := api.Decode[struct{ What string }](w, r); ok {
			api.WriteError(w, fault.Errorf(fault.Usage, "can't be asked for"))
		}
	})
	mux.HandleFunc("POST "+jobs.PathTransfers, func(w http.ResponseWriter, r *http.Request) {
		api.Decode[struct{ What string }](w, r)
	})
	mux.HandleFunc("POST "+pathNames+"/{op}", func(w http.ResponseWriter, r *http.Request) {
		_, err := new(contactServer).changeTrustBook(r.PathValue("op"), NamesRequest{})
		api.WriteError(w, err)
	})
	home, _ := startFake(t, mux.ServeHTTP)
	client := connectFake(t, home)
	nothing := func(api.Event) {}

	later := struct {
		What string `json:"what"`
		Hint bool   `json:"hint,omitempty" older:"omit"`
	}{"talk", true}
	if done, err := api.Run[*groups.Pinned](t.Context(), client.Client, http.MethodPost, groups.PathPins, later, nothing, nil); err != nil || done.Name != "talk" {
		t.Errorf("a request with a field that can be omitted: %+v, %v", done, err)
	}
	_, partly := client.Do(t.Context(), http.MethodPost, links.PathServeLink, later)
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

// A daemon of release 0.7.0 refuses a field that it does not know, so a new field of a request must be left out at its zero value.
func TestNewFieldsOfRequestsAreOptional(t *testing.T) {
	always := map[string]string{
		"AddManyRequest":        "paths",
		"AddRequest":            "path",
		"DropRequest":           "batch",
		"EndRepeatRequest":      "path",
		"ExtendRequest":         "agree to token",
		"FetchRequest":          "path",
		"FreeRequest":           "path",
		"GetRequest":            "what",
		"InboxRequest":          "id",
		"JoinRequest":           "line",
		"KeepRequest":           "choice path",
		"OfferRequest":          "id",
		"PinRequest":            "what",
		"PlanRequest":           "op",
		"PresenceRequest":       "page visible",
		"ProbeRequest":          "range",
		"RemoveActivityRequest": "id",
		"RemoveRequest":         "what",
		"ReplaceRequest":        "service",
		"RestoreRequest":        "dir text",
		"SharedDirsRequest":     "dirs",
		"ShowRequest":           "path",
		"StayRequest":           "activity",
		"StopLinkRequest":       "url",
		"TakeDoorRequest":       "code",
		"UndoRequest":           "path",
		"UsesRequest":           "id uses",
	}
	for name, described := range described().Components.Schemas {
		var schema struct{ Required []string }
		text, err := json.Marshal(described)
		if err := errors.Join(err, json.Unmarshal(text, &schema)); err != nil {
			t.Fatal(err)
		}

		for _, field := range schema.Required {
			if strings.HasSuffix(name, "Request") && !slices.Contains(strings.Fields(always[name]), field) {
				t.Errorf("%s always has the new field %q: give it omitempty or omitzero", name, field)
			}
		}
	}
}
