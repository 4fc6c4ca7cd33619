package lab

import (
	"encoding/json"
	"testing"
	"time"
)

// Browser is the browser of somebody without p2pshare: Chromium or Firefox.
type Browser interface {
	Tab
	Open(address string)
	Reload() // also if the page asks whether to leave it
	ChooseFiles(selector string, paths ...string)
	SaveTo(dir string)      // sets the directory for downloads
	Saves() <-chan struct{} // receives a token after each download
	ReportTo(t testing.TB)  // sets the test that fails with the browser
	ProblemsSoFar() string  // console errors and exceptions
	Log() string            // other messages on the console
	processID() int
}

// Tab is a page in a browser.
type Tab interface {
	Run(script string)
	Text(script string) string
	Await(what, condition string)
}

// BrowserMax is the timeout for the browser and for conditions in the page.
const BrowserMax = CommandMax

// awaitCondition waits until a page has loaded, with its scripts, and a condition is true in it. If that takes too
// long, it returns the text of the page.
func awaitCondition(eval func(script string, into any) error, condition string) (body string, ok bool) {
	// The pauses grow, because each look takes processor time from what the test waits for.
	for began := time.Now(); time.Since(began) < BrowserMax; time.Sleep(min(20*time.Millisecond+time.Since(began)/4, 250*time.Millisecond)) {
		// While a page is being replaced, eval returns an error.
		if err := eval(`document.readyState === 'complete' && !!(`+condition+`)`, &ok); err == nil && ok {
			return "", true
		}
	}
	eval(`document.body.innerText`, &body)
	return body, false
}

// AwaitSaved waits for the next download, and compares it with the original.
func AwaitSaved(t testing.TB, b Browser, original, path string) {
	t.Helper()
	AwaitDownload(t, b)
	CheckSame(t, original, path)
}

// AwaitDownload waits until the browser has saved the next download.
func AwaitDownload(t testing.TB, b Browser) {
	t.Helper()
	select {
	case <-b.Saves():
	case <-time.After(BrowserMax):
		t.Fatalf("nothing was saved; the page says:\n%s\nconsole:\n%s\n%s", b.Text(`document.body.innerText`), b.ProblemsSoFar(), b.Log())
	}
}

// QuoteJS returns s as a string literal of JavaScript.
func QuoteJS(s string) string {
	text, err := json.Marshal(s)
	if err != nil {
		panic(err) // can't happen: strings can always be encoded
	}
	return string(text)
}
