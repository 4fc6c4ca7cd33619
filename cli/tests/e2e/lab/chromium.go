package lab

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// Chromium controls a headless Chromium with the DevTools protocol
// (https://chromedevtools.github.io/devtools-protocol), over the pipes of
// --remote-debugging-pipe. Messages are JSON and end with a NUL.
type Chromium struct {
	T    testing.TB
	pid  int // process ID
	to   *os.File
	sent int // number of sent messages, which is also the last ID; only one call at a time

	mu       sync.Mutex              // guards the fields below
	answers  map[int]chan cdpMessage // responses for pending calls
	session  string                  // ID of the page's session
	problems []string                // console errors, exceptions and requests to other hosts
	logged   []string                // other messages on the console
	opened   []string                // origins passed to Open, to which requests are allowed
	asked    []string                // observed requests: method and URL
	waiting  map[string]string       // the requests that have not finished, by request ID
	loaded   chan struct{}           // receives a token after each page load
	saved    chan struct{}           // receives a token after each download
	choosing chan int                // receives the node of each file input whose dialog was intercepted
	leaving  chan struct{}           // receives a token when the browser asks whether to leave the page
}

type cdpMessage struct {
	ID      int             `json:"id,omitempty"`
	Session string          `json:"sessionId,omitempty"`
	Method  string          `json:"method,omitempty"`
	Params  any             `json:"params,omitempty"`
	Result  json.RawMessage `json:"result,omitempty"`
	Error   *struct {
		Message string `json:"message"`
	} `json:"error,omitempty"`
	raw json.RawMessage // params of a received message
}

// StartChromium starts Chromium, or skips the test if it is not installed.
func StartChromium(t testing.TB) *Chromium { return StartChromiumIn(t, "") }

// StartChromiumIn starts Chromium in a network namespace, or in the current one if netns is empty. The flags are
// additional ones of Chromium.
func StartChromiumIn(t testing.TB, netns string, flags ...string) *Chromium {
	t.Helper()
	testset.Long(t, "a browser")
	path, err := exec.LookPath("chromium")
	if err != nil {
		t.Skip("needs chromium: apt-get install chromium")
	}
	profile, err := os.MkdirTemp("", "profile")
	if err != nil {
		t.Fatal(err)
	}
	toChild, to, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	from, fromChild, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	c := CommandIn(t.Context(), netns, slices.Concat([]string{path, "--headless=new", "--remote-debugging-pipe", "--no-sandbox", "--disable-gpu",
		"--disable-dev-shm-usage", "--no-first-run", "--disable-background-networking", "--disable-component-update",
		"--disable-sync", "--disable-extensions", "--disable-breakpad", "--disable-features=WebUIOmniboxPopup,WebUIOmniboxAimPopup", // two hidden pages in each window
		"--user-data-dir=" + profile}, flags, []string{"about:blank"})...)
	c.ExtraFiles = []*os.File{toChild, fromChild} // file descriptors 3 and 4
	c.WaitDelay = 10 * time.Second
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	toChild.Close()
	fromChild.Close()
	b := &Chromium{T: t, pid: c.Process.Pid, to: to, answers: map[int]chan cdpMessage{}, waiting: map[string]string{},
		loaded: make(chan struct{}, 16), saved: make(chan struct{}, 16), leaving: make(chan struct{}, 16),
		choosing: make(chan int, 16)}
	var reading sync.WaitGroup
	reading.Go(func() { b.read(from) })
	t.Cleanup(func() {
		b.call("Browser.close", nil)
		to.Close()
		c.Wait()
		from.Close()
		reading.Wait()
		emptyProfile(t, profile)
		os.Remove(profile)
	})
	b.openFirstTab()
	return b
}

// emptyProfile removes all files of a profile after its browser was closed. Chromium's helper processes exit
// later, and write to the profile until then.
func emptyProfile(t testing.TB, profile string) {
	for deadline := time.Now().Add(BrowserMax); ; time.Sleep(20 * time.Millisecond) {
		files, err := os.ReadDir(profile)
		for _, f := range files {
			os.RemoveAll(filepath.Join(profile, f.Name()))
		}
		if err == nil && len(files) == 0 {
			return
		}
		if time.Now().After(deadline) {
			t.Errorf("%s can't be emptied: %v", profile, err)
			return
		}
	}
}

// openFirstTab opens a page and subscribes to its events.
func (b *Chromium) openFirstTab() {
	b.T.Helper()
	var target struct{ TargetID string }
	b.Must("Target.createTarget", Event{"url": "about:blank"}, &target)
	b.Attach(target.TargetID)
}

func (b *Chromium) read(from *os.File) {
	r := bufio.NewReader(from)
	for {
		line, err := r.ReadBytes(0)
		if err != nil {
			b.mu.Lock()
			defer b.mu.Unlock()
			for _, c := range b.answers {
				close(c)
			}
			b.answers = nil
			return
		}
		var m struct {
			cdpMessage
			Params json.RawMessage `json:"params"`
		}
		if json.Unmarshal(bytes.TrimSuffix(line, []byte{0}), &m) != nil {
			continue
		}
		m.raw = m.Params
		b.handle(m.cdpMessage)
	}
}

