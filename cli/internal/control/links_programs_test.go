package control

import (
	"encoding/base64"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/jobs"
	"github.com/p2pshare/p2pshare/cli/internal/control/links"
	"github.com/p2pshare/p2pshare/cli/internal/control/offers"
	"github.com/p2pshare/p2pshare/share"
)

// programRequest is a request as curl sends it, and a part of the answer that it must get.
type programRequest struct {
	method, path, body string
	headers            []string
	status             int
	want               string
}

func (b *browser) checkAsProgram(password string, requests ...programRequest) {
	b.t.Helper()
	headers := []string{"Accept", "*/*", "User-Agent", "curl/8", "Depth", "1"}
	if password != "" {
		headers = append(headers, "Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte("any:"+password)))
	}
	for _, r := range requests {
		status, body, h := b.do(r.method, r.path, "", strings.NewReader(r.body), append(headers, r.headers...)...)
		var answer strings.Builder
		h.Write(&answer)
		answer.WriteString(body)
		if status != r.status || !strings.Contains(answer.String(), r.want) {
			b.t.Errorf("%s %s %q = %d, want %d with %q:\n%s", r.method, r.path, r.headers, status, r.status, r.want, answer.String())
		}
	}
}

func writeAlbum(t *testing.T, in string) (dir string) {
	dir = filepath.Join(in, "album")
	file := filepath.Join(dir, "day", "ä.txt")
	taken := time.Date(2024, 3, 3, 10, 0, 0, 0, time.UTC)
	for _, err := range []error{os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte("0123456789"), 0o644), os.Chtimes(file, taken, taken)} {
		if err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestLinkTakesItsSecretAsAPassword(t *testing.T) {
	t.Parallel()
	p := startRunning(t)
	other := p.add(t, "other.txt", []byte("not for them"))
	album := writeAlbum(t, p.dir)
	into := t.TempDir()
	l, _, _ := startLink(t, p, links.ServeLinkRequest{What: album, Path: album, Receive: into, ReceiveBytes: 5})
	b := newBrowser(t, l)
	_, token, _ := strings.Cut(l.URL, "#")
	for _, wrong := range []string{"", "wrong"} {
		b.checkAsProgram(wrong,
			programRequest{"GET", "/", "", nil, 401, "the text after # in the link; put it in place of SECRET: curl -fOJ http://x:SECRET@"},
			programRequest{"PROPFIND", "/", "", nil, 401, "Www-Authenticate: Basic"},
			programRequest{"PUT", "/a.txt", "a", nil, 401, "password"})
	}
	if status, _, h := b.do("GET", "/file", "", nil, "Accept", "*/*", "Referer", b.base+"/"); status != 401 || h.Get("WWW-Authenticate") != "" {
		t.Errorf("a browser gets %d %v, want no password dialog", status, h)
	}
	b.checkAsProgram(token,
		programRequest{"OPTIONS", "/", "", nil, 200, "Dav: 1"},
		programRequest{"GET", "/", "", nil, 200, `filename="album.zip"`},
		programRequest{"GET", "/day/ä.txt", "", nil, 200, `filename="ä.txt"`},
		programRequest{"HEAD", "/day/ä.txt", "", nil, 200, "Last-Modified: Sun, 03 Mar 2024"},
		programRequest{"GET", "/day/ä.txt", "", []string{"Range", "bytes=7-"}, 206, "\n789"},
		programRequest{"PROPFIND", "/", "", nil, 207, "<D:href>/day/</D:href>"},
		programRequest{"PROPFIND", "/day/", "", nil, 207, "03 Mar 2024"},
		programRequest{"GET", "/../other.txt", "", nil, 400, ""},
		programRequest{"GET", "/b3/" + other.ID.Hex(), "", nil, 404, "no such file"},
		programRequest{"PUT", "/a.txt", "a", []string{"Origin", "http://evil.example"}, 403, "elsewhere"},
		programRequest{"GET", "/", "", []string{"Host", "evil.example"}, 403, "elsewhere"},
		programRequest{"PUT", "/a.txt", "first", nil, 201, "saved as a.txt"},
		programRequest{"PUT", "/./a.txt", "new", nil, 201, "saved as a (2).txt"},
		programRequest{"PROPFIND", "/./a.txt", "", nil, 207, "getcontentlength>3<"},
		programRequest{"GET", "/a.txt", "", nil, 404, ""},
		programRequest{"PUT", "/large.txt", "123456", nil, 413, ""},
		programRequest{"PUT", "/.profile", "a", nil, 400, ""},
		programRequest{"PUT", "/../a.txt", "a", nil, 400, ""},
		programRequest{"PUT", "/day/a.txt", "a", nil, 409, "no folders"},
		programRequest{"DELETE", "/a.txt", "", nil, 403, ""})
	if files, err := os.ReadDir(into); len(files) != 2 || string(must(os.ReadFile(filepath.Join(into, "a.txt")))(t)) != "first" {
		t.Errorf("the directory holds %v, %v, want two files, and the first one unchanged", files, err)
	}
}

// A player does not use up the link, and a download that is resumed is one use.
func TestProgramUsesAnOfferOnce(t *testing.T) {
	t.Parallel()
	p := startRunning(t)
	var b *browser
	var token string
	looked := false
	sent, err := connect(t, p.home).Send(t.Context(), offers.SendRequest{Paths: []string{writeAlbum(t, p.dir)}, Link: true, Address: "127.0.0.1"}, func(e api.Event) {
		switch e := e.(type) {
		case *offers.Offered:
			b = newBrowser(t, &links.ServingLink{URL: e.Link})
			_, token, _ = strings.Cut(e.Link, "#")
			for status := 503; status == 503; { // the link may not know yet that the hashing has ended
				status, _, _ = b.do("HEAD", "/", "", nil, "Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(":"+token)))
			}
			b.checkAsProgram(token,
				programRequest{"PUT", "/a.txt", "a", nil, 403, "takes no files"},
				programRequest{"GET", "/day/ä.txt", "", []string{"User-Agent", "Lavf/60", "Range", "bytes=0-"}, 206, "0123456789"})
		case *api.Note:
			if strings.Contains(e.Message, "without saving") {
				looked = true
				b.checkAsProgram(token,
					programRequest{"GET", "/day/ä.txt", "", []string{"Range", "bytes=0-3"}, 206, "\n0123"},
					programRequest{"GET", "/day/ä.txt", "", []string{"Range", "bytes=4-"}, 206, "\n456789"})
			}
		}
	})
	if err != nil || sent.Receivers != 1 || !looked {
		t.Errorf("send: %+v, %v; the look was reported: %v", sent, err, looked)
	}
}

func TestRequestTakesItsCodeAsAPassword(t *testing.T) {
	t.Parallel()
	p := startForBrowsers(t)
	into := t.TempDir()
	ask := jobs.ReceiveRequest{Dir: into, AskRequest: jobs.AskRequest{Ask: true, Max: 5, Address: "127.0.0.1"}}
	received, err := connect(t, p.home).Receive(t.Context(), ask, nil, func(e api.Event) {
		made, ok := e.(*offers.Offered)
		if !ok {
			return
		}
		if !strings.HasSuffix(made.Link, "/#"+made.Code) {
			t.Errorf("the short link is %q, want only the code %s in it", made.Link, made.Code)
		}
		b := newBrowser(t, &links.ServingLink{URL: made.Link})
		b.checkAsProgram(made.Code,
			programRequest{"PUT", "/a.txt", "123", nil, 201, "saved as a.txt"},
			programRequest{"PUT", "/b.txt", "123", nil, 403, "only 2 bytes more"},
			programRequest{"PUT", "/a.txt", "12", nil, 201, "saved as a (2).txt"})
		wrong := programRequest{"PUT", "/c.txt", "", nil, 401, "curl -fT FILE"}
		b.checkAsProgram("4821-guitar-river-lamp", wrong, wrong, wrong)
		if status, _, _ := b.do("PUT", "/c.txt", "", nil, "Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(":"+made.Code))); status < 400 {
			t.Errorf("after three wrong codes, the right one gets %d", status)
		}
	})
	if err != nil || received.Items != 2 || received.Size != 5 || p.lib.Offers()[0].State != share.OfferDelivered {
		t.Errorf("received %+v, %v, want two files and the end of the request", received, err)
	}
}
