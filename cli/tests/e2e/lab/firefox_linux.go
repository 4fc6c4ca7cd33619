package lab

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gorilla/websocket"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// firefox controls a headless Firefox with WebDriver BiDi (https://w3c.github.io/webdriver-bidi).
type firefox struct {
	t       testing.TB
	process *Process
	socket  *websocket.Conn
	tab     string // ID of the page's browsing context
	sent    int    // number of sent commands, which is also the last ID; only one call at a time

	mu       sync.Mutex              // guards the fields below
	answers  map[int]chan bidiAnswer // responses for pending calls; nil after the connection has ended
	problems []string                // console errors and exceptions
	logged   []string                // other messages on the console
	saved    chan struct{}           // receives a token after each download
}

type bidiAnswer struct {
	Result  json.RawMessage
	Error   string
	Message string
}

// firefoxSettings are written to the profile. The first ones turn off connections to Mozilla's servers. The last
// ones save processor time, with fewer frames, and without processes and windows that no test uses.
const firefoxSettings = `
user_pref("app.normandy.enabled", false);
user_pref("app.update.auto", false);
user_pref("browser.region.update.enabled", false);
user_pref("browser.safebrowsing.malware.enabled", false);
user_pref("browser.safebrowsing.phishing.enabled", false);
user_pref("browser.search.update", false);
user_pref("datareporting.policy.dataSubmissionEnabled", false);
user_pref("dom.push.connection.enabled", false);
user_pref("extensions.systemAddon.update.enabled", false);
user_pref("media.gmp-manager.updateEnabled", false);
user_pref("network.captive-portal-service.enabled", false);
user_pref("network.connectivity-service.enabled", false);
user_pref("services.settings.server", "data:,");
user_pref("toolkit.telemetry.unified", false);
user_pref("browser.download.always_ask_before_handling_new_types", false);
user_pref("browser.download.useDownloadDir", true);
user_pref("browser.shell.checkDefaultBrowser", false);
user_pref("security.sandbox.content.level", 0);
user_pref("browser.download.alwaysOpenPanel", false);
user_pref("browser.newtab.preload", false);
user_pref("browser.newtabpage.enabled", false);
user_pref("dom.ipc.processPrelaunch.enabled", false);
user_pref("layout.frame_rate", 10);
user_pref("ui.prefersReducedMotion", 1);
`

// startFirefox starts Firefox in a network namespace, which must have a default route. Otherwise WebRTC finds
// no address. The profile is an empty directory. It skips the test if Firefox is not installed.
func startFirefox(t testing.TB, netns, profile string) *firefox {
	t.Helper()
	f := startFirefoxProgram(t, "firefox-esr", netns, profile)
	f.Must("session.subscribe", Event{"events": []string{"browsingContext.downloadEnd"}}, nil)
	return f
}

// StartOldestFirefox starts Firefox 115, the oldest one that the pages support. It can neither choose nor save files.
func StartOldestFirefox(t testing.TB, netns string) Browser {
	t.Helper()
	return startFirefoxProgram(t, "firefox-115", netns, t.TempDir())
}

func startFirefoxProgram(t testing.TB, program, netns, profile string) *firefox {
	t.Helper()
	testset.Long(t, "a browser")
	path, err := exec.LookPath(program)
	if err != nil {
		t.Skipf("needs %s, which .ci/install installs", program)
	}
	if err := os.WriteFile(filepath.Join(profile, "user.js"), []byte(firefoxSettings), 0o600); err != nil {
		t.Fatal(err)
	}
	c := CommandIn(t.Context(), netns, path, "--headless", "--no-remote", "--remote-debugging-port", "0", "--profile", profile, "about:blank")
	c.Env = append(os.Environ(), "HOME="+profile, "MOZ_CRASHREPORTER_DISABLE=1")
	f := &firefox{t: t, process: StartProcess(t, c), answers: map[int]chan bidiAnswer{}, saved: make(chan struct{}, 16)}
	line := f.process.AwaitLine(t, 0, BrowserMax, "WebDriver BiDi listening on ws://")
	_, address, _ := strings.Cut(strings.TrimSpace(line), "ws://")
	conn, err := DialIn(netns, address)
	if err != nil {
		t.Fatal(err)
	}
	dialer := websocket.Dialer{NetDial: func(string, string) (net.Conn, error) { return conn, nil }}
	f.socket, _, err = dialer.Dial("ws://"+address+"/session", nil)
	if err != nil {
		t.Fatal(err)
	}
	var reading sync.WaitGroup
	reading.Go(f.read)
	t.Cleanup(func() {
		f.call("browser.close", Event{})
		f.socket.Close()
		reading.Wait()
		f.process.Cmd.Wait()
	})
	f.Must("session.new", Event{"capabilities": Event{"alwaysMatch": Event{"acceptInsecureCerts": true, "unhandledPromptBehavior": Event{"beforeUnload": "accept"}}}}, nil)
	f.Must("session.subscribe", Event{"events": []string{"log.entryAdded"}}, nil)
	var tree struct{ Contexts []struct{ Context string } }
	f.Must("browsingContext.getTree", Event{}, &tree)
	f.tab = tree.Contexts[0].Context
	return f
}

