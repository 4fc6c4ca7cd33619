package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
)

// eventWriter passes on the JSON events of a command.
type eventWriter chan map[string]any

func (w eventWriter) Write(lines []byte) (int, error) {
	for line := range bytes.Lines(lines) {
		var event map[string]any
		json.Unmarshal(line, &event)
		w <- event
	}
	return len(lines), nil
}

func (w eventWriter) await(t *testing.T, name string) map[string]any {
	t.Helper()
	for late := time.After(5 * time.Minute); ; {
		select {
		case event := <-w:
			if event["event"] == name {
				return event
			} else if event["event"] == "error" {
				t.Fatal(event)
			}
		case <-late:
			t.Fatalf("no event %s", name)
		}
	}
}

// A browser changes settings, restarts the daemon, and is still logged in at the same address.
func TestSettingsStayAfterRestart(t *testing.T) {
	me := t.TempDir()
	home, folder := filepath.Join(me, "data"), filepath.Join(me, "in")
	configFile := filepath.Join(home, config.FileName)
	os.Mkdir(home, 0o700)
	os.WriteFile(configFile, []byte("max_up = \"1M\" # slow line\n"), 0o600)
	env := map[string]string{"HOME": me, "USERPROFILE": me, "AppData": me, "DISPLAY": "none", "P2PSHARE_MAX_DOWN": "3M"}
	events := make(eventWriter, 100)
	ended := make(chan int, 1)
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		defer close(ended)
		ended <- Run(ctx, []string{"--home", home, "--json", "ui", "--no-browser", "--no-lan", "--no-dht", "--listen", "/ip4/127.0.0.1/tcp/0"},
			IO{In: strings.NewReader(""), Out: events, Err: io.Discard, Env: func(key string) string { return env[key] }})
	}()
	defer func() { cancel(); <-ended }()
	base, code, _ := strings.Cut(events.await(t, "session")["url"].(string), "/#")
	events.await(t, "ready")
	browser := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	authorization := "Code " + code
	post := func(path string, body any, status int) (now control.Settings) {
		t.Helper()
		text, _ := json.Marshal(body)
		r, _ := http.NewRequest("POST", base+"/api/v1/"+path, bytes.NewReader(text))
		r.Header = http.Header{"Content-Type": {"application/json"}, "Origin": {base}, "Authorization": {authorization}}
		answer, err := browser.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer answer.Body.Close()
		text, _ = io.ReadAll(answer.Body)
		if answer.StatusCode != status || json.Unmarshal(text, &now) != nil {
			t.Fatalf("%s: %s %s, want %d", path, answer.Status, text, status)
		}
		if in := new(control.LoggedIn); json.Unmarshal(text, in) == nil && in.In {
			authorization = "Session " + in.Key
		}
		return now
	}
	none := struct{}{}
	post("login", none, 200)
	post("settings", control.SettingsRequest{Language: new("de"), MaxDown: new(int64(0))}, 403)
	post("settings", control.SettingsRequest{Folder: &folder, Language: new("fr"), MaxUp: new(int64(2_000_000)), Autostart: new(true)}, 200)
	saved, _ := os.ReadFile(configFile)
	if !bytes.HasPrefix(saved, []byte("max_up = \"2MB\" # slow line\n")) {
		t.Errorf("%s is %q", config.FileName, saved)
	}
	os.WriteFile(configFile, []byte("nonsense"), 0o600)
	post("restart", none, 400)
	// The second restart has settings with which no peer can start, because two listeners need the same port.
	for _, more := range []string{"", "metrics = \"" + strings.TrimPrefix(base, "http://") + "\"\n"} {
		os.WriteFile(configFile, append(saved, more...), 0o600)
		post("restart", none, 200)
		events.await(t, "ready")
		now := post("settings", none, 200)
		if now.Folder != folder || now.Language != "fr" || now.MaxUp != 2_000_000 || !now.Autostart ||
			now.Locked != (control.SettingLocks{MaxDown: control.SettingLock{By: control.LockedByEnvironment, Name: "P2PSHARE_MAX_DOWN"}}) {
			t.Errorf("after the restart, the settings are %+v", now)
		}
	}
	if now := post("settings", control.SettingsRequest{Folder: new(""), Autostart: new(false)}, 200); now.Folder != filepath.Join(me, "p2pshare") || now.Autostart {
		t.Errorf("after a reset, the settings are %+v", now)
	}
	post("quit", none, 200)
	if status := <-ended; status != 0 {
		t.Errorf("the command ended with %d", status)
	}
}
