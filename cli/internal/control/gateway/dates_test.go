package gateway

import (
	"archive/zip"
	"bytes"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share"
)

func TestFilesOfOtherPeersHaveTheirPublishersDates(t *testing.T) {
	t.Parallel()
	ann := startPeer(t)
	bob := startPeer(t, ann)
	began := time.Now().Truncate(time.Second)
	taken := time.Date(2024, 3, 3, 10, 0, 0, 0, time.UTC)
	file := filepath.Join(ann.dir, "album", "day", "a.txt")
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte("a"), 0o644), os.Chtimes(file, taken, taken)); err != nil {
		t.Fatal(err)
	}
	ann.add(t, "single.txt", []byte("single"))
	album, err := ann.lib.Add(t.Context(), filepath.Join(ann.dir, "album"), share.AddOptions{})
	if err != nil {
		t.Fatal(err)
	}
	want := taken.Format(http.TimeFormat)
	for _, path := range []string{"/b3/" + album.ID.Hex() + "/day/a.txt", "/name/album/day/a.txt"} {
		if resp, _, err := bob.get(t, "GET", path); err != nil || resp.Header.Get("Last-Modified") != want {
			t.Errorf("%s: %s, %v, %v, want the date %s", path, resp.Status, resp.Header, err, want)
		}
	}
	_, data, _ := bob.get(t, "GET", "/b3/"+album.ID.Hex()+"?format=zip")
	if archive, err := zip.NewReader(bytes.NewReader(data), int64(len(data))); err != nil || !archive.File[0].Modified.Equal(taken) {
		t.Errorf("the archive lacks the date %s: %v", want, err)
	}
	if _, err := bob.lib.TrustPeer(ann.node.ID(), "ann"); err != nil {
		t.Fatal(err)
	}
	if found, _ := bob.properties(t, "/dav/publishers/ann/album/day/", ""); found["a.txt getlastmodified"] != want {
		t.Errorf("the drive has %q, want the date %s", found, want)
	}
	found, _ := bob.properties(t, "/dav/publishers/ann/", "")
	if at, err := http.ParseTime(found["single.txt getlastmodified"]); err != nil || at.Before(began) {
		t.Errorf("the drive has %q, want the time of publishing for single.txt", found)
	}
}
