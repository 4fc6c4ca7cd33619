package control

import (
	"net/http/httptest"
	"testing"
)

func TestFirstPageOfFoldersHasTheLastChoice(t *testing.T) {
	cfg := Config{Home: t.TempDir()}
	s := newLocalFileServer(cfg, newTestFolder(cfg))
	chosen := t.TempDir()

	must(s.saveElsewhere(nil, ElsewhereRequest{Path: chosen}))(t)
	if _, err := s.saveElsewhere(nil, ElsewhereRequest{Path: "relative"}); err == nil {
		t.Error("a relative path was accepted")
	}

	page := must(s.browseFolder(httptest.NewRequest("GET", pathFolders, nil)))(t)
	if page.Elsewhere != chosen {
		t.Errorf("the last choice is %q, want %q", page.Elsewhere, chosen)
	}
}
