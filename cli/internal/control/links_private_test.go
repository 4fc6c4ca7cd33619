package control

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/jobs"
	"github.com/p2pshare/p2pshare/cli/internal/control/links"
	"github.com/p2pshare/p2pshare/cli/internal/control/offers"
	"github.com/p2pshare/p2pshare/share"
)

func TestWatchedFolderSharesAnUploadOnlyIfItIsMovedThere(t *testing.T) {
	t.Parallel()
	p := startForBrowsers(t)
	album := writeAlbum(t, t.TempDir())
	downloads := t.TempDir()
	if _, err := p.lib.Add(t.Context(), album, share.AddOptions{Watch: true}); err != nil {
		t.Fatal(err)
	}

	upload := func(dir, name string) {
		ask := jobs.ReceiveRequest{Dir: dir, AskRequest: jobs.AskRequest{Ask: true, Address: "127.0.0.1"}}
		_, err := connect(t, p.home).Receive(t.Context(), ask, nil, func(e api.Event) {
			if made, ok := e.(*offers.Offered); ok {
				newBrowser(t, &links.ServingLink{URL: made.Link}).checkAsProgram(made.Code, programRequest{"PUT", "/" + name, name, nil, 201, name})
			}
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	upload(album, "passport.jpg")
	upload(downloads, "moved.jpg")
	if err := os.Rename(filepath.Join(downloads, "moved.jpg"), filepath.Join(album, "moved.jpg")); err != nil {
		t.Fatal(err)
	}

	var shared []string
	awaitThat(t, "the moved file is shared", func() bool {
		shared = nil
		shares, err := p.lib.Lookup(album)
		if err != nil {
			t.Fatal(err)
		}
		for e := range p.lib.Entries(t.Context(), share.What{ID: shares[0].ID}, share.FindOptions{}) { // after an error, it looks again
			shared = append(shared, string(e.Path))
		}
		return slices.Contains(shared, "moved.jpg")
	})
	if slices.Contains(shared, "passport.jpg") {
		t.Errorf("the watched folder shares %q", shared)
	}
}
