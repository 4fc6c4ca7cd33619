package control

import (
	"bufio"
	"encoding/base64"
	"fmt"
	"math"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/links"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/node/nodetest/wires"
	"github.com/p2pshare/p2pshare/share"
)

// davFolder is the address of a folder for a WebDAV client.
type davFolder struct {
	*browser
	password string
}

// serveByDAV shares a directory, and returns its address in the drive and that of a link.
func serveByDAV(t *testing.T, p *running, dir string) map[string]davFolder {
	s := must(p.lib.Add(t.Context(), dir, share.AddOptions{}))(t)
	l, _, _ := startLink(t, p, links.ServeLinkRequest{What: dir, Path: dir})
	_, token, _ := strings.Cut(l.URL, "#")
	inDrive := &links.ServingLink{URL: p.server.Listeners.URL() + "/dav/shares/" + string(s.Name)}
	return map[string]davFolder{"drive": {newBrowser(t, inDrive), p.server.Listeners.token}, "link": {newBrowser(t, l), token}}
}

// sendUnfinished returns the status for a PROPFIND whose body never ends.
func (f davFolder) sendUnfinished(header, body string) int {
	host, path, _ := strings.Cut(strings.TrimPrefix(f.base, "http://"), "/")
	conn := must(net.Dial("tcp", host))(f.t)
	defer conn.Close()
	login := base64.StdEncoding.EncodeToString([]byte(":" + f.password))
	fmt.Fprintf(conn, "PROPFIND /%s HTTP/1.1\r\nHost: %s\r\nAuthorization: Basic %s\r\nDepth: 0\r\n%s\r\n\r\n%s", path, host, login, header, body)
	return must(http.ReadResponse(bufio.NewReader(conn), nil))(f.t).StatusCode
}

func TestDAVHasTheSameRulesForDriveAndLink(t *testing.T) {
	t.Parallel()
	p := startRunning(t)
	askFor := func(count int) string {
		return `<propfind xmlns="DAV:"><prop>` + strings.Repeat("<a/>", count) + "</prop></propfind>"
	}
	for way, f := range serveByDAV(t, p, writeAlbum(t, p.dir)) {
		t.Log(way)
		f.checkAsProgram(f.password,
			programRequest{"GET", "/./day//ä.txt", "", nil, 200, "0123456789"},
			programRequest{"GET", "/day/a\u0308.txt", "", nil, 200, "0123456789"},
			programRequest{"PROPFIND", "/day/ä.txt", "", nil, 207, "03 Mar 2024"},
			programRequest{"PROPFIND", "/da", "", nil, 404, "no such file"},
			programRequest{"PROPFIND", "/day/ä.txt/below", "", nil, 404, "no such file"},
			programRequest{"GET", "/Icon%0D", "", nil, 404, "no such file"},
			programRequest{"PROPFIND", "/", askFor(256), nil, 207, "/day/"},
			programRequest{"PROPFIND", "/", askFor(257), nil, 413, "too large"},
			programRequest{"REPORT", "/", "", nil, 405, "Allow: "})
		for header, body := range map[string]string{
			"Content-Length: 100000":     "",
			"Transfer-Encoding: chunked": "11000\r\n" + strings.Repeat(" ", 0x11000) + "\r\n",
		} {
			if status := f.sendUnfinished(header, body); status != http.StatusRequestEntityTooLarge {
				t.Errorf("%s, %s: %d, want 413 before the body ends", way, header, status)
			}
		}
	}
}

func writeNumberedFiles(t *testing.T, dir string, count int) (paths []string) {
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	for i := range count {
		path := filepath.Join(dir, fmt.Sprintf("%05d.bin", i))
		if err := os.WriteFile(path, []byte(path), 0o644); err != nil {
			t.Fatal(err)
		}
		paths = append(paths, path)
	}
	return paths
}

// countAllocations returns the average cost of reading one of a folder's numbered files. It takes the least of several
// tries, because the peer also works in the background.
func (f davFolder) countAllocations(files int) (average uint64) {
	const samples = 11
	for i := range samples {
		path := fmt.Sprintf("/%05d.bin", files-1-i*files/(2*samples))
		least := uint64(math.MaxUint64)
		for range 5 {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			f.checkAsProgram(f.password, programRequest{"PROPFIND", path, "", nil, 207, path}, programRequest{"GET", path, "", nil, 200, path[1:]})
			runtime.ReadMemStats(&after)
			least = min(least, after.Mallocs-before.Mallocs)
		}
		average += least / samples
	}
	return average
}

// Each entry that is parsed or examined allocates, so allocations count the work. The test must not run in parallel with others.
func TestDAVReadsAFileAtTheSameCostAmongMany(t *testing.T) {
	testset.Long(t, "adds 33,000 files")
	p := startRunning(t)
	costs := map[string][]uint64{}
	for _, files := range []int{3_000, 30_000} {
		dir := filepath.Join(p.dir, fmt.Sprint("flat", files))
		writeNumberedFiles(t, dir, files)
		for way, f := range serveByDAV(t, p, dir) {
			costs[way] = append(costs[way], f.countAllocations(files))
		}
	}
	t.Logf("allocations: %v", costs)
	for way, cost := range costs {
		if cost[1] > cost[0]*3/2 {
			t.Errorf("%s: %d allocations among 30,000 files, want about the %d among 3,000", way, cost[1], cost[0])
		}
	}
}

