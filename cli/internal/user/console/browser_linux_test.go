package console

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestLoginCodeIsInNoArgument(t *testing.T) {
	const url = "http://127.0.0.1:4711/#0123"
	for _, tt := range []struct{ name, browser, htmlProgram, runtimeDir, wantCommand, wantDir string }{
		{"usual", "chromium.desktop", "chromium.desktop", "run", "xdg-open", "run"},
		{"no runtime directory", "", "", "", "xdg-open", ".cache"},
		{"snap", "firefox_firefox.desktop", "firefox_firefox.desktop", "run", "xdg-open", "snap/firefox/common"},
		{"editor for HTML", "chromium.desktop", "code.desktop", "run", "gtk-launch chromium.desktop", "run"},
	} {
		me := t.TempDir()
		os.MkdirAll(filepath.Join(me, "snap/firefox/common"), 0o755)
		record := `echo "${0##*/} $*" > "${0%/*}/started"`
		for name, script := range map[string]string{"xdg-open": record, "gtk-launch": record,
			"xdg-mime": `[ "$3" = text/html ] && echo ` + tt.htmlProgram + " || echo " + tt.browser} {
			os.WriteFile(filepath.Join(me, name), []byte("#!/bin/sh\n"+script+"\n"), 0o755)
		}
		t.Setenv("PATH", me)
		env := map[string]string{"HOME": me, "DISPLAY": ":0"}
		if tt.runtimeDir != "" {
			env["XDG_RUNTIME_DIR"] = filepath.Join(me, tt.runtimeDir)
		}
		if c := (&Console{IO: IO{Env: func(key string) string { return env[key] }}}); !c.OpenBrowser(t.Context(), url) {
			t.Fatalf("%s: no browser was started", tt.name)
		}
		var started []byte
		for end := time.Now().Add(time.Minute); len(started) == 0 && time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
			started, _ = os.ReadFile(filepath.Join(me, "started"))
		}
		file := filepath.Join(me, tt.wantDir, loginFileName)
		if want := tt.wantCommand + " " + file + "\n"; string(started) != want {
			t.Errorf("%s: started %q, want %q", tt.name, started, want)
		}
		page, _ := os.ReadFile(file)
		if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 || !strings.Contains(string(page), "url="+url) {
			t.Errorf("%s: the file is %v, %v, with %q", tt.name, info, err, page)
		}
	}
}
