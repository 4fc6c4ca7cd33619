package control

import (
	"bufio"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/jobs"
	"github.com/p2pshare/p2pshare/cli/internal/control/links"
	"github.com/p2pshare/p2pshare/cli/internal/control/offers"
)

// guest is a program such as curl, with its own IP address.
type guest struct {
	*browser
	dialer   net.Dialer
	password string
}

func newGuest(t *testing.T, link, address string) *guest {
	probe, err := net.Listen("tcp", address+":0")
	if err != nil {
		t.Skip("another loopback address: ", err)
	}
	probe.Close()
	g := &guest{browser: newBrowser(t, &links.ServingLink{URL: link}), dialer: net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(address)}}}
	_, g.password, _ = strings.Cut(link, "#")
	g.client.Transport = &http.Transport{DisableKeepAlives: true, DialContext: g.dialer.DialContext}
	return g
}

func (g *guest) authorization() string {
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(":"+g.password))
}

func (g *guest) awaitStatus(method, path string, want int, headers ...string) {
	g.t.Helper()
	awaitThat(g.t, fmt.Sprint(method, " has the status ", want), func() bool {
		status, _, _ := g.do(method, path, "", nil, append(headers, "Authorization", g.authorization())...)
		return status == want
	})
}

// begin sends the head of a request, and waits for the first line of the answer.
func (g *guest) begin(line, headers string) io.Closer {
	host := must(url.Parse(g.base))(g.t).Host
	c := must(g.dialer.Dial("tcp", host))(g.t)
	fmt.Fprintf(c, "%s HTTP/1.1\r\nHost: %s\r\nAuthorization: %s\r\n%s\r\n", line, host, g.authorization(), headers)
	must(bufio.NewReader(c).ReadString('\n'))(g.t)
	return c
}

// sendByLink offers a file of this size, and returns the offer when its link is ready.
func sendByLink(t *testing.T, p *running, size int, text string) (o *offers.Offered, path string, notes chan string) {
	path = filepath.Join(t.TempDir(), "one.bin")
	if err := os.WriteFile(path, make([]byte, size), 0o644); err != nil {
		t.Fatal(err)
	}
	client := connect(t, p.home)
	made := make(chan *offers.Offered, 8)
	ended := make(chan struct{})
	notes = make(chan string, 64)
	go func() {
		defer close(ended)
		client.Send(t.Context(), offers.SendRequest{Paths: []string{path}, Text: text, Link: true, Address: "127.0.0.1"}, func(e api.Event) {
			switch e := e.(type) {
			case *offers.Offered:
				made <- e
			case *api.Note:
				notes <- e.Message
			case *offers.Delivered:
				notes <- "delivered to " + e.Browser
			}
		})
	}()
	t.Cleanup(func() { <-ended })
	o = <-made
	newGuest(t, o.Link, "127.0.0.1").awaitStatus("HEAD", "/", 200)
	return o, path, notes
}

func TestOneGuestAtATimeUsesALink(t *testing.T) {
	t.Parallel()
	o, _, notes := sendByLink(t, startRunning(t), 32<<20, "") // more than the buffers of a connection
	bob, cat := newGuest(t, o.Link, "127.0.0.2"), newGuest(t, o.Link, "127.0.0.3")
	download := cat.begin("GET /", "")
	bob.checkAsProgram(bob.password, programRequest{"GET", "/", "", nil, 503, "Somebody else is using this link."})
	bob.open(o.Link)
	for path, want := range map[string]int{"/": 200, "/file/0": 503, "/all.zip": 503} {
		if status, _, _ := bob.do("GET", path, "", nil); status != want {
			t.Errorf("a browser gets %d for %s, want %d", status, path, want)
		}
	}
	download.Close()
	bob.awaitStatus("GET", "/", 206, "Range", "bytes=2000-2000")

	bob.begin("GET /", "").Close()
	bob.awaitStatus("GET", "/", 206, "Range", "bytes=1000-")
	if got := <-notes; got != "delivered to 127.0.0.2" {
		t.Errorf("after a resumed download the sender reads %q", got)
	}
}

