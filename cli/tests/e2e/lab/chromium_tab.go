package lab

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// Open loads a URL. From then on, requests to other origins are recorded as problems.
func (b *Chromium) Open(address string) {
	b.T.Helper()
	b.mu.Lock()
	b.opened = append(b.opened, originOf(address), originOf(ContentsAt(address)))
	b.mu.Unlock()
	b.Must("Page.navigate", Event{"url": address}, nil)
}

// Reload loads the page again, also if it asks whether to leave it.
func (b *Chromium) Reload() {
	b.T.Helper()
	for len(b.loaded) > 0 {
		<-b.loaded
	}
	b.Run(`setTimeout(() => location.reload())`)
	select {
	case <-b.leaving:
		b.Must("Page.handleJavaScriptDialog", Event{"accept": true}, nil)
	case <-b.loaded:
	case <-time.After(BrowserMax):
		b.T.Fatal("the page does not reload")
	}
}

// Leaving returns a channel that receives a token when the browser asks whether to leave the page.
func (b *Chromium) Leaving() <-chan struct{} { return b.leaving }

// NewTab opens an address in a new tab, and returns the tab for InTab.
func (b *Chromium) NewTab(address string) string {
	b.T.Helper()
	return b.newTarget(address, false)
}

// NewWindow is like NewTab, but opens a window, so that the page is visible at the same time as the others.
func (b *Chromium) NewWindow(address string) string {
	b.T.Helper()
	return b.newTarget(address, true)
}

func (b *Chromium) newTarget(address string, window bool) string {
	b.T.Helper()
	b.mu.Lock()
	b.opened = append(b.opened, originOf(address))
	b.mu.Unlock()
	var target struct{ TargetID string }
	b.Must("Target.createTarget", Event{"url": address, "newWindow": window}, &target)
	return target.TargetID
}

// AwaitTab waits for the tab with this address, or for one that a link to a file has opened.
func (b *Chromium) AwaitTab(address string) string {
	b.T.Helper()
	for deadline := time.Now().Add(BrowserMax); ; time.Sleep(20 * time.Millisecond) {
		var all struct {
			TargetInfos []struct{ TargetID, URL string }
		}
		b.Must("Target.getTargets", nil, &all)
		for _, t := range all.TargetInfos {
			if t.URL == address || t.URL == ContentsAt(address) {
				return t.TargetID
			}
		}
		if time.Now().After(deadline) {
			b.T.Fatalf("no tab has the address %s: %v", address, all)
		}
	}
}

// ContentsAt returns the address at which the peer of a web interface serves files, which has a separate host name.
func ContentsAt(address string) string {
	return strings.Replace(address, "//127.0.0.1:", "//localhost:", 1)
}

// InTab runs do in another tab, and then returns to the page.
func (b *Chromium) InTab(tab string, do func()) {
	b.T.Helper()
	defer b.UseSession(b.Session())
	b.Attach(tab)
	do()
}

// Attach directs all further calls to a tab.
func (b *Chromium) Attach(tab string) {
	b.T.Helper()
	var attached struct{ SessionID string }
	b.Must("Target.attachToTarget", Event{"targetId": tab, "flatten": true}, &attached)
	b.UseSession(attached.SessionID)
	for _, domain := range []string{"Page", "Runtime", "Network", "Log", "DOM"} {
		b.Must(domain+".enable", nil, nil)
	}
}

// Session returns the ID of the session with the tab to which calls are directed.
func (b *Chromium) Session() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.session
}

// UseSession directs all further calls to a tab that was attached before.
func (b *Chromium) UseSession(id string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.session = id
}

// Eval runs JavaScript in the page, and waits for promises. It ignores the page's Content-Security-Policy,
// like the console of the developer tools.
func (b *Chromium) Eval(script string, into any) error {
	result, err := b.call("Runtime.evaluate", Event{"expression": script, "awaitPromise": true, "returnByValue": true, "userGesture": true})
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

// Run runs JavaScript in the page. An exception ends the test.
func (b *Chromium) Run(script string) {
	b.T.Helper()
	if err := b.Eval(script, nil); err != nil {
		b.T.Fatal(err)
	}
}

// Text is like Run, for JavaScript whose result is a string.
func (b *Chromium) Text(script string) (s string) {
	b.T.Helper()
	if err := b.Eval(script, &s); err != nil {
		b.T.Fatal(err)
	}
	return s
}

// Await waits until a condition is true in the page. The waiting is done here, because a page in a sandbox
// without scripts has no timers.
func (b *Chromium) Await(what, condition string) {
	b.T.Helper()
	if body, ok := awaitCondition(b.Eval, condition); !ok {
		b.mu.Lock()
		asked := strings.Join(b.asked[max(0, len(b.asked)-10):], "\n")
		waiting := strings.Join(slices.Sorted(maps.Values(b.waiting)), "\n")
		b.mu.Unlock()
		b.T.Fatalf("waited in vain for %s; the page says:\n%s\nit asked last:\n%s\nit waits for:\n%s\n%s", what, body, asked, waiting, b.ProblemsSoFar())
	}
}

// Watch is for a condition that is true only for a while, such as a message that fades. From now on, the page checks it after
// each change of its document, so a test that stalls misses nothing. The result waits until the condition has been true.
func (b *Chromium) Watch(what, condition string) (await func()) {
	b.T.Helper()
	session := b.Session()
	happened := `window[` + QuoteJS("happened: "+what) + `]`
	b.Run(happened + ` = false
		new MutationObserver((_, observer) => {
			if (!(` + condition + `)) return
			` + happened + ` = true
			observer.disconnect()
		}).observe(document, { subtree: true, childList: true, attributes: true })`)
	return func() {
		b.T.Helper()
		b.UseSession(session)
		b.Await(what, happened)
	}
}

// SaveTo sets the directory for downloads.
func (b *Chromium) SaveTo(dir string) {
	b.T.Helper()
	b.Must("Browser.setDownloadBehavior", Event{"behavior": "allow", "downloadPath": dir, "eventsEnabled": true}, nil)
}

// Saves returns a channel that receives a token after each download.
func (b *Chromium) Saves() <-chan struct{} { return b.saved }

// AwaitSaved waits until the browser has saved a download.
func (b *Chromium) AwaitSaved() {
	b.T.Helper()
	select {
	case <-b.saved:
	case <-time.After(BrowserMax):
		b.T.Fatal("the browser saves nothing")
	}
}

// SetMedia sets the preferred color scheme and the preference for reduced motion.
func (b *Chromium) SetMedia(scheme, motion string) {
	b.T.Helper()
	b.Must("Emulation.setEmulatedMedia", Event{"features": []Event{
		{"name": "prefers-color-scheme", "value": scheme}, {"name": "prefers-reduced-motion", "value": motion}}}, nil)
}

// Screenshot returns a picture of the page in the format PNG.
func (b *Chromium) Screenshot() []byte {
	b.T.Helper()
	var shot struct{ Data string }
	b.Must("Page.captureScreenshot", Event{"format": "png"}, &shot)
	data, err := base64.StdEncoding.DecodeString(shot.Data)
	if err != nil {
		b.T.Fatal(err)
	}
	return data
}
