package e2e

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// secrets maps descriptions to texts that must not appear in logs.
type secrets map[string]string

// add records a secret. It must be so long that it can't appear in a log by chance.
func (s secrets) add(t *testing.T, what, secret string) string {
	t.Helper()
	if len(secret) < 20 {
		t.Fatalf("the %s is %q", what, secret)
	}
	s[what] = secret
	return secret
}

// addFile records the content of a file, as it is and in hexadecimal and base64.
func (s secrets) addFile(t *testing.T, what, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	text := s.add(t, what, strings.TrimSpace(string(data)))
	s.add(t, what+" in hexadecimal", hex.EncodeToString(data)[:40])
	s.add(t, what+" in base64", base64.RawStdEncoding.EncodeToString(data)[:40])
	return text
}

// post sends a request like the web interface.
func post(t *testing.T, client *http.Client, url, kind, body string, headers ...string) *http.Response {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Content-Type", kind)
	r.Header.Set("Origin", "http://"+r.URL.Host)
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	answer, err := client.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	io.Copy(io.Discard, answer.Body)
	return answer
}

// TestLogsHoldNoSecrets runs two daemons with full logging while tokens, codes, cookies, invitations and keys
// are created and used, correctly and incorrectly.
func TestLogsHoldNoSecrets(t *testing.T) {
	t.Parallel()
	ann, ben := lab.NewPeer(t, lab.Loopback...), lab.NewPeer(t, lab.Loopback...)
	lab.WriteRandom(t, filepath.Join(ann.Dir, "film.mkv"), 1<<20, "film")
	log := filepath.Join(t.TempDir(), "log")
	annDaemon := ann.Serve(t, "daemon", "-vv", "--pprof", "--log-level", "debug")
	benDaemon := ben.Serve(t, "daemon", "-vv", "--log-file", log, "--log-level", "debug", "--peer", annDaemon.Addr(t))
	known := secrets{}
	var told bytes.Buffer // stderr of commands with full logging
	run := func(p *lab.Peer, want int, args ...string) lab.Event {
		t.Helper()
		r := p.RunPlain(t, append(args, "-vv")...)
		told.WriteString(r.Stderr)
		if r.Code != want || len(r.Events) == 0 {
			t.Fatalf("p2pshare %s: exit %d, want %d\n%s", strings.Join(args, " "), r.Code, want, r.Stderr)
		}
		return r.Events[len(r.Events)-1]
	}
	for name, p := range map[string]*lab.Peer{"ann's": ann, "ben's": ben} {
		known.addFile(t, name+" identity", filepath.Join(p.Home, "identity.key"))
	}
	token := known.addFile(t, "token", filepath.Join(ann.Home, "api.token"))
	run(ann, 0, "add", "film.mkv")

	// A browser logs in. Another one tries a used code and a wrong token.
	api := annDaemon.Ready.Text("api")
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	browser := &http.Client{Jar: jar}
	_, code, _ := strings.Cut(run(ann, 0, "ui", "--no-browser").Text("url"), "#")
	known.add(t, "code", code)
	for _, want := range []int{200, 401} {
		if answer := post(t, browser, api+"/api/v1/login", "application/json", "{}", "Authorization", "Code "+code); answer.StatusCode != want {
			t.Errorf("login: %s, want %d", answer.Status, want)
		}
	}
	at, _ := url.Parse(api)
	for _, c := range jar.Cookies(at) {
		known.add(t, "cookie", c.Value)
	}
	wrong := known.add(t, "wrong token", token[:len(token)-1]+"x")
	for header, want := range map[string]int{token: 415, wrong: 401} {
		if answer := post(t, new(http.Client), api+"/api/v1/limits", "text/plain", "{}", "Authorization", "Bearer "+header); answer.StatusCode != want {
			t.Errorf("post: %s, want %d", answer.Status, want)
		}
	}

	// A browser link is opened, first with a wrong code, and used.
	link := ann.Start(t, "serve-link", "film.mkv", "--address", "127.0.0.1", "--receive", t.TempDir(), "-vv")
	base, code, _ := strings.Cut(link.Await(t, "the link", func(e lab.Event) bool { return e.Text("event") == "serving" }).Text("url"), "/#")
	known.add(t, "link's code", code)
	for _, code := range []string{known.add(t, "wrong link's code", strings.Repeat("wrong", 5)), code} {
		post(t, browser, base+"/open", "application/x-www-form-urlencoded", url.Values{"code": {code}}.Encode())
	}
	at, _ = url.Parse(base)
	for _, c := range jar.Cookies(at) {
		known.add(t, "link's cookie "+c.Name, c.Value)
	}
	if answer, err := browser.Get(base + "/file"); err != nil || answer.StatusCode != 200 {
		t.Errorf("the link: %v, %v", answer, err)
	} else {
		io.Copy(io.Discard, answer.Body)
		answer.Body.Close()
	}

	// A group is created, joined, backed up and recovered, and an invitation is used twice.
	created := run(ann, 0, "group", "create", "office")
	recovery := known.add(t, "recovery key", created.Text("recovery_key"))
	invitation := known.add(t, "invitation", run(ann, 0, "group", "invite", "--role", "reader").Text("token"))
	var inside struct {
		Seed string `json:"seed"`
	}
	body, err := base64.RawURLEncoding.DecodeString(strings.TrimPrefix(invitation, "p2pshare-invite-"))
	if err == nil {
		err = json.Unmarshal(body, &inside)
	}
	if err != nil {
		t.Fatalf("the invitation: %v", err)
	}
	known.add(t, "seed", inside.Seed)
	run(ben, 0, "group", "join", invitation)
	run(ben, 0, "group", "leave", "--force")
	run(ben, 9, "group", "join", invitation)
	backup := filepath.Join(t.TempDir(), "backup")
	run(ann, 0, "group", "backup", backup)
	key := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(key, []byte(recovery+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	run(ann, 9, "group", "recover", "--key", key, "--yes")                            // refused because the group has a leader
	for end := time.Now().Add(time.Minute); ; lab.Pause(t.Context(), lab.LookEvery) { // until ben has noticed that he was removed
		r := ben.RunPlain(t, "group", "restore", backup, "--key", key, "--force", "-vv")
		told.WriteString(r.Stderr)
		if r.Code == 0 {
			break
		}
		if time.Now().After(end) {
			t.Fatalf("group restore: exit %d\n%s", r.Code, r.Stderr)
		}
	}

	for _, p := range []*lab.Process{annDaemon, benDaemon} {
		if exit := p.End(t, syscall.SIGTERM); exit != 0 {
			t.Errorf("exit %d", exit)
		}
	}
	text, err := os.ReadFile(log)
	if err != nil {
		t.Fatal(err)
	}
	ready, err := json.Marshal(annDaemon.Ready)
	if err != nil {
		t.Fatal(err)
	}
	for where, text := range map[string]string{
		"ann's stderr": annDaemon.Stderr.String(), "ben's log": string(text), "ben's stderr": benDaemon.Stderr.String(),
		"what commands said": told.String(), "what serve-link said": link.Stderr.String(), "the event ready": string(ready),
	} {
		for what, secret := range known {
			if strings.Contains(text, secret) {
				t.Errorf("%s is told in %s", what, where)
			}
		}
	}
	for where, text := range map[string]string{"ann's stderr": annDaemon.Stderr.String(), "ben's log": string(text)} {
		if !strings.Contains(text, "level=DEBUG") || (!strings.Contains(text, "level=INFO") && !strings.Contains(text, "level=WARN")) {
			t.Errorf("%s does not hold all there is to tell:\n%s", where, text)
		}
	}
}
