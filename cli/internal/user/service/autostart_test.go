package service

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
)

func TestAutostartOfEachSystem(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the files of the other systems need their paths")
	}
	for _, tt := range []struct{ system, variable, file, want string }{
		{"linux", "XDG_RUNTIME_DIR", ".config/systemd/user/default.target.wants/p2pshare.service", "ExecStart=\"/my bin/p2p\" \"--home\" \"/d/100%% $$&\" \"daemon\"\nEnvironment=\"P2PSHARE_NO_DHT=true\""},
		{"linux", "DISPLAY", ".config/autostart/p2pshare.desktop", `Exec="/my bin/p2p" "--home" "/d/100%% \\$&" "daemon" "--no-dht=true" "--peer=a:1" "--peer=b:2"`},
		{"darwin", "", "Library/LaunchAgents/p2pshare.plist", "<string>/d/100% $&amp;</string> <string>daemon</string> <string>--no-dht=true</string>"},
		{"darwin", "", "Library/LaunchAgents/p2pshare.plist", filepath.FromSlash("/Library/Logs/p2pshare.log") + "</string>"},
		{"windows", "AppData", "Microsoft/Windows/Start Menu/Programs/Startup/p2pshare.lnk", `"/my bin/p2p" "--home" "/d/100% $&" "daemon" "--no-dht=true" "--peer=a:1" "--peer=b:2" --background`},
	} {
		me := t.TempDir() // also the root, so that no file of this machine is read or written
		os.Mkdir(filepath.Join(me, "systemd"), 0o755)
		find := func(home string) Autostart {
			return chooseAutostart(tt.system, func(key string) string { return map[string]string{"HOME": me, tt.variable: me}[key] }, me, home)
		}
		const home = "/d/100% $&"
		s := find(home)
		was := s.IsEnabled()
		err := s.enableAtLogin("/my bin/p2p", installation{path: s.path, home: home, settings: []string{"P2PSHARE_NO_DHT=true", "P2PSHARE_PEER=a:1,b:2"}})
		text, _ := os.ReadFile(filepath.Join(me, tt.file))
		if was || err != nil || !find(home).IsEnabled() || !strings.Contains(string(text), tt.want) {
			t.Errorf("%s: %v, and the file is\n%s\nwant in it: %s", tt.file, err, text, tt.want)
		}
		if other := find("/d"); other.IsEnabled() || other.Switch(nil, true) == nil {
			t.Errorf("%s: the peer of another data directory takes the file", tt.file)
		}
		if err := find(home).Switch(nil, false); err != nil || find(home).IsEnabled() || console.PathExists(filepath.Join(me, tt.file)) {
			t.Errorf("%s is not switched off: %v", tt.file, err)
		}
		err = s.enableAtLogin("/my bin/p2p", installation{path: s.path, home: home})
		text, _ = os.ReadFile(s.path)
		if err != nil || strings.Contains(string(text), "a:1") {
			t.Errorf("%s: %v, and it has settings of an earlier peer:\n%s", tt.file, err, text)
		}
	}
	root := t.TempDir()
	bare := func(key string) string { return map[string]string{"HOME": root}[key] }
	if s := chooseAutostart("linux", bare, root, "/d"); s.Lock.By != control.LockedUnsupported {
		t.Errorf("without a desktop and systemd: %+v", s.Lock)
	}
	wants := filepath.Join(root, systemUnits, "multi-user.target.wants")
	os.MkdirAll(wants, 0o755)
	os.WriteFile(filepath.Join(wants, unitName), []byte(`ExecStart="/p" "--home" "/d" "daemon"`), 0o644)
	if s := chooseAutostart("linux", bare, root, "/d"); s.Lock.By != control.LockedBySystem || !s.IsEnabled() {
		t.Errorf("with a service of the system: %+v", s)
	}
}