func TestProgramGetsTheTextWithTheFiles(t *testing.T) {
	t.Parallel()
	o, _, _ := sendByLink(t, startRunning(t), 1, "see you")
	bob := newGuest(t, o.Link, "127.0.0.1")
	_, archive, _ := bob.do("GET", "/", "", nil, "Authorization", bob.authorization())
	if !strings.Contains(archive, "one.bin") || !strings.Contains(archive, "see you") {
		t.Errorf("the download is %q", archive)
	}
}

func TestBothSidesLearnThatALinksFileHasChanged(t *testing.T) {
	t.Parallel()
	o, path, notes := sendByLink(t, startRunning(t), 1, "")
	if err := os.WriteFile(path, []byte("edited"), 0o644); err != nil {
		t.Fatal(err)
	}
	bob := newGuest(t, o.Link, "127.0.0.1")
	bob.checkAsProgram(bob.password, programRequest{"GET", "/", "", nil, 404, "changed or deleted after the link was made"})
	if got := <-notes; !strings.Contains(got, "changed or deleted") {
		t.Errorf("the sender reads %q", got)
	}
}

func TestRequestHasOneGuestAndReportsFailedUploads(t *testing.T) {
	t.Parallel()
	p := startForBrowsers(t)
	ask := jobs.ReceiveRequest{Dir: t.TempDir(), AskRequest: jobs.AskRequest{Ask: true, Max: 9, Address: "127.0.0.1"}}
	var bob, cat *guest
	var missing []string
	received, err := connect(t, p.home).Receive(t.Context(), ask, nil, func(e api.Event) {
		switch e := e.(type) {
		case *offers.Offered:
			bob, cat = newGuest(t, e.Link, "127.0.0.2"), newGuest(t, e.Link, "127.0.0.3")
			_, bob.password, _ = strings.Cut(e.WebLink, "#")
			upload := bob.begin("PUT /cut.txt", "Content-Length: 3\r\nExpect: 100-continue\r\n")
			cat.checkAsProgram(cat.password, programRequest{"PUT", "/cat.txt", "c", nil, 503, "Somebody else"})
			upload.Close()
		case *api.Note:
			if e.Message == "cut.txt from 127.0.0.2 was not saved: the upload was cut off" {
				bob.checkAsProgram(bob.password,
					programRequest{"PUT", "/large.txt", "0123456789", nil, 403, "bytes more"},
					programRequest{"PUT", "/cut.txt", "123", nil, 201, "saved"})
				cat.checkAsProgram(cat.password, programRequest{"PUT", "/cat.txt", "c", nil, 503, "Somebody else"})
			}
		case *api.Warning:
			if e.Key == jobs.KeyUploadMissing {
				missing = append(missing, e.Message)
			}
		}
	})
	if err != nil || received.Items != 1 || !slices.Equal(missing, []string{"large.txt from 127.0.0.2 has not arrived"}) {
		t.Errorf("received %+v, %v; missing: %q", received, err, missing)
	}
}

func TestOwnerOfALinkLearnsThatTheDiskIsTooSmall(t *testing.T) {
	t.Parallel()
	const size = 1 << 60
	l, events, _ := startLink(t, startRunning(t), links.ServeLinkRequest{Receive: t.TempDir(), ReceiveBytes: size})
	newGuest(t, l.URL, "127.0.0.1").begin("PUT /huge", fmt.Sprintf("Content-Length: %d\r\nExpect: 100-continue\r\n", int64(size))).Close()
	if warning, _ := (<-events).(*api.Warning); warning == nil || !strings.Contains(warning.Message, "32 MiB must stay free") {
		t.Errorf("the owner reads %+v", warning)
	}
}
