package control

import (
	"net/http/httptest"
	"os"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/share"
)

func TestVerifyFailsAfterASharedFileHasChanged(t *testing.T) {
	cfg := openOffline(t)
	path := writeTestFile(t, "notes.txt")
	must(cfg.Library.Add(t.Context(), path, share.AddOptions{}))(t)
	s := newStorageServer(cfg, newGroupServer(cfg))
	r := httptest.NewRequest("POST", pathVerify, nil)
	out := api.NewStream(httptest.NewRecorder(), r, api.ContentTypeLines)

	if done := must(s.verifyAndRepair(r, VerifyRequest{}, out))(t).(*VerifyDone); done.Contents != 1 || done.Damaged != 0 {
		t.Errorf("got %+v, want one intact share", done)
	}

	if err := os.WriteFile(path, []byte("NOTES.TXT"), 0o644); err != nil {
		t.Fatal(err)
	}
	if _, err := s.verifyAndRepair(r, VerifyRequest{}, out); err == nil || fault.Of(err).Code != fault.Integrity {
		t.Errorf("after the change, got %v, want an error of integrity", err)
	}
}