// read receives responses and events until the connection ends.
func (f *firefox) read() {
	for {
		var m struct {
			bidiAnswer
			Type, Method string
			ID           int
			Params       struct{ Level, Text, Status string }
		}
		err := f.socket.ReadJSON(&m)
		f.mu.Lock()
		switch c := f.answers[m.ID]; {
		case err != nil:
			for _, c := range f.answers {
				close(c)
			}
			f.answers = nil
		case m.Type != "event" && c != nil:
			delete(f.answers, m.ID)
			c <- m.bidiAnswer
		case m.Method == "log.entryAdded" && (m.Params.Level == "error" || m.Params.Level == "warn"):
			f.problems = append(f.problems, m.Params.Level+" "+m.Params.Text)
		case m.Method == "log.entryAdded":
			f.logged = append(f.logged, m.Params.Text)
		case m.Method == "browsingContext.downloadEnd" && m.Params.Status == "complete":
			f.saved <- struct{}{}
		}
		f.mu.Unlock()
		if err != nil {
			return
		}
	}
}

func (f *firefox) call(method string, params Event) (json.RawMessage, error) {
	answer := make(chan bidiAnswer, 1)
	f.mu.Lock()
	if f.answers == nil {
		f.mu.Unlock()
		return nil, errors.New("the browser has ended")
	}
	f.sent++
	id := f.sent
	f.answers[id] = answer
	f.mu.Unlock()
	if err := f.socket.WriteJSON(Event{"id": id, "method": method, "params": params}); err != nil {
		return nil, err
	}
	select {
	case a, ok := <-answer:
		switch {
		case !ok:
			return nil, errors.New("the browser has ended")
		case a.Error != "":
			return nil, fmt.Errorf("%s: %s", a.Error, a.Message)
		}
		return a.Result, nil
	case <-time.After(BrowserMax):
		return nil, fmt.Errorf("%s: no response", method)
	}
}

func (f *firefox) Must(method string, params Event, into any) {
	f.t.Helper()
	result, err := f.call(method, params)
	if err == nil && into != nil {
		err = json.Unmarshal(result, into)
	}
	if err != nil {
		f.t.Fatalf("%s: %v", method, err)
	}
}

func (f *firefox) Open(address string) {
	f.t.Helper()
	f.Must("browsingContext.navigate", Event{"context": f.tab, "url": address, "wait": "none"}, nil)
}

func (f *firefox) Reload() {
	f.t.Helper()
	f.Must("browsingContext.reload", Event{"context": f.tab, "wait": "none"}, nil)
}

// Eval runs JavaScript in the page, and waits for promises. The result must be a string, a number or a
// boolean if into is not nil.
func (f *firefox) Eval(script string, into any) error {
	var r struct {
		Type             string
		Result           struct{ Value json.RawMessage }
		ExceptionDetails struct{ Text string }
	}
	result, err := f.evaluate(script)
	if err == nil {
		err = json.Unmarshal(result, &r)
	}
	switch {
	case err != nil:
		return err
	case r.Type == "exception":
		return fmt.Errorf("%s: %s", script, r.ExceptionDetails.Text)
	case into == nil || len(r.Result.Value) == 0:
		return nil
	}
	return json.Unmarshal(r.Result.Value, into)
}

func (f *firefox) evaluate(script string) (json.RawMessage, error) {
	return f.call("script.evaluate", Event{"expression": script, "target": Event{"context": f.tab}, "awaitPromise": true, "userActivation": true})
}

func (f *firefox) ChooseFiles(selector string, paths ...string) {
	f.t.Helper()
	result, err := f.evaluate(`document.querySelector(` + QuoteJS(selector) + `)`)
	var input struct{ Result struct{ SharedID string } }
	if err == nil {
		err = json.Unmarshal(result, &input)
	}
	if err != nil {
		f.t.Fatal(err)
	}
	f.Must("input.setFiles", Event{"context": f.tab, "element": Event{"sharedId": input.Result.SharedID}, "files": paths}, nil)
}

func (f *firefox) SaveTo(dir string) {
	f.t.Helper()
	f.Must("browser.setDownloadBehavior", Event{"downloadBehavior": Event{"type": "allowed", "destinationFolder": dir}}, nil)
}

func (f *firefox) Run(script string) {
	f.t.Helper()
	if err := f.Eval(script, nil); err != nil {
		f.t.Fatal(err)
	}
}

func (f *firefox) Text(script string) (s string) {
	f.t.Helper()
	if err := f.Eval(script, &s); err != nil {
		f.t.Fatal(err)
	}
	return s
}

func (f *firefox) Await(what, condition string) {
	f.t.Helper()
	if body, ok := awaitCondition(f.Eval, condition); !ok {
		f.t.Fatalf("waited in vain for %s; the page says:\n%s\n%s\n%s", what, body, f.ProblemsSoFar(), f.Log())
	}
}

func (f *firefox) Saves() <-chan struct{} { return f.saved }

func (f *firefox) ReportTo(t testing.TB) { f.t = t }

func (f *firefox) processID() int { return f.process.Cmd.Process.Pid }

func (f *firefox) Log() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return strings.Join(f.logged, "\n")
}

func (f *firefox) ProblemsSoFar() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return strings.Join(f.problems, "\n")
}
