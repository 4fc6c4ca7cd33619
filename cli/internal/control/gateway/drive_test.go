package gateway

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// propfind lists a directory of p's drive.
func (p *testPeer) propfind(t testing.TB, path string) (hrefs []string, status int) {
	t.Helper()
	resp, body, err := p.get(t, "PROPFIND", path, "Depth", "1")
	if err != nil || resp.StatusCode != http.StatusMultiStatus {
		return nil, resp.StatusCode
	}
	var answer struct {
		Responses []struct {
			Href string `xml:"href"`
		} `xml:"response"`
	}
	if err := xml.Unmarshal(body, &answer); err != nil {
		t.Fatalf("PROPFIND %s: %v\n%s", path, err, body)
	}
	for _, r := range answer.Responses {
		href, err := url.PathUnescape(r.Href)
		if err != nil {
			t.Fatal(err)
		}
		hrefs = append(hrefs, href)
	}
	return hrefs, resp.StatusCode
}

// offlinePeer is a peer that is offline.
var offlinePeer, _ = peer.Decode("12D3KooWSHj3RRbBjD15g6wekV8y3mm57Pobmps2g2WJm6F67Lay")

func TestDriveListsWithoutDataAndReadsThrough(t *testing.T) {
	sharer := startPeer(t)
	p := startPeer(t, sharer)
	data := seeded(5*content.GroupSize, "film")
	s := sharer.add(t, "film & co.mp4", data)
	os.MkdirAll(filepath.Join(sharer.dir, "album", "sub"), 0o755)
	os.WriteFile(filepath.Join(sharer.dir, "album", "sub", "one.txt"), []byte("one"), 0o644)
	if _, err := sharer.lib.Add(t.Context(), filepath.Join(sharer.dir, "album"), share.AddOptions{}); err != nil {
		t.Fatal(err)
	}
	if _, err := p.lib.TrustPeer(sharer.node.ID(), "ann"); err != nil {
		t.Fatal(err)
	}
	if err := p.node.Connect(t.Context(), sharer.node.AddrInfo()); err != nil {
		t.Fatal(err)
	}
	// An offline publisher is listed as well, and does not delay the listing of others.
	if _, err := p.lib.TrustPeer(offlinePeer, "zoe"); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]string{
		"/":                             "[/ /dav/]",
		"/dav/":                         "[/dav/ /dav/group/ /dav/lan/ /dav/publishers/ /dav/shares/]",
		"/dav/shares":                   "[/dav/shares/]",
		"/dav/publishers/":              "[/dav/publishers/ /dav/publishers/ann/ /dav/publishers/zoe/]",
		"/dav/publishers/ann":           "[/dav/publishers/ann/ /dav/publishers/ann/album/ /dav/publishers/ann/film & co.mp4]",
		"/dav/publishers/ann/album/sub": "[/dav/publishers/ann/album/sub/ /dav/publishers/ann/album/sub/one.txt]",
	} {
		if hrefs, status := p.propfind(t, path); fmt.Sprint(hrefs) != want {
			t.Errorf("PROPFIND %s = %v, %d, want %s", path, hrefs, status, want)
		}
	}
	if u, err := p.lib.CacheUsage(); err != nil || u.Used > 4096 {
		t.Errorf("listing has fetched %d bytes, %v", u.Used, err)
	}
	resp, body, err := p.get(t, "GET", "/dav/publishers/ann/"+url.PathEscape(string(s.Name)), "Range", "bytes=1000000-1000009")
	if err != nil || resp.StatusCode != 206 || !bytes.Equal(body, data[1000000:1000010]) {
		t.Errorf("a range through the drive: %s, %d bytes, %v", resp.Status, len(body), err)
	}
	if _, body, err := p.get(t, "GET", "/dav/publishers/ann/album/sub/one.txt"); err != nil || string(body) != "one" {
		t.Errorf("a file in a directory: %q, %v", body, err)
	}
}

func TestDriveNamesAreUniqueAndFit(t *testing.T) {
	dir := newDAVDir([]*davNode{{name: "a.txt"}, {name: "a.txt"}, {name: "a (1).txt"}, {name: "x/y"}, {name: ".."}, {name: ""}, {name: "\x01"}})
	if got := strings.Join(dir.names, "|"); got != "_|_ (1)|__|a (1).txt|a (2).txt|a.txt|x_y" {
		t.Errorf("names = %s", got)
	}
}

// After a shared directory has changed, the drive must not show its old listing.
func TestDriveKeepsDirectoriesOfContents(t *testing.T) {
	p := startPeer(t)
	os.MkdirAll(filepath.Join(p.dir, "album"), 0o755)
	for i, want := range []string{
		"[/dav/shares/album/ /dav/shares/album/0.txt]",
		"[/dav/shares/album/ /dav/shares/album/0.txt /dav/shares/album/1.txt]",
	} {
		os.WriteFile(filepath.Join(p.dir, "album", fmt.Sprint(i, ".txt")), []byte("x"), 0o644)
		if _, err := p.lib.Add(t.Context(), filepath.Join(p.dir, "album"), share.AddOptions{}); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			if hrefs, status := p.propfind(t, "/dav/shares/album"); fmt.Sprint(hrefs) != want {
				t.Errorf("PROPFIND = %v, %d, want %s", hrefs, status, want)
			}
		}
	}
}
