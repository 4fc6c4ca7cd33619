package e2e

import (
	crand "crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	p2ppeer "github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

const manyNeighbors = 512 // the maximum that a peer remembers, with at most 64 per address

// With 2,000 shares (10,000 with TESTS=soak) and the maximum number of neighbors, the page must contain only some
// hundred elements, and must never block for long.
func TestPageStaysResponsive(t *testing.T) {
	testset.Long(t, "takes a browser and some seconds")
	manyShares := 2000
	total := "2,000 shares, 8.7 KiB"
	hidden := "1,900"
	if testset.Soak() {
		manyShares = 10_000
		total = "10,000 shares, 48 KiB"
		hidden = "9,900"
	}
	b := lab.StartChromium(t)
	flags, port := lab.LANFlags(t)
	here := lab.NewPeer(t, flags...)
	if memory, err := os.MkdirTemp("/dev/shm", "home"); err == nil { // each share is synced, which would take a minute on a disk
		here.Home = memory
		defer os.RemoveAll(memory)
	}
	dir := filepath.Join(here.Dir, "many")
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	var paths []string
	for i := range manyShares {
		path := filepath.Join(dir, fmt.Sprintf("file-%05d.txt", i))
		if err := os.WriteFile(path, fmt.Appendln(nil, i), 0o644); err != nil {
			t.Fatal(err)
		}
		paths = append(paths, path)
	}
	if r := here.RunPlain(t, append([]string{"add", "--exit", "--unlisted"}, paths...)...); r.Code != 0 {
		t.Fatalf("add: exit %d: %s", r.Code, r.Stderr)
	}
	serving := here.Serve(t, "daemon", "--folder", here.Dir)
	setScreen(b, 1280, 720, false, "light")
	b.Must("Performance.enable", nil, nil)
	var took float64
	for i := range 3 { // the fastest of three counts, because the machine may be busy with other tests
		if i > 0 {
			b.Must("Page.navigate", lab.Event{"url": "about:blank"}, nil)
			b.Await("an empty page", `location.href === 'about:blank'`)
		}
		openWeb(t, b, here)
		b.Await("the shares", `document.querySelectorAll('#shares-list li').length === 100`)
		took = measureAsIfAlone(b, `performance.now()`)
		if took <= 5000 {
			break
		}
	}
	if n := b.Text(`document.getElementById('shares-n').textContent`); n != total {
		t.Errorf("the page tells of %q", n)
	}
	t.Logf("%d shares: the first 100 are there %.0f ms after the page was asked for, in %s elements", manyShares, took, countElements(b))
	if took > 5000 {
		t.Errorf("the first shares came after %.0f ms", took)
	}
	b.Run(`window.tasks = []; new PerformanceObserver(list => tasks.push(...list.getEntries().map(e => e.duration))).observe({ type: 'longtask', buffered: true })`)
	// A stall of the machine lengthens one task. A slow page has many long tasks, so the third longest counts.
	const busy = `(tasks.toSorted((a, b) => b - a)[2] ?? 0)`
	t.Logf("meanwhile it was busy for %.0f ms at once", measureAsIfAlone(b, busy))
	b.Run(`document.getElementById('shares-filter').focus()`)
	b.TypeText("file-01242")
	b.Await("the one", `document.querySelectorAll('#shares-list li').length === 1 && document.querySelector('#shares-list h3').textContent === 'file-01242.txt'`)
	b.Run(`document.getElementById('shares-filter').value = ''; document.getElementById('shares-filter').dispatchEvent(new Event('input'))`)
	b.Await("all again", `document.querySelectorAll('#shares-list li').length === 100`)
	b.Run(`[...document.querySelectorAll('#shares button')].find(e => e.textContent === 'Show 100 more of ` + hidden + `').click()`)
	b.Await("more", `document.querySelectorAll('#shares-list li').length === 200 && document.activeElement.closest('li') === document.querySelectorAll('#shares-list li')[100]`)

	b.Run(`location.hash = 'lan'`)
	began := time.Now()
	addNeighbors(t, port, serving.ID())
	t.Logf("%d neighbors were told of within %s", manyNeighbors, time.Since(began).Round(time.Millisecond))
	b.Await("all neighbors", fmt.Sprintf(`document.getElementById('neighbors').ariaLabel === '%d devices'`, manyNeighbors))
	b.Await("some of them", `document.querySelectorAll('#people-list > li').length === 30`)
	most := measureAsIfAlone(b, busy)
	t.Logf("%d neighbors came within %s, in %s elements; the page was busy for %.0f ms at once", manyNeighbors, time.Since(began).Round(time.Millisecond), countElements(b), most)
	if most > 500 {
		t.Errorf("the page did not answer for %.0f ms", most)
	}
	b.Run(`for (let i = 0; i < 3; i++) setTimeout(() => { for (const began = performance.now(); performance.now() < began + 600;); })`)
	b.Await("that this would be seen", busy+` > 500`)
	var elements float64
	if err := b.Eval(`document.querySelectorAll('*').length`, &elements); err != nil || elements > 5000 {
		t.Errorf("the page has %.0f elements, %v", elements, err)
	}
	b.CheckNoProblems()
}

// measureAsIfAlone returns the time that a script gives, less the share in which the page has waited for a processor.
func measureAsIfAlone(b *lab.Chromium, script string) (milliseconds float64) {
	b.T.Helper()
	lab.NoError(b.T, b.Eval(script, &milliseconds))
	var answer struct {
		Metrics []struct {
			Name  string
			Value float64
		}
	}
	b.Must("Performance.getMetrics", nil, &answer)
	seconds := map[string]float64{}
	for _, m := range answer.Metrics {
		seconds[m.Name] = m.Value
	}
	computing, inTasks := seconds["ThreadTime"], seconds["TaskDuration"]
	if computing <= 0 || inTasks <= 0 {
		b.T.Fatalf("the browser has not measured its tasks: %v", seconds)
	}
	b.T.Logf("the page has computed for %.2f s, in tasks of %.2f s", computing, inTasks)
	return milliseconds * min(1, computing/inTasks)
}

func countElements(b *lab.Chromium) string {
	b.T.Helper()
	return b.Text(`String(document.querySelectorAll('*').length)`)
}

// addNeighbors makes a peer believe that there are AllowManyNeighbors others on its network. They prove their
// addresses, but do not accept connections.
func addNeighbors(t *testing.T, port int, self string) {
	t.Helper()
	id, err := p2ppeer.Decode(self)
	if err != nil {
		t.Fatal(err)
	}
	for i := range manyNeighbors {
		key, _, err := crypto.GenerateEd25519Key(crand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		// A peer remembers at most 64 neighbors per address.
		c, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, byte(2+i%8))})
		if err != nil {
			t.Skipf("needs a network of loopback addresses: %v", err)
		}
		defer c.Close()
		say := func(n int, kind, echo string) {
			body, err := json.Marshal(lab.Event{"v": 1, "type": kind, "boot": time.Now().UnixMilli(), "n": n, "alias": fmt.Sprintf("crowd %d", i),
				"addrs": []string{"/ip4/127.0.0.1/tcp/1"}, "ask": "0123456789abcdef", "echo": echo})
			if err != nil {
				t.Fatal(err)
			}
			envelope, err := node.Seal(key, node.KindPresence, body)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := c.WriteToUDP(envelope.Encode(), &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1), Port: port}); err != nil {
				t.Fatal(err)
			}
		}
		say(1, "hello", "")
		say(2, "here", echoTo(t, c, id))
	}
}

// echoTo reads the text that a peer wants to have echoed.
func echoTo(t *testing.T, c *net.UDPConn, id p2ppeer.ID) string {
	t.Helper()
	c.SetReadDeadline(time.Now().Add(lab.CommandMax))
	buf := make([]byte, 2048)
	for {
		n, _, err := c.ReadFromUDP(buf)
		if err != nil {
			t.Fatalf("the peer does not ask for an echo: %v", err)
		}
		envelope, err := node.DecodeEnvelope(buf[:n])
		if err != nil {
			t.Fatal(err)
		}
		var asked struct{ Ask string }
		if err := json.Unmarshal(envelope.Content, &asked); err != nil {
			t.Fatal(err)
		}
		if asked.Ask != "" {
			sum := sha256.Sum256(append(append([]byte(asked.Ask), 0), id...))
			return hex.EncodeToString(sum[:8])
		}
	}
}
