package gateway

import (
	"encoding/xml"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share"
)

// properties sends a PROPFIND request with this body. found maps "HREF NAME" to the value of each returned
// property, with HREF relative to path; missing has the properties that are not available.
func (p *testPeer) properties(t testing.TB, path, body string) (found, missing map[string]string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), "PROPFIND", p.url+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Depth", "1")
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	var answer struct {
		Responses []struct {
			Href  string `xml:"href"`
			Stats []struct {
				Status string `xml:"status"`
				Prop   struct {
					All []struct {
						XMLName xml.Name
						Value   string `xml:",innerxml"`
					} `xml:",any"`
				} `xml:"prop"`
			} `xml:"propstat"`
		} `xml:"DAV: response"`
	}
	if err := xml.NewDecoder(resp.Body).Decode(&answer); err != nil || resp.StatusCode != http.StatusMultiStatus {
		t.Fatalf("PROPFIND %s: %s, %v", path, resp.Status, err)
	}
	found = map[string]string{}
	missing = map[string]string{}
	for _, r := range answer.Responses {
		for _, s := range r.Stats {
			into := missing
			if s.Status == "HTTP/1.1 200 OK" {
				into = found
			}
			for _, v := range s.Prop.All {
				into[strings.TrimPrefix(r.Href, path)+" "+v.XMLName.Local] = v.Value
			}
		}
	}
	return found, missing
}

// Each file has its own modification time, also in a watched directory where another file has changed, and no
// lock.
func TestDriveDescribesFiles(t *testing.T) {
	t.Parallel()
	p := startPeer(t)
	taken := time.Date(2020, 5, 5, 12, 30, 2, 0, time.UTC)
	album := filepath.Join(p.dir, "album")
	for _, path := range []string{filepath.Join(album, "a & b.jpg"), filepath.Join(p.dir, "film.mp4")} {
		os.MkdirAll(filepath.Dir(path), 0o755)
		if err := os.WriteFile(path, []byte("data"), 0o644); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(path, taken, taken); err != nil {
			t.Fatal(err)
		}
	}
	for _, path := range []string{album, filepath.Join(p.dir, "film.mp4")} {
		if _, err := p.lib.Add(t.Context(), path, share.AddOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	want := taken.Format(http.TimeFormat)
	found, missing := p.properties(t, "/dav/shares/album/", "")
	if len(missing) > 0 || found["a%20&%20b.jpg displayname"] != "a &amp; b.jpg" ||
		found["a%20&%20b.jpg getcontentlength"] != "4" || found["a%20&%20b.jpg getlastmodified"] != want {
		t.Errorf("a file in a directory is described as %q, without %q; want the time %s", found, missing, want)
	}
	found, missing = p.properties(t, "/dav/shares/", `<?xml version="1.0"?><propfind xmlns="DAV:"><prop>
		<getlastmodified/><supportedlock/><resourcetype/><x:author xmlns:x="urn:other"/></prop></propfind>`)
	if lock, ok := found["film.mp4 supportedlock"]; found["film.mp4 getlastmodified"] != want || !ok || lock != "" || !strings.Contains(found["album/ resourcetype"], "collection") {
		t.Errorf("shares are described as %q; want film.mp4 of %s without locks, and album as a collection", found, want)
	}
	if _, ok := missing["film.mp4 author"]; !ok || len(found) != 9 {
		t.Errorf("%d properties are found, want 3 of each, and %q missing", len(found), missing)
	}
	if found, _ := p.properties(t, "/dav/shares/", `<propfind xmlns="DAV:"><propname/></propfind>`); found["film.mp4 getetag"] != "" || len(found) != 4+4+7 {
		t.Errorf("names of properties: %q", found)
	}
	resp, body, err := p.get(t, "PROPFIND", "/dav/shares/film.mp4", "Depth", "0")
	if err != nil || resp.StatusCode != http.StatusMultiStatus || strings.Contains(string(body), "lockentry") {
		t.Errorf("%s, %v: %s", resp.Status, err, body)
	}
}