func TestDAVListsAllSharesOfADevice(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	later := time.Now().Round(0).Add(time.Hour) // than the times of all real files
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(later))

		var internet wires.Internet
		home := internet.AddNetwork("192.168.1.0/24")
		startAt := func(host byte, others ...*running) *running {
			m := internet.AddMachine()
			m.Plug(home, host)
			return startPeer(t, node.Config{NoMulticast: true, Machine: m}, false, others...)
		}

		ann := startAt(2)
		bob := startAt(3, ann)
		ann.lib.AddMany(t.Context(), writeNumberedFiles(t, filepath.Join(ann.dir, "many"), 1010), share.AddOptions{})
		must(bob.lib.TrustPeer(ann.node.ID(), "ann"))(t)
		if err := bob.node.Connect(t.Context(), ann.node.AddrInfo()); err != nil {
			t.Fatal(err)
		}

		hrefs, status := bob.propfind(t, "/dav/publishers/ann/")
		if status != http.StatusMultiStatus || len(hrefs) != 1011 {
			t.Errorf("%d names with status %d, want the folder and its 1,010 shares", len(hrefs), status)
		}
	})
}

func TestRequestDecidesWhoIsAskedForAPassword(t *testing.T) {
	t.Parallel()
	p := startRunning(t)
	link := serveByDAV(t, p, writeAlbum(t, p.dir))["link"].browser
	daemon := newBrowser(t, &links.ServingLink{URL: p.server.Listeners.URL()})
	anything := []string{"Accept", "*/*"}
	wget2 := []string{"Accept", "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8"}
	page := []string{"Accept", "text/html, */*;q=0.8", "Accept-Language", "en"} // also what KDE sends
	for _, c := range []struct {
		server       *browser
		method, path string
		headers      []string
		isAsked      bool
	}{
		{link, "GET", "/", anything, true},
		{link, "GET", "/", wget2, true},
		{link, "PROPFIND", "/", page, true},
		{link, "GET", "/day/ä.txt", page, true},
		{link, "PUT", "/a.txt", page, true},
		{link, "GET", "/", page, false},
		{link, "GET", "/file/0", page, false},
		{link, "GET", "/favicon.ico", append(anything, "Referer", link.base+"/"), false},
		{link, "GET", "/sw.js", append(anything, "Sec-Fetch-Site", "same-origin"), false},
		{link, "POST", "/open", anything, false},
		{daemon, "GET", "/name/album", anything, true},
		{daemon, "GET", "/name/album", wget2, true},
		{daemon, "GET", "/name/album", page, false},
		{daemon, "GET", "/name/album?pass=ended", anything, false},
	} {
		for _, agent := range []string{"Mozilla/5.0", "Wget/2"} {
			status, _, h := c.server.do(c.method, c.path, "", nil, append(c.headers, "User-Agent", agent)...)
			if isAsked := h.Get("WWW-Authenticate") != ""; isAsked != c.isAsked {
				t.Errorf("%s %s %q by %s: status %d, asked %v, want %v", c.method, c.path, c.headers, agent, status, isAsked, c.isAsked)
			}
		}
	}
}

// wget2 1.99 sends no port in the header Host.
func TestLinkAcceptsItsAddressWithoutThePort(t *testing.T) {
	t.Parallel()
	p := startRunning(t)
	link := serveByDAV(t, p, writeAlbum(t, p.dir))["link"]
	ip, port, _ := strings.Cut(strings.TrimPrefix(link.base, "http://"), ":")
	for host, want := range map[string]int{ip: 401, ip + ":1": 403, ip + ".example": 403, "evil.example:" + port: 403} {
		if status, _, _ := link.do("GET", "/", "", nil, "Accept", "*/*", "Host", host); status != want {
			t.Errorf("Host %s: %d, want %d", host, status, want)
		}
	}
}

func TestLinkToASubfolderServesNothingBesideIt(t *testing.T) {
	t.Parallel()
	p := startRunning(t)
	album := writeAlbum(t, p.dir)
	if err := os.WriteFile(filepath.Join(album, "day.txt"), []byte("not for them"), 0o644); err != nil {
		t.Fatal(err)
	}
	s := must(p.lib.Add(t.Context(), album, share.AddOptions{}))(t)
	l, _, _ := startLink(t, p, links.ServeLinkRequest{What: s.ID.String() + "/day"})
	b := newBrowser(t, l)
	b.open(l.URL)
	for path, want := range map[string]int{"day": 200, "day/%C3%A4.txt": 200, "day.txt": 404} {
		if status, _, _ := b.do("GET", "/file?path="+path, "", nil); status != want {
			t.Errorf("%s: %d, want %d", path, status, want)
		}
	}
	b.checkAsProgram(l.URL, programRequest{"GET", "/ä.txt", "", nil, 200, "0123456789"}, programRequest{"GET", "/day.txt", "", nil, 404, ""})
}
