package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/control"
)

func TestEditConfigKeepsEverythingElse(t *testing.T) {
	for _, tt := range []struct{ name, before, want string }{
		{"no file", "", "folder = \"C:\\\\a #1\"\n"},
		{"comments", "# mine\n  'folder'=\t'#x'  # why\nalias = \"ann\"", "# mine\n  'folder'=\t\"C:\\\\a #1\"  # why\nalias = \"ann\""},
		{"no last line end", "# folder = 1\r\nalias = \"ann\"", "# folder = 1\r\nalias = \"ann\"\r\nfolder = \"C:\\\\a #1\"\r\n"},
		{"several lines", "folder = \"\"\"\r\n/a\"\"\"\r\n# end\r\n", "folder = \"C:\\\\a #1\"\r\n# end\r\n"},
		{"inside a string", "alias = '''\nfolder = 1\n'''\nfolder = 2\n", "alias = '''\nfolder = 1\n'''\nfolder = \"C:\\\\a #1\"\n"},
		{"the same value", "folder = 'C:\\a #1'\n", "folder = 'C:\\a #1'\n"},
	} {
		for _, mark := range []string{"", "\xef\xbb\xbf", "\xff\xfe", "\xfe\xff"} {
			before, want := encodeInOriginalEncoding([]byte(mark), tt.before), encodeInOriginalEncoding([]byte(mark), tt.want)
			got, err := editConfig(before, map[string]any{"folder": `C:\a #1`})
			if err != nil || !bytes.Equal(got, want) || !bytes.HasPrefix(got, []byte(mark)) {
				t.Errorf("%s, mark %q: %q, %v, want %q", tt.name, mark, got, err, want)
			}
		}
	}
	for _, rate := range []int64{0, 16385, 50_000, 512 << 10, 2_000_000, 10 << 20} {
		if back, err := parseRate(formatRate(rate)); back != rate || err != nil {
			t.Errorf("%d is written as %s, and read as %d, %v", rate, formatRate(rate), back, err)
		}
	}
}

func TestAutostartOfEachSystem(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the files of the other systems need their paths")
	}
	for _, tt := range []struct{ system, variable, file, want string }{
		{"linux", "XDG_RUNTIME_DIR", ".config/systemd/user/default.target.wants/p2pshare.service", "ExecStart=\"/my bin/p2p\" \"--home\" \"/d/100%% $$&\" \"daemon\"\nEnvironment=\"P2PSHARE_NO_DHT=true\""},
		{"linux", "DISPLAY", ".config/autostart/p2pshare.desktop", `Exec="/my bin/p2p" "--home" "/d/100%% \\$&" "daemon" "--no-dht=true" "--peer=a:1" "--peer=b:2"`},
		{"darwin", "", "Library/LaunchAgents/p2pshare.plist", "<string>/d/100% $&amp;</string> <string>daemon</string> <string>--no-dht=true</string>"},
		{"darwin", "", "Library/LaunchAgents/p2pshare.plist", filepath.FromSlash("/Library/Logs/p2pshare.log") + "</string>"},
		{"windows", "AppData", "Microsoft/Windows/Start Menu/Programs/Startup/p2pshare.cmd", `--headless "/my bin/p2p" "--home" "/d/100%% $&" "daemon" "--no-dht=true"`},
	} {
		me := t.TempDir() // also the root, so that no file of this machine is read or written
		os.Mkdir(filepath.Join(me, "systemd"), 0o755)
		find := func(home string) autostart {
			return chooseAutostart(tt.system, func(key string) string { return map[string]string{"HOME": me, tt.variable: me}[key] }, me, home)
		}
		const home = "/d/100% $&"
		s := find(home)
		was := s.isEnabled()
		err := s.enableAtLogin("/my bin/p2p", service{path: s.path, home: home, settings: []string{"P2PSHARE_NO_DHT=true", "P2PSHARE_PEER=a:1,b:2"}})
		text, _ := os.ReadFile(filepath.Join(me, tt.file))
		if was || err != nil || !find(home).isEnabled() || !strings.Contains(string(text), tt.want) {
			t.Errorf("%s: %v, and the file is\n%s\nwant in it: %s", tt.file, err, text, tt.want)
		}
		if other := find("/d"); other.isEnabled() || new(app).switchAutostart(other, nil, true) == nil {
			t.Errorf("%s: the peer of another data directory takes the file", tt.file)
		}
		if err := new(app).switchAutostart(find(home), nil, false); err != nil || find(home).isEnabled() || pathExists(filepath.Join(me, tt.file)) {
			t.Errorf("%s is not switched off: %v", tt.file, err)
		}
		err = s.enableAtLogin("/my bin/p2p", service{path: s.path, home: home})
		if text, _ = os.ReadFile(s.path); err != nil || strings.Contains(string(text), "a:1") {
			t.Errorf("%s: %v, and it has settings of an earlier peer:\n%s", tt.file, err, text)
		}
	}
	root := t.TempDir()
	bare := func(key string) string { return map[string]string{"HOME": root}[key] }
	if s := chooseAutostart("linux", bare, root, "/d"); s.lock.By != control.LockedUnsupported {
		t.Errorf("without a desktop and systemd: %+v", s.lock)
	}
	wants := filepath.Join(root, systemUnits, "multi-user.target.wants")
	os.MkdirAll(wants, 0o755)
	os.WriteFile(filepath.Join(wants, unitName), []byte(`ExecStart="/p" "--home" "/d" "daemon"`), 0o644)
	if s := chooseAutostart("linux", bare, root, "/d"); s.lock.By != control.LockedBySystem || !s.isEnabled() {
		t.Errorf("with a service of the system: %+v", s)
	}
}

func TestShowCommandNeverOpensTheFile(t *testing.T) {
	dir := filepath.FromSlash("/in")
	for _, tt := range [][]string{{"linux", "a.desktop", "xdg-open", dir}, {"darwin", "a.app", "open", "-R", filepath.Join(dir, "a.app")}, {"windows", "a,b.exe", "explorer", "."}} {
		if got := chooseFileManagerCommand(tt[0], filepath.Join(dir, tt[1])); !slices.Equal(got, tt[2:]) {
			t.Errorf("%s: %q, want %q", tt[0], got, tt[2:])
		}
	}
}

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
	config := filepath.Join(home, configName)
	os.Mkdir(home, 0o700)
	os.WriteFile(config, []byte("max_up = \"1M\" # slow line\n"), 0o600)
	env := map[string]string{"HOME": me, "USERPROFILE": me, "AppData": me, "DISPLAY": "none", "P2PSHARE_MAX_DOWN": "3M"}
	events, ended := make(eventWriter, 100), make(chan int, 1)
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
		if text, _ = io.ReadAll(answer.Body); answer.StatusCode != status || json.Unmarshal(text, &now) != nil {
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
	saved, _ := os.ReadFile(config)
	if !bytes.HasPrefix(saved, []byte("max_up = \"2MB\" # slow line\n")) {
		t.Errorf("%s is %q", configName, saved)
	}
	os.WriteFile(config, []byte("nonsense"), 0o600)
	post("restart", none, 400)
	// The second restart has settings with which no peer can start, because two listeners need the same port.
	for _, more := range []string{"", "metrics = \"" + strings.TrimPrefix(base, "http://") + "\"\n"} {
		os.WriteFile(config, append(saved, more...), 0o600)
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
