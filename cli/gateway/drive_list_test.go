package gateway

import (
	"net/http"
	"strings"
	"testing"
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
