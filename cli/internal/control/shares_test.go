package control

import (
	"net/http/httptest"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/links"
	"github.com/p2pshare/p2pshare/share"
)

func TestOfflinePeerAddsAShareWithoutAnnouncingIt(t *testing.T) {
	cfg := openOffline(t)
	reach := newTestReachChecker(cfg)
	s := &shareServer{
		node:    cfg.Node,
		library: cfg.Library,
		folder:  newTestFolder(cfg),
		links:   links.New(links.Config{}),
		health:  reach.health,
		terms:   newTermsChecker(cfg),
		reach:   reach,
		stays:   newStays(cfg, newTasks(cfg)),
	}
	r := httptest.NewRequest("POST", pathShares, nil)
	out := api.NewStream(httptest.NewRecorder(), r, api.ContentTypeLines)

	added := must(s.addShare(r, AddRequest{Path: writeTestFile(t, "notes.txt")}, out))(t).(*Added)
	if added.Name != "notes.txt" || added.Announced != share.AnnouncedNone || added.Reach != "" {
		t.Errorf("got %+v, want notes.txt without an announcement or a reach", added)
	}

	query := httptest.NewRequest("GET", pathLink+"?what=notes.txt", nil)
	if linked := must(s.getLink(query))(t); linked.Link != added.Link {
		t.Errorf("the link is %q, want %q", linked.Link, added.Link)
	}

	must(s.removeShare(r, RemoveRequest{What: "notes.txt"}, out))(t)
	if linked, err := s.getLink(query); err == nil {
		t.Errorf("the removed share has the link %q", linked.Link)
	}
}
