package gateway

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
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

// The drive opens what it lists, also if a name could be read as something else, and nothing that has gone.
func TestDriveFindsTheSharesThatItLists(t *testing.T) {
	t.Parallel()
	p := startPeer(t)
	for _, name := range []string{"plain.txt", "@group", strings.Repeat("ab", 32)} {
		s := p.add(t, name, []byte(name))
		if _, body, err := p.get(t, "GET", "/dav/shares/"+name); string(body) != name {
			t.Errorf("GET %s: %q, %v", name, body, err)
		}
		if err := os.Remove(s.Path); err != nil {
			t.Fatal(err)
		}
		hrefs, _ := p.propfind(t, "/dav/shares/")
		if _, status := p.propfind(t, "/dav/shares/"+name); status != http.StatusNotFound || len(hrefs) != 1 {
			t.Errorf("%s after its deletion: %d, and the list has %q", name, status, hrefs)
		}
	}
}
