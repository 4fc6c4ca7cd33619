package e2e

import (
	"bufio"
	"bytes"
	"context"
	"encoding/base64"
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

	"github.com/p2pshare/p2pshare/node/testset"
)

// browser controls a headless Chromium with the DevTools protocol
// (https://chromedevtools.github.io/devtools-protocol), over the pipes of
// --remote-debugging-pipe. Messages are JSON and end with a NUL.
type browser struct {
	t    testing.TB
	pid  int // process ID
	to   *os.File
	sent int // number of sent messages, which is also the last ID; only one call at a time

	mu       sync.Mutex              // guards the fields below
	answers  map[int]chan cdpMessage // responses for pending calls
	session  string                  // ID of the page's session
	problems []string                // console errors, exceptions and requests to other hosts
	logged   []string                // other messages on the console
	opened   []string                // origins passed to open, to which requests are allowed
	asked    []string                // observed requests: method and URL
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

// browserMax is the timeout for the browser and for conditions in the page.
const browserMax = commandMax

// startBrowser starts Chromium, or skips the test if it is not installed.
func startBrowser(t testing.TB) *browser { return startBrowserIn(t, "") }

// startBrowserIn starts Chromium in a network namespace, or in the current one if netns is empty. The flags are
// additional ones of Chromium.
func startBrowserIn(t testing.TB, netns string, flags ...string) *browser {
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
	c := commandIn(t.Context(), netns, slices.Concat([]string{path, "--headless=new", "--remote-debugging-pipe", "--no-sandbox", "--disable-gpu",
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
	b := &browser{t: t, pid: c.Process.Pid, to: to, answers: map[int]chan cdpMessage{}, loaded: make(chan struct{}, 16), saved: make(chan struct{}, 16), leaving: make(chan struct{}, 16),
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
	b.newPage()
	return b
}

// emptyProfile removes all files of a profile after its browser was closed. Chromium's helper processes exit
// later, and write to the profile until then.
func emptyProfile(t testing.TB, profile string) {
	for deadline := time.Now().Add(browserMax); ; time.Sleep(20 * time.Millisecond) {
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

// newPage opens a page and subscribes to its events.
func (b *browser) newPage() {
	b.t.Helper()
	var target struct{ TargetID string }
	b.must("Target.createTarget", event{"url": "about:blank"}, &target)
	b.attach(target.TargetID)
}

// attach directs all further calls to a tab.
func (b *browser) attach(tab string) {
	b.t.Helper()
	var attached struct{ SessionID string }
	b.must("Target.attachToTarget", event{"targetId": tab, "flatten": true}, &attached)
	b.mu.Lock()
	b.session = attached.SessionID
	b.mu.Unlock()
	for _, domain := range []string{"Page", "Runtime", "Network", "Log", "DOM"} {
		b.must(domain+".enable", nil, nil)
	}
}

func (b *browser) saveTo(dir string) {
	b.t.Helper()
	b.must("Browser.setDownloadBehavior", event{"behavior": "allow", "downloadPath": dir, "eventsEnabled": true}, nil)
}

// awaitSaved waits until the browser has saved a download.
func (b *browser) awaitSaved() {
	b.t.Helper()
	select {
	case <-b.saved:
	case <-time.After(browserMax):
		b.t.Fatal("the browser saves nothing")
	}
}

// awaitFileChooser waits until a page opens the dialog for files, and returns the node of its input.
func (b *browser) awaitFileChooser() int {
	b.t.Helper()
	select {
	case node := <-b.choosing:
		return node
	case <-time.After(browserMax):
		b.t.Fatal("no dialog for files opens")
		return 0
	}
}

// contentsAt returns the address at which the peer of a page serves files, which has a separate host name.
func contentsAt(address string) string {
	return strings.Replace(address, "//127.0.0.1:", "//localhost:", 1)
}

// tab waits for the tab with this address, or for one that a link to a file has opened.
func (b *browser) tab(address string) string {
	b.t.Helper()
	for deadline := time.Now().Add(browserMax); ; time.Sleep(20 * time.Millisecond) {
		var all struct {
			TargetInfos []struct{ TargetID, URL string }
		}
		b.must("Target.getTargets", nil, &all)
		for _, t := range all.TargetInfos {
			if t.URL == address || t.URL == contentsAt(address) {
				return t.TargetID
			}
		}
		if time.Now().After(deadline) {
			b.t.Fatalf("no tab has the address %s: %v", address, all)
		}
	}
}

// in runs do in another tab, and then returns to the page.
func (b *browser) in(tab string, do func()) {
	b.t.Helper()
	b.mu.Lock()
	before := b.session
	b.mu.Unlock()
	b.attach(tab)
	defer func() {
		b.mu.Lock()
		b.session = before
		b.mu.Unlock()
	}()
	do()
}

func (b *browser) read(from *os.File) {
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
func (b *browser) handle(m cdpMessage) {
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
		if !b.mayRequest(p.DocumentURL, p.Request.URL) {
			b.problems = append(b.problems, "request to "+p.Request.URL+" from "+p.DocumentURL)
		}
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

// mayRequest reports whether a request goes to the origin of its page, and whether the test has opened that
// origin. Each request is checked against the page that sends it, because a page may still send requests
// while the next one loads.
func (b *browser) mayRequest(page, address string) bool {
	origin := originOf(address)
	return len(b.opened) == 0 || strings.HasPrefix(address, "data:") ||
		slices.Contains(b.opened, origin) && originOf(page) == origin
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
func (b *browser) call(method string, params any) (json.RawMessage, error) {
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
	ctx, cancel := context.WithTimeout(context.Background(), browserMax)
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

func (b *browser) must(method string, params any, into any) {
	b.t.Helper()
	result, err := b.call(method, params)
	if err == nil && into != nil {
		err = json.Unmarshal(result, into)
	}
	if err != nil {
		b.t.Fatalf("%s: %v", method, err)
	}
}

// open loads a URL. From then on, requests to other origins are recorded as problems.
func (b *browser) open(address string) {
	b.t.Helper()
	b.mu.Lock()
	b.opened = append(b.opened, originOf(address), originOf(contentsAt(address)))
	b.mu.Unlock()
	b.must("Page.navigate", event{"url": address}, nil)
}

// eval runs JavaScript in the page, and waits for promises. It ignores the page's Content-Security-Policy,
// like the console of the developer tools.
func (b *browser) eval(script string, into any) error {
	result, err := b.call("Runtime.evaluate", event{"expression": script, "awaitPromise": true, "returnByValue": true, "userGesture": true})
	if err != nil {
		return err
	}
	var r struct {
		Result           struct{ Value json.RawMessage }
		ExceptionDetails *struct {
			Text      string
			Exception struct{ Description string }
		}
	}
	if err := json.Unmarshal(result, &r); err != nil {
		return err
	}
	if r.ExceptionDetails != nil {
		return fmt.Errorf("%s: %s %s", script, r.ExceptionDetails.Text, r.ExceptionDetails.Exception.Description)
	}
	if into == nil || len(r.Result.Value) == 0 {
		return nil
	}
	return json.Unmarshal(r.Result.Value, into)
}

func (b *browser) run(script string) {
	b.t.Helper()
	if err := b.eval(script, nil); err != nil {
		b.t.Fatal(err)
	}
}

func (b *browser) text(script string) (s string) {
	b.t.Helper()
	if err := b.eval(script, &s); err != nil {
		b.t.Fatal(err)
	}
	return s
}

// await waits until a condition is true in the page. The waiting is done here, because a page in a sandbox
// without scripts has no timers.
func (b *browser) await(what, condition string) {
	b.t.Helper()
	if body, ok := awaitCondition(b.eval, condition); !ok {
		b.mu.Lock()
		asked := strings.Join(b.asked[max(0, len(b.asked)-10):], "\n")
		b.mu.Unlock()
		b.t.Fatalf("waited in vain for %s; the page says:\n%s\nit asked last:\n%s\n%s", what, body, asked, b.problemsSoFar())
	}
}

// awaitCondition waits until a page has loaded, with its scripts, and a condition is true in it. If that takes too
// long, it returns the text of the page.
func awaitCondition(eval func(script string, into any) error, condition string) (body string, ok bool) {
	// The pauses grow, because each look takes processor time from what the test waits for.
	for began := time.Now(); time.Since(began) < browserMax; time.Sleep(min(20*time.Millisecond+time.Since(began)/4, 250*time.Millisecond)) {
		// While a page is being replaced, eval returns an error.
		if err := eval(`document.readyState === 'complete' && !!(`+condition+`)`, &ok); err == nil && ok {
			return "", true
		}
	}
	eval(`document.body.innerText`, &body)
	return body, false
}

// shownPage is a page in a browser.
type shownPage interface {
	run(script string)
	text(script string) string
	await(what, condition string)
}

// awaitSender waits for a part of the page that it shows after the sender has answered. On a busy machine the page may
// give up before. It then connects again up to three times.
func awaitSender(v shownPage, what, condition string) {
	const again = `document.querySelector('main > h1 + [role=alert] + button')`
	for range 3 {
		v.await(what, `(`+condition+`) || `+again)
		if v.text(`String(!!(`+condition+`))`) == "true" {
			return
		}
		v.run(again + `?.click()`)
	}
	v.await(what, condition)
}

// press presses keys by name: "Tab", "Enter", "Shift+Tab", " ".
func (b *browser) press(keys ...string) {
	b.t.Helper()
	codes := map[string]int{"Tab": 9, "Enter": 13, "Escape": 27, " ": 32}
	for _, k := range keys {
		modifiers := 0
		name, shifted := strings.CutPrefix(k, "Shift+")
		if shifted {
			modifiers = 8
		}
		code := name
		if name == " " {
			code = "Space"
		}
		p := event{"type": "keyDown", "key": name, "code": code, "windowsVirtualKeyCode": codes[name], "modifiers": modifiers}
		switch name {
		case "Enter":
			p["text"] = "\r"
		case " ":
			p["text"] = " "
		}
		b.must("Input.dispatchKeyEvent", p, nil)
		b.must("Input.dispatchKeyEvent", event{"type": "keyUp", "key": name, "code": code, "windowsVirtualKeyCode": codes[name], "modifiers": modifiers}, nil)
	}
}

// typeText types text into the focused element.
func (b *browser) typeText(text string) {
	b.t.Helper()
	b.must("Input.insertText", event{"text": text}, nil)
}

// screen sets the window size and the color scheme.
func (b *browser) screen(width, height int, phone bool, scheme string) {
	b.t.Helper()
	scale := 1
	if phone && *screenshots != "" { // drawing four times the pixels is slow
		scale = 2
	}
	b.must("Emulation.setDeviceMetricsOverride", event{"width": width, "height": height, "deviceScaleFactor": scale, "mobile": phone}, nil)
	b.media(scheme, "reduce")
}

// media sets the preferred color scheme and the preference for reduced motion.
func (b *browser) media(scheme, motion string) {
	b.t.Helper()
	b.must("Emulation.setEmulatedMedia", event{"features": []event{
		{"name": "prefers-color-scheme", "value": scheme}, {"name": "prefers-reduced-motion", "value": motion}}}, nil)
}

func (b *browser) screenshot() []byte {
	b.t.Helper()
	var shot struct{ Data string }
	b.must("Page.captureScreenshot", event{"format": "png"}, &shot)
	data, err := base64.StdEncoding.DecodeString(shot.Data)
	if err != nil {
		b.t.Fatal(err)
	}
	return data
}

// requests returns the number of requests so far whose method and URL contain part.
func (b *browser) requests(part string) (n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, r := range b.asked {
		if strings.Contains(r, part) {
			n++
		}
	}
	return n
}

func quoteJS(s string) string {
	text, err := json.Marshal(s)
	if err != nil {
		panic(err) // can't happen: strings can always be encoded
	}
	return string(text)
}

// problemsSoFar returns the recorded problems, one per line.
func (b *browser) problemsSoFar() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return strings.Join(b.problems, "\n")
}

// checkNoProblems fails the test if there were problems.
func (b *browser) checkNoProblems() {
	b.t.Helper()
	if problems := b.problemsSoFar(); problems != "" {
		b.t.Errorf("the page is not quiet:\n%s", problems)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.asked) == 0 {
		b.t.Error("no request was seen: nothing was looked at")
	}
}

func TestPageMaySendRequestsWhileLeaving(t *testing.T) {
	b := &browser{opened: []string{"http://127.0.0.1:1", "http://127.0.0.1:2"}}
	for _, c := range []struct {
		page, address string
		may           bool
	}{
		{"http://127.0.0.1:1/", "http://127.0.0.1:1/api/v1/shares?", true},
		{"http://127.0.0.1:2/#code", "http://127.0.0.1:2/file", true},
		{"http://127.0.0.1:2/", "data:image/png;base64,", true},
		{"http://127.0.0.1:2/", "http://127.0.0.1:1/api/v1/shares", false},
		{"http://127.0.0.1:1/", "http://127.0.0.1:3/", false},
		{"http://127.0.0.1:3/", "http://127.0.0.1:3/", false},
		{"http://127.0.0.1:1/", "http://127.0.0.1:1@example.org/", false},
	} {
		if got := b.mayRequest(c.page, c.address); got != c.may {
			t.Errorf("mayAsk(%s, %s) = %v, want %v", c.page, c.address, got, c.may)
		}
	}
}
