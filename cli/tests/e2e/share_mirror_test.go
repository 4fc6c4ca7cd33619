package e2e

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// slowProxy starts a proxy on loopback for a TCP address, which limits all responses together to
// bytesPerSecond. It returns the address of the proxy.
func slowProxy(t testing.TB, to string, bytesPerSecond int) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := &proxy{to: to, tokens: make(chan struct{}), ended: make(chan struct{})}
	const piece = 16 * lab.KiB
	p.group.Go(func() {
		tick := time.NewTicker(time.Second * piece / time.Duration(bytesPerSecond))
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
			case <-p.ended:
				return
			}
			select {
			case p.tokens <- struct{}{}:
			case <-p.ended:
				return
			}
		}
	})
	p.group.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			p.group.Go(func() { p.serve(c, piece) })
		}
	})
	t.Cleanup(func() {
		close(p.ended)
		l.Close()
		p.group.Wait()
	})
	return l.Addr().String()
}

type proxy struct {
	to     string
	tokens chan struct{} // one for each piece of data
	ended  chan struct{}
	group  sync.WaitGroup
}

func (p *proxy) serve(c net.Conn, piece int) {
	defer c.Close()
	d, err := net.Dial("tcp", p.to)
	if err != nil {
		return
	}
	defer d.Close()
	over := make(chan struct{})
	p.group.Go(func() { // it ends with the test, which closes the connection
		select {
		case <-p.ended:
		case <-over:
		}
		c.Close()
		d.Close()
	})
	p.group.Go(func() {
		io.Copy(d, c)
		d.Close()
	})
	defer close(over)
	for buf := make([]byte, piece); ; {
		n, err := d.Read(buf)
		if err != nil {
			return
		}
		select {
		case <-p.tokens:
		case <-p.ended:
			return
		}
		if _, err := c.Write(buf[:n]); err != nil {
			return
		}
	}
}

// startNginx serves a directory with nginx at address, in a namespace or in the current one, with at most
// bytesPerSecond per connection. It returns the access log.
func startNginx(t testing.TB, ns, dir, address string, bytesPerSecond int) (log string) {
	t.Helper()
	nginx, err := exec.LookPath("nginx")
	if err != nil {
		t.Skip("nginx is not installed (Debian: nginx-light)")
	}
	prefix := t.TempDir()
	log = filepath.Join(prefix, "access")
	conf := filepath.Join(prefix, "conf")
	user := ""
	if os.Getuid() == 0 { // otherwise the workers run as nobody, who can't read the test's directory
		user = "user root;"
	}
	text := fmt.Sprintf(`daemon off; master_process off; %s pid %[2]s/pid; error_log %[2]s/error;
events {}
http {
	client_body_temp_path %[2]s/body; proxy_temp_path %[2]s/proxy; fastcgi_temp_path %[2]s/fastcgi;
	uwsgi_temp_path %[2]s/uwsgi; scgi_temp_path %[2]s/scgi;
	log_format short '$status $http_range $http_user_agent';
	access_log %[3]s short;
	server { listen %[4]s; root %[5]s; limit_rate %[6]d; }
}
`, user, prefix, log, address, dir, bytesPerSecond)
	if err := os.WriteFile(conf, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c := lab.CommandIn(t.Context(), ns, nginx, "-p", prefix, "-c", conf)
	var said bytes.Buffer
	c.Stdout, c.Stderr = &said, &said
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- c.Wait() }()
	t.Cleanup(func() {
		c.Process.Kill()
		<-ended
	})
	pid := filepath.Join(prefix, "pid") // nginx writes it when it is listening
	for deadline := time.After(lab.CommandMax); ; {
		if b, err := os.ReadFile(pid); err == nil && len(b) > 0 {
			return log
		}
		select {
		case err := <-ended:
			ended <- err
			t.Fatalf("nginx: %v\n%s", err, said.String())
		case <-deadline:
			t.Fatal("nginx does not start")
		case <-time.After(10 * time.Millisecond): // there is no event to wait for
		}
	}
}

// bytesFrom returns the number of bytes from a source according to the event "done". source is a peer ID or a
// URL.
func bytesFrom(e lab.Event, source string) (n int64) {
	list, _ := e["sources"].([]any)
	for _, s := range list {
		if s, _ := s.(map[string]any); s["peer"] == source || s["mirror"] == source {
			n += lab.Event(s).Number("bytes")
		}
	}
	return n
}