// handle passes a response to its call, and records forbidden actions of the page.
func (b *Chromium) handle(m cdpMessage) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if c := b.answers[m.ID]; m.ID > 0 && c != nil {
		delete(b.answers, m.ID)
		c <- m
		return
	}
	var p struct {
		Type, State      string
		Args             []json.RawMessage
		ExceptionDetails json.RawMessage
		Entry            struct{ Level, Text, URL string }
		DocumentURL      string
		RequestID        string
		BackendNodeID    int
		Request          struct{ Method, URL string }
	}
	json.Unmarshal(m.raw, &p)
	switch m.Method {
	case "Runtime.consoleAPICalled":
		if p.Type == "error" || p.Type == "warning" || p.Type == "assert" {
			b.problems = append(b.problems, fmt.Sprintf("console.%s %s", p.Type, p.Args))
		} else {
			b.logged = append(b.logged, fmt.Sprintf("console.%s %s", p.Type, p.Args))
		}
	case "Runtime.exceptionThrown":
		b.problems = append(b.problems, "exception "+string(p.ExceptionDetails))
	case "Log.entryAdded":
		if p.Entry.Level == "error" || p.Entry.Level == "warning" {
			b.problems = append(b.problems, p.Entry.Level+" "+p.Entry.Text+" "+p.Entry.URL)
		}
	case "Network.requestWillBeSent":
		b.asked = append(b.asked, p.Request.Method+" "+p.Request.URL)
		b.waiting[p.RequestID] = p.Request.Method + " " + p.Request.URL
		if !MayRequest(b.opened, p.DocumentURL, p.Request.URL) {
			b.problems = append(b.problems, "request to "+p.Request.URL+" from "+p.DocumentURL)
		}
	case "Network.loadingFinished", "Network.loadingFailed":
		delete(b.waiting, p.RequestID)
	case "Page.javascriptDialogOpening":
		if p.Type == "beforeunload" {
			b.leaving <- struct{}{}
			return
		}
		b.problems = append(b.problems, "a dialog of JavaScript: "+string(m.raw))
	case "Page.fileChooserOpened":
		b.choosing <- p.BackendNodeID
	case "Browser.downloadProgress":
		if p.State == "completed" {
			b.saved <- struct{}{}
		}
	case "Page.loadEventFired":
		select {
		case b.loaded <- struct{}{}:
		default:
		}
	}
}

// MayRequest reports whether a request goes to the origin of its page, and whether that origin is among the opened ones.
// Each request is checked against the page that sends it, because a page may still send requests while the next one loads.
func MayRequest(opened []string, page, address string) bool {
	origin := originOf(strings.TrimPrefix(address, "blob:")) // a blob has the origin of the page that made it
	return len(opened) == 0 || strings.HasPrefix(address, "data:") ||
		(slices.Contains(opened, origin) && originOf(page) == origin)
}

// originOf returns the origin of a URL, or "" if it has none.
func originOf(address string) string {
	u, err := url.Parse(address)
	if err != nil || u.Host == "" {
		return ""
	}
	return u.Scheme + "://" + u.Host
}

// call sends a command to the page, or to the browser if there is no page yet.
func (b *Chromium) call(method string, params any) (json.RawMessage, error) {
	answer := make(chan cdpMessage, 1)
	b.mu.Lock()
	if b.answers == nil {
		b.mu.Unlock()
		return nil, errors.New("the browser has ended")
	}
	b.sent++
	m := cdpMessage{ID: b.sent, Method: method, Params: params}
	if !strings.HasPrefix(method, "Browser.") && !strings.HasPrefix(method, "Target.") {
		m.Session = b.session
	}
	b.answers[m.ID] = answer
	b.mu.Unlock()
	text, err := json.Marshal(m)
	if err != nil {
		return nil, err
	}
	if _, err := b.to.Write(append(text, 0)); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), BrowserMax)
	defer cancel()
	select {
	case m, ok := <-answer:
		switch {
		case !ok:
			return nil, errors.New("the browser has ended")
		case m.Error != nil:
			return nil, errors.New(m.Error.Message)
		}
		return m.Result, nil
	case <-ctx.Done():
		return nil, fmt.Errorf("%s: %w", method, ctx.Err())
	}
}

// Must sends a command of the DevTools protocol that must succeed. Unless into is nil, it receives the result.
func (b *Chromium) Must(method string, params any, into any) {
	b.T.Helper()
	result, err := b.call(method, params)
	if err == nil && into != nil {
		err = json.Unmarshal(result, into)
	}
	if err != nil {
		b.T.Fatalf("%s: %v", method, err)
	}
}

// CountRequests returns the number of requests so far whose method and URL contain part.
func (b *Chromium) CountRequests(part string) (n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, r := range b.asked {
		if strings.Contains(r, part) {
			n++
		}
	}
	return n
}

// ProblemsSoFar returns the recorded problems, one per line.
func (b *Chromium) ProblemsSoFar() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return strings.Join(b.problems, "\n")
}

// CheckNoProblems fails the test if there were problems.
func (b *Chromium) CheckNoProblems() {
	b.T.Helper()
	if problems := b.ProblemsSoFar(); problems != "" {
		b.T.Errorf("the page is not quiet:\n%s", problems)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.asked) == 0 {
		b.T.Error("no request was seen: nothing was looked at")
	}
}

// ReportTo sets the test that fails with the browser.
func (b *Chromium) ReportTo(t testing.TB) { b.T = t }

func (b *Chromium) processID() int { return b.pid }

// Log returns the messages on the console that are no problems, one per line.
func (b *Chromium) Log() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return strings.Join(b.logged, "\n")
}
