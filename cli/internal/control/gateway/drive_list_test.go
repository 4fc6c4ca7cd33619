package gateway

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share"
)

// The drive must not show a directory as empty if listing it failed, because rclone would then delete its
// copy of the files.
func TestDriveCallsNothingEmptyThatCannotBeListed(t *testing.T) {
	t.Parallel()
	p := startPeer(t)
	if _, err := p.lib.TrustPeer(offlinePeer, "zoe"); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{"/dav/publishers/zoe", "/dav/publishers/zoe/", "/dav/publishers/zoe/album/"} {
		resp, body, err := p.get(t, "PROPFIND", path, "Depth", "1")
		if err != nil || resp.StatusCode < http.StatusInternalServerError || strings.Contains(string(body), "multistatus") {
			t.Errorf("PROPFIND %s, who is away: %v, %v\n%s\nwant an error of this server", path, resp.Status, err, body)
		}
	}
	if hrefs, status := p.propfind(t, "/dav/publishers/max/"); status != http.StatusNotFound {
		t.Errorf("PROPFIND of nobody: %v, %d, want 404", hrefs, status)
	}
}

// A name that is not among the received entries may still exist, so it is not answered with 404.
func TestIncompleteListIsAnError(t *testing.T) {
	dir := newDAVDir([]*davNode{{name: "received"}})
	dir.incomplete = share.ErrNotFound
	root := &davNode{dir: true, list: func(context.Context) (*davDir, error) { return dir, nil }}
	d := davHandler{gateway: New(Config{}), root: func(string) *davNode { return root }}
	for path, want := range map[string]int{"/": 502, "/other": 502, "/received": 207} {
		r := httptest.NewRequest("PROPFIND", path, nil)
		r.Header.Set("Depth", "1")
		w := httptest.NewRecorder()
		d.ServeHTTP(w, r)
		if w.Code != want {
			t.Errorf("PROPFIND %s: %d, want %d", path, w.Code, want)
		}
	}
}

func TestListEndsWhenItsClientLeaves(t *testing.T) {
	ctx, leave := context.WithCancel(t.Context())
	defer leave()
	described := 0
	file := &davNode{name: "a", readTime: func(context.Context) time.Time {
		described++
		leave()
		return time.Time{}
	}}
	var answer strings.Builder
	err := writeMultistatus(ctx, &answer, &propfind{}, "/", &davNode{dir: true}, newDAVDir([]*davNode{file, file, file}).walkEntries)
	if err == nil || described != 1 || strings.Contains(answer.String(), "</D:multistatus>") {
		t.Errorf("%d entries were described, %v, want one, an error and no end in %q", described, err, answer.String())
	}
}

// The drive opens what it lists, also if a name could be read as something else, and nothing that is no longer shared.
func TestDriveFindsTheSharesThatItLists(t *testing.T) {
	t.Parallel()
	p := startPeer(t)
	for _, name := range []string{"plain.txt", "@group", strings.Repeat("ab", 32)} {
		s := p.add(t, name, []byte(name))
		if _, body, err := p.get(t, "GET", "/dav/shares/"+name); string(body) != name {
			t.Errorf("GET %s: %q, %v", name, body, err)
		}
		if _, err := p.lib.Remove(t.Context(), s.Path); err != nil {
			t.Fatal(err)
		}
		hrefs, _ := p.propfind(t, "/dav/shares/")
		if _, status := p.propfind(t, "/dav/shares/"+name); status != http.StatusNotFound || len(hrefs) != 1 {
			t.Errorf("%s after its removal: %d, and the list has %q", name, status, hrefs)
		}
	}
}

func TestDriveListsSharesThatCannotBeRead(t *testing.T) {
	t.Parallel()
	ann := startPeer(t)
	bob := startPeer(t, ann)
	edited := ann.add(t, "edited", []byte("old"))
	missing := ann.add(t, "missing", []byte("away"))
	_, err := bob.lib.TrustPeer(ann.node.ID(), "ann")
	err = errors.Join(err, bob.node.Connect(t.Context(), ann.node.AddrInfo()))
	for i, scope := range []share.Scope{{Unlisted: true}, {To: offlinePeer}} {
		path := filepath.Join(ann.dir, fmt.Sprint("hidden", i))
		err = errors.Join(err, os.WriteFile(path, []byte(path), 0o644))
		_, addErr := ann.lib.Add(t.Context(), path, share.AddOptions{Scope: scope})
		err = errors.Join(err, addErr, os.Remove(path))
	}
	err = errors.Join(err, os.WriteFile(edited.Path, []byte("x"), 0o644), os.Remove(missing.Path))
	if err != nil {
		t.Fatal(err)
	}
	if hrefs, status := ann.propfind(t, "/dav/shares/"); len(hrefs) != 5 {
		t.Errorf("ann lists %q, %d, want the folder and her four shares", hrefs, status)
	}
	want := "[/dav/publishers/ann/ /dav/publishers/ann/edited /dav/publishers/ann/missing]"
	if hrefs, status := bob.propfind(t, "/dav/publishers/ann/"); fmt.Sprint(hrefs) != want {
		t.Errorf("bob lists %q, %d, want %s", hrefs, status, want)
	}
	for _, path := range []string{"/dav/shares/edited", "/dav/shares/missing"} {
		_, status := ann.propfind(t, path)
		resp, body, _ := ann.get(t, "GET", path)
		if status != http.StatusMultiStatus || resp.StatusCode != http.StatusNotFound || !strings.Contains(string(body), "changed, missing") {
			t.Errorf("%s: PROPFIND %d, GET %s %q, want that only reading fails", path, status, resp.Status, body)
		}
	}
	if shared, err := bob.lib.SharesOf(t.Context(), ann.node.AddrInfo(), 10); err != nil || len(shared.First) > 0 {
		t.Errorf("an ordinary list has %+v, %v, want no shares", shared.First, err)
	}
}
