package e2e

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// TestLoginInChromium follows one browser from the file that ui opens to the logout.
func TestLoginInChromium(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser and some seconds")
	b := lab.StartChromium(t)
	here := lab.NewPeer(t, lab.Loopback...)
	origin := here.Serve(t, "daemon").Ready.Text("api")
	const connected, loginForm = `document.querySelector('#line.on')`, `document.getElementById('login')`

	// On a desktop, ui starts the browser with a private file.
	desktop := t.TempDir()
	if err := os.WriteFile(filepath.Join(desktop, "xdg-open"), []byte("#!/bin/sh\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	here.Env = append(here.Env, "DISPLAY=:0", "PATH="+desktop, "XDG_RUNTIME_DIR="+desktop)
	here.RunPlain(t, "ui")
	b.Open("file://" + filepath.Join(desktop, "p2pshare-login.html"))
	b.Await("the page", connected)

	// A file of this machine opens under the other host name. The page computes passes of all lengths as Go does.
	letter := filepath.Join(here.Dir, "lettre à 100% + #1.txt")
	if err := os.WriteFile(letter, []byte("private words"), 0o600); err != nil {
		t.Fatal(err)
	}
	link := b.Text(`import('/ui/here.js').then(({ opener }) => opener({ path: ` + lab.QuoteJS(letter) + ` }, '').href)`)
	b.InTab(b.NewWindow(link), func() {
		b.Await("the letter", `document.body?.innerText === 'private words' && location.origin === `+lab.QuoteJS(lab.ContentsAt(origin)))
	})
	var want []string
	for n := range 130 {
		mac := hmac.New(sha256.New, []byte("key"))
		mac.Write([]byte(strings.Repeat("x", n)))
		want = append(want, fmt.Sprintf("%x", mac.Sum(nil)))
	}
	if got := b.Text(`import('/ui/hmac.js').then(({ hmac }) => Array.from({ length: 130 }, (_, n) => hmac('key', 'x'.repeat(n))).join())`); got != strings.Join(want, ",") {
		t.Error("hmac.js and crypto/hmac differ")
	}

	// Another server on this machine gets the cookie, and can't read the letter with it.
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "<!doctype html><title>other</title><p id=cookie>%s", r.Header.Get("Cookie"))
	}))
	defer other.Close()
	b.Open(other.URL)
	b.Await("the cookie, and no key", `/^p2pshare-/.test(document.getElementById('cookie')?.textContent) && !localStorage.length`)
	r, _ := http.NewRequestWithContext(t.Context(), "GET", origin+"/api/v1/file?path="+url.QueryEscape(letter), nil)
	r.Header.Set("Cookie", b.Text(`document.getElementById('cookie').textContent`))
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	answer.Body.Close()
	if answer.StatusCode != 401 {
		t.Errorf("with the cookie, the other server gets %s", answer.Status)
	}

	// With a cookie and no key, as after an upgrade, the browser needs a login. The address of ui is one.
	b.Open(origin)
	b.Await("the page again", connected)
	b.Run(`localStorage.clear()`)
	b.Open(origin)
	b.Await("the login page", loginForm+` && !location.search`)
	b.Open(other.URL)
	b.Await("the other page", `document.title === 'other'`)
	b.Open(here.RunPlain(t, "ui", "--no-browser").Events[0].Text("url"))
	b.Await("the page by its address", connected)

	// A logout in one tab also ends the other one.
	b.InTab(b.NewWindow(origin), func() {
		b.Await("the second page", connected)
		b.Run(`setTimeout(() => document.getElementById('logout').click())`) // a script that leaves its page returns no result
		b.Await("the login page in the second tab", loginForm)
	})
	b.Await("the login page in the first tab", loginForm)
}