// TestMirrors downloads a file with three sources: a slow peer, a correct mirror (nginx), and a mirror with a
// wrong bit in each response.
func TestMirrors(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes some seconds")
	const size = 48 * lab.MiB
	sharer := lab.NewPeer(t, lab.Loopback...)
	getter := lab.NewPeer(t, lab.Loopback...)
	path := filepath.Join(sharer.Dir, "film.mkv")
	lab.WriteRandom(t, path, size, "mirrors")
	serving := sharer.Serve(t, "add", path)
	id := sharer.Must(t, "ls").Text("id")

	address := lab.FreeAddress(t)
	log := startNginx(t, "", sharer.Dir, address, 16*lab.MiB)
	good := "http://" + address + "/film.mkv"
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	liar := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var first, last int64
		fmt.Sscanf(r.Header.Get("Range"), "bytes=%d-%d", &first, &last)
		if last < first || last >= size {
			http.Error(w, "no range", http.StatusBadRequest)
			return
		}
		body := bytes.Clone(data[first : last+1])
		body[len(body)/100] ^= 4
		w.Header().Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", first, last, size))
		w.WriteHeader(http.StatusPartialContent)
		w.Write(body)
	}))
	defer liar.Close()

	_, tcp, _ := strings.Cut(serving.Addr(t), "/tcp/")
	port, _, _ := strings.Cut(tcp, "/")
	_, slow, _ := net.SplitHostPort(slowProxy(t, "127.0.0.1:"+port, 4*lab.MiB))
	peer := fmt.Sprintf("/ip4/127.0.0.1/tcp/%s/p2p/%s", slow, serving.ID())
	done := getter.Must(t, "get", id, "-o", "film.mkv", "--peer", peer, "--mirror", good, "--mirror", liar.URL)
	lab.CheckSameFile(t, path, filepath.Join(getter.Dir, "film.mkv"))
	if got := fmt.Sprint(done["corrupt_mirrors"]); got != fmt.Sprintf("[%s]", liar.URL) {
		t.Errorf("corrupt_mirrors = %s, want the liar's URL", got)
	}
	fromPeer := bytesFrom(done, serving.ID())
	fromMirror := bytesFrom(done, good)
	if fromPeer == 0 || fromMirror == 0 || fromPeer+fromMirror != size {
		t.Errorf("the peer gave %d bytes and the mirror %d, want both some and %d in all: %v", fromPeer, fromMirror, size, done["sources"])
	}
	logged, err := os.ReadFile(log)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(logged)) {
		if !strings.HasSuffix(line, " p2pshare\n") || !strings.Contains(line, " bytes=") {
			t.Errorf("nginx was asked: %q", line)
		}
	}

	// With mirrors alone, the error must say what is missing and how to get it.
	r := getter.Run(t, "get", id, "-o", "again.mkv", "--mirror", good, "--no-dht")
	if r.Code != 7 || !strings.Contains(r.Stderr, "its hash tree is missing") || !strings.Contains(r.Stderr, "hint: ") {
		t.Errorf("get from a mirror alone: exit %d\n%s", r.Code, r.Stderr)
	}
	// A mirror must not redirect to an address on this machine.
	away := httptest.NewServer(http.RedirectHandler("http://localhost:"+address[strings.LastIndexByte(address, ':')+1:]+"/film.mkv", http.StatusFound))
	defer away.Close()
	r = getter.Run(t, "get", id, "-o", "again.mkv", "--mirror", away.URL, "--no-dht")
	if r.Code != 7 || !strings.Contains(r.Stderr, "its address is not public") {
		t.Errorf("get from a mirror that redirects to loopback: exit %d\n%s", r.Code, r.Stderr)
	}
}

// The manifest of this file contains a mirror with a public address within a namespace. The mirror must be
// used if the user names the publisher or sets --mirrors, and not otherwise.
func TestPublishedMirrors(t *testing.T) {
	t.Parallel()
	network := lab.NewNetwork(t)
	ns := network.Host("mirrors")
	network.Run("ip", "-n", ns, "addr", "add", "11.0.0.1/32", "dev", "lo")
	const size, url = 64 * lab.MiB, "http://11.0.0.1:8080/film.mkv"
	sharer := lab.NewPeer(t, lab.Loopback...)
	sharer.Netns = ns
	path := filepath.Join(sharer.Dir, "film.mkv")
	lab.WriteRandom(t, path, size, "published mirrors")
	log := startNginx(t, ns, sharer.Dir, "11.0.0.1:8080", 0)
	serving := sharer.Serve(t, "add", path, "--mirror", url)
	id := sharer.Must(t, "ls").Text("id")
	asked := 0
	for _, tt := range []struct {
		what string
		args []string
		use  bool
	}{
		{"film.mkv", nil, false},
		{"film.mkv", []string{"--from", serving.ID()}, true},
		{"film.mkv", []string{"--mirrors"}, true},
		{serving.ID() + "/film.mkv", nil, true},
		{id, nil, false},
		{id, []string{"--mirrors"}, true},
	} {
		sharer.LimitUploads(t, map[bool]string{true: "1M", false: "0"}[tt.use]) // the peer must not finish before the mirror begins
		getter := lab.NewPeer(t, lab.Loopback...)
		getter.Netns = ns
		done := getter.Must(t, append([]string{"get", tt.what, "--peer", serving.Addr(t)}, tt.args...)...)
		lab.CheckSameFile(t, path, done.Text("path"))
		logged, err := os.ReadFile(log)
		if err != nil {
			t.Fatal(err)
		}
		requests := strings.Count(string(logged), "206 bytes=")
		if (requests > asked) != tt.use || (bytesFrom(done, url) > 0) != tt.use {
			t.Errorf("get %s %v: the mirror had %d requests and gave %d bytes, want some: %v", tt.what, tt.args, requests-asked, bytesFrom(done, url), tt.use)
		}
		asked = requests
	}
}
