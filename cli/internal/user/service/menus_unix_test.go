//go:build unix

package service

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/user/config"
)

func desktopOf(me string) func(string) string {
	return func(key string) string { return map[string]string{"HOME": me, "AppData": me, "DISPLAY": "none"}[key] }
}

func TestEntriesOfEachSystem(t *testing.T) {
	const start = `Exec="/my bin/p2p" --home "/d/it's 100%%" ui `
	for _, tt := range []struct{ system, path, want string }{
		{"linux", "/me/.local/share/applications/p2pshare.desktop", start + "--open -- %u\n"},
		{"linux", "/me/.local/share/Thunar/sendto/p2pshare.desktop", start + "--send -- %F\n"},
		{"linux", "/me/.local/share/kio/servicemenus/p2pshare.desktop", "Name[fr]=Envoyer avec p2pshare\nIcon=p2pshare\n" + start + "--send -- %F\n"},
		{"linux", "/me/.local/share/nemo/actions/p2pshare.nemo_action", "Icon-Name=p2pshare\n" + start + "--send -- %F\n"},
		{"linux", "/me/.local/share/nautilus/scripts/Send with p2pshare", `exec '/my bin/p2p' '--home' '/d/it'\''s 100%' ui --send -- "$@"`},
		{"darwin", "/me/Applications/p2pshare.app", `do shell script "'/my bin/p2p' '--home' '/d/it'\\''s 100%' ui " & tail`},
		{"windows", "/me/Microsoft/Windows/SendTo/p2pshare.lnk", `"/my bin/p2p" "--home" "/d/it's 100%" ui --send --`},
		{"windows", linksKey, ` ui --open -- "%1"`},
	} {
		entries := Menus{tt.system, "/d/it's 100%", desktopOf("/me")}.listEntries("/my bin/p2p")
		if !slices.ContainsFunc(entries, func(e entry) bool { return e.path == tt.path && strings.Contains(e.text, tt.want) }) {
			t.Errorf("the entries are %v\nwant in %s: %s", entries, tt.path, tt.want)
		}
	}
}

func TestSwitchRemovesExactlyItsEntries(t *testing.T) {
	me := t.TempDir()
	list := func() (paths []string) {
		filepath.WalkDir(me, func(path string, _ fs.DirEntry, err error) error { paths = append(paths, path); return err })
		return paths
	}
	foreign := entry{filepath.Join(me, ".local/share/Thunar/sendto/p2pshare.desktop"), "the user's own"}
	writeEntry(foreign)
	before := list()
	m := Menus{"linux", t.TempDir(), desktopOf(me)}
	other := Menus{"linux", t.TempDir(), desktopOf(me)}
	if written, err := m.Switch(&config.Settings{}, true); err != nil || len(written) != 5 || !m.IsEnabled() {
		t.Fatalf("wrote %q: %v", written, err)
	}
	if info, err := os.Stat(filepath.Join(me, ".local/share/kio/servicemenus/p2pshare.desktop")); err != nil || info.Mode() != 0o755 {
		t.Errorf("Dolphin's entry is not executable: %v", err)
	}
	if removed, err := other.Switch(nil, false); err != nil || removed != nil || other.IsEnabled() {
		t.Errorf("another data directory removes %q: %v", removed, err)
	}
	_, err := m.Switch(nil, false)
	if text, _ := readEntry(foreign.path); err != nil || text != foreign.text || !slices.Equal(list(), before) {
		t.Errorf("%v; left are %q, and the user's entry is %q", err, list(), text)
	}
}

func TestEntriesFollowAMovedProgram(t *testing.T) {
	me, home := t.TempDir(), t.TempDir()
	const lost = "/old place/p2pshare"
	program, _ := os.Executable()
	m := Menus{"linux", home, desktopOf(me)}
	m.writeEntries(&menusRecord{Program: lost, Settings: []string{"P2PSHARE_NO_LAN=true"}})
	found := m.findLostProgram()
	err := m.replaceLostProgram(program)
	if kept, _ := m.DaemonVariables(); found != lost || err != nil || m.findLostProgram() != "" || len(kept) != 1 {
		t.Errorf("menus: lost %q, repair %v, settings %q", found, err, kept)
	}
	for _, system := range []string{"linux", "darwin", "windows"} {
		s := chooseAutostart(system, desktopOf(me), me, home)
		s.enableAtLogin(lost, installation{})
		found := s.findLostProgram()
		err := s.replaceLostProgram(program)
		if text, _ := readEntry(s.path); found != lost || err != nil || !strings.Contains(text, program) {
			t.Errorf("%s: lost %q, repair %v:\n%s", system, found, err, text)
		}
	}
}

func TestProgramOfAPackageManagerHasAStablePath(t *testing.T) {
	for versioned, stable := range map[string]string{"/Cellar/p2pshare/1.0": "/opt/p2pshare", "/apps/p2pshare/1.0": "/apps/p2pshare/current"} {
		dir := t.TempDir()
		writeEntry(entry{path: dir + versioned + "/p2p"})
		os.Mkdir(dir+"/opt", 0o755)
		os.Symlink(dir+versioned, dir+stable)
		if got := preferStablePath(dir + versioned + "/p2p"); got != dir+stable+"/p2p" {
			t.Errorf("the path is %s, want it in %s", got, stable)
		}
	}
}

func TestStartupScriptOfEarlierVersionsIsSwitchedOff(t *testing.T) {
	me := t.TempDir()
	writeEntry(entry{me + "/Microsoft/Windows/Start Menu/Programs/Startup/p2pshare.cmd", "@rem " + autostartMark + ` "--home" "/d"`})
	find := func() Autostart { return chooseAutostart("windows", desktopOf(me), me, "/d") }
	if was, err := find().IsEnabled(), find().Switch(nil, false); !was || err != nil || find().IsEnabled() {
		t.Errorf("enabled before: %v; error: %v", was, err)
	}
}

func TestMenusKeepTheProxy(t *testing.T) {
	env := map[string]string{"HOME": t.TempDir(), "HTTPS_PROXY": "http://proxy:3128"}
	m := Menus{"linux", t.TempDir(), func(key string) string { return env[key] }}
	if _, err := m.Switch(new(config.Settings), true); err != nil {
		t.Fatal(err)
	}
	if kept, err := m.DaemonVariables(); !slices.Contains(kept, "HTTPS_PROXY=http://proxy:3128") {
		t.Errorf("the daemon gets %q, %v, want the proxy", kept, err)
	}
}
