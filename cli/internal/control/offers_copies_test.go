package control

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/folder"
	"github.com/p2pshare/p2pshare/cli/internal/control/jobs"
	"github.com/p2pshare/p2pshare/cli/internal/control/offers"
)

// uploadToSend uploads a copy as the web interface does before it sends it.
func uploadToSend(t *testing.T, c *Client, batch, path string) (done *folder.Uploaded) {
	t.Helper()
	e, status := uploadTo(t, c, "for_send=true&batch="+batch+"&path="+path, "hello", 5)
	done, ok := e.(*folder.Uploaded)
	if !ok {
		t.Fatalf("upload of %s: %d %+v", path, status, e)
	}
	return done
}

// awaitGone waits until the peer has removed path.
func awaitGone(t *testing.T, path string) {
	t.Helper()
	late := time.After(time.Minute)
	retry := time.NewTicker(5 * time.Millisecond)
	defer retry.Stop()
	for {
		if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
			return
		}
		select {
		case <-retry.C:
		case <-late:
			t.Fatalf("%s is still there", path)
		}
	}
}

func TestCopiesOfSentFilesGoWithTheirOffers(t *testing.T) {
	ann := startRunning(t)
	ben := startRunning(t, ann)
	client := connect(t, ann.home)
	dir := ann.server.cfg.Folder
	film := uploadToSend(t, client, "1", "Sent/film.mp4")
	kept := uploadToSend(t, client, "2", "Sent/kept/a.jpg")
	waits := uploadToSend(t, client, "3", "Sent/waits.txt")
	own := filepath.Join(dir, "Sent", "own.txt")
	if err := os.MkdirAll(filepath.Dir(own), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(own, []byte("own"), 0o644); err != nil {
		t.Fatal(err)
	}
	if _, err := client.Add(t.Context(), AddRequest{Path: kept.Path}, func(api.Event) {}); err != nil {
		t.Fatal(err)
	}
	offer, err := client.SendDetached(t.Context(), offers.SendRequest{Paths: []string{film.Path, filepath.Dir(kept.Path), own}}, func(api.Event) {})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := connect(t, ben.home).Receive(t.Context(), jobs.ReceiveRequest{Code: offer.Code, Dir: t.TempDir()}, nil, func(api.Event) {}); err != nil {
		t.Fatal(err)
	}
	awaitGone(t, film.Root)
	for _, path := range []string{kept.Path, waits.Path, own} {
		if _, err := os.Stat(path); err != nil {
			t.Errorf("%s should have stayed: %v", path, err)
		}
	}

	// Files that were uploaded but never sent are removed after a day.
	ann.server.folder.RemoveUnusedCopies(map[string]bool{}, time.Now().Add(folder.SentUnused-time.Minute))
	if _, err := os.Stat(waits.Path); err != nil {
		t.Errorf("a copy that may still be sent: %v", err)
	}
	ann.server.folder.RemoveUnusedCopies(map[string]bool{}, time.Now().Add(folder.SentUnused+time.Minute))
	if _, err := os.Stat(waits.Root); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a copy that was never sent: %v", err)
	}
	if err := client.Remove(t.Context(), RemoveRequest{What: kept.Path}, func(api.Event) {}); err != nil {
		t.Fatal(err)
	}
	ann.server.folder.RemoveUnusedCopies(map[string]bool{}, time.Now().Add(folder.SentUnused+time.Minute))
	entries, err := os.ReadDir(dir)
	if err != nil || !slices.EqualFunc(entries, []string{"Sent"}, func(e fs.DirEntry, name string) bool { return e.Name() == name }) {
		t.Errorf("left in the folder: %v, %v, want only what its user put there", entries, err)
	}
}
