package control

import (
	"encoding/json"
	"net/http/httptest"
	"path/filepath"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share"
)

func TestEntriesOfAnOwnShareAreNotRemote(t *testing.T) {
	cfg := openOffline(t)
	dir := filepath.Dir(writeTestFile(t, "notes.txt"))
	added := must(cfg.Library.Add(t.Context(), dir, share.AddOptions{}))(t)
	s := newSearchServer(cfg, newNeighborServer(cfg, time.Now(), new(chans.Bell).Next), newTestExplainer(cfg))

	w := httptest.NewRecorder()
	api.Streams(s.listEntries)(w, httptest.NewRequest("GET", pathEntries+"?what="+added.ID.String(), nil))

	var got Listed
	if err := json.Unmarshal(w.Body.Bytes(), &got); err != nil || got.Path != "notes.txt" || got.State != string(added.State) {
		t.Errorf("the answer is %s (%v), want notes.txt in the state %s", w.Body, err, added.State)
	}
}
