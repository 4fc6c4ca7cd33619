package control

import (
	"encoding/json"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/control/jobs"
	"github.com/p2pshare/p2pshare/cli/internal/control/links"
	"github.com/p2pshare/p2pshare/cli/internal/control/offers"
)

// wholes calls all operations that read, and some that change something, as a generated client does. Each
// answer must be the single object that openapi.json describes.
func (l *live) wholes(t *testing.T) {
	album := filepath.Join(l.ann.dir, "album")
	for path, methods := range described().Paths {
		if methods["get"].ID == "" || path == pathEvents || strings.HasPrefix(path, pathSync+"/") { // changeSyncedFiles has the folder that these need
			continue
		}
		if strings.HasPrefix(path, offers.PathInbox+"/") { // live.offers has the open offer that these need
			continue
		}
		query := map[string]string{pathEntries: "?what=album", pathLink: "?what=album", pathFind: "?q=album&explain=true", pathQR: "?text=x",
			groups.PathPinVersions: "?name=" + url.QueryEscape("talk <b>.txt"),
			pathDevice + "/shares": "?peer=" + l.bob.node.ID().String(),
			pathFile:               "?path=" + url.QueryEscape(filepath.Join(album, "one.sh"))}[path]
		l.ask(l.client.HTTP, "GET", api.ObjectPrefix+path+query, 200, "")
		l.ask(l.client.HTTP, "GET", path+query, 200, "", "Accept", "application/json")
	}
	if got := l.ask(l.client.HTTP, "GET", api.ObjectPrefix+"/"+pathShares, 200, ""); !strings.HasPrefix(string(got), `{"shares":[`) {
		t.Errorf("with a slash too many it answers %.100s", got)
	}
	ask := func(method, path string, want int, req, into any) {
		t.Helper()
		body, err := json.Marshal(req)
		if err == nil {
			err = json.Unmarshal(l.ask(l.client.HTTP, method, api.ObjectPrefix+path, want, string(body)), into)
		}
		if err != nil {
			t.Fatalf("%s %s: %v", method, path, err)
		}
	}
	// Sharing a copy of the same file does not add another content.
	var added Added
	ask("POST", pathShares, 200, AddRequest{Path: album}, &added)
	copied := filepath.Join(t.TempDir(), "album")
	var done api.Done
	ask("POST", jobs.PathTransfers, 200, jobs.GetRequest{What: added.ID.String(), Target: copied}, &done)
	if _, err := os.Stat(done.Path); err != nil || done.Path != copied {
		t.Errorf("saved %+v, %v", done, err)
	}
	for _, what := range []string{added.ID.String(), "album", copied} {
		var pinned groups.Pinned
		ask("POST", groups.PathPins, 200, groups.PinRequest{What: what, Replicas: 1}, &pinned)
		if pinned.ID != added.ID {
			t.Errorf("pinned %+v, want %s", pinned, added.ID)
		}
	}
	var accepted jobs.Accepted
	ask("POST", jobs.PathTransfers, 202, jobs.GetRequest{What: added.ID.String(), Target: copied, Detached: true}, &accepted)
	var removed struct{ Removed []Removed }
	ask("DELETE", pathShares, 200, RemoveRequest{What: copied}, &removed)
	if accepted.ID == "" || len(removed.Removed) != 1 {
		t.Errorf("accepted %+v, removed %+v", accepted, removed)
	}
	var verified VerifyDone
	ask("POST", pathVerify, 200, VerifyRequest{}, &verified)
	if len(verified.Verified) == 0 {
		t.Errorf("verified %+v, want each share", verified)
	}
	// An offer lasts longer than the request that makes it.
	var offered offers.Offered
	ask("POST", offers.PathSend, 200, offers.SendRequest{Text: "hello"}, &offered)
	body, err := json.Marshal(jobs.ReceiveRequest{Code: offered.Code, Dir: l.bob.dir})
	if err != nil {
		t.Fatal(err)
	}
	var received api.Received
	if err := json.Unmarshal(l.ask(l.his.HTTP, "POST", api.ObjectPrefix+jobs.PathReceive, 200, string(body)), &received); err != nil || received.Items != 0 {
		t.Errorf("received %+v, %v", received, err)
	}
	var serving links.ServingLink
	ask("POST", links.PathServeLink, 200, links.ServeLinkRequest{What: "album", Address: "127.0.0.1"}, &serving)
	ask("DELETE", links.PathServeLink, 200, links.StopLinkRequest{URL: serving.URL}, new(links.LinkExpired))
	l.ask(l.client.HTTP, "GET", api.ObjectPrefix+pathNeighbors+"?watch=true", 400, "")
	l.ask(l.client.HTTP, "POST", api.ObjectPrefix+pathShares, 404, `{"path":"/no such"}`)
}
