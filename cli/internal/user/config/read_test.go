package config

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
)

const testID = "12D3KooWPmZov2VC7oq4XnaKCiPJmWvjwhurEGtsjFkrQPAssVG9"

// readSettingsWith returns the settings of a command that runs with args, these environment variables, and
// this config.toml.
func readSettingsWith(t *testing.T, file string, env map[string]string, args ...string) (*Settings, error) {
	t.Helper()
	home := t.TempDir()
	if file != "" {
		if err := os.WriteFile(filepath.Join(home, FileName), []byte(file), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	con := &console.Console{IO: console.IO{Env: func(key string) string { return env[key] }}}
	cmd := &cobra.Command{Use: "test"}
	cmd.Flags().String("home", home, "")
	cmd.Flags().String("timeout", "", "")
	AddNetworkFlags(cmd)
	if err := cmd.ParseFlags(append([]string{"--home", home}, args...)); err != nil {
		t.Fatal(err)
	}
	return Read(con, cmd)
}

// Shells expand ~ only in separate arguments, so the program must expand it elsewhere.
func TestPathSettingsExpandHome(t *testing.T) {
	me := t.TempDir()
	env := func(more ...string) map[string]string {
		e := map[string]string{"HOME": me, "USERPROFILE": me}
		for i := 0; i < len(more); i += 2 {
			e[more[i]] = more[i+1]
		}
		return e
	}
	want := filepath.Join(me, "Downloads")
	for name, row := range map[string]struct {
		file string
		env  map[string]string
	}{
		"file":        {`folder = "~/Downloads"`, env()},
		"environment": {"", env("P2PSHARE_FOLDER", "~/Downloads")},
		"variable":    {`folder = "$HOME/Downloads"`, env()},
		"braces":      {`folder = "${HOME}/Downloads"`, env()},
	} {
		if s, err := readSettingsWith(t, row.file, row.env); err != nil || filepath.Clean(s.Folder) != want {
			t.Errorf("%s: %+v, %v, want the folder %s", name, s, err, want)
		}
	}
	s, err := readSettingsWith(t, `log_file = "~/log"`, env("P2PSHARE_API_TOKEN_FILE", "~/token"), "--home=~/data")
	if err != nil || s.LogFile != "" || s.Home != filepath.Join(me, "data") || s.Values["api_token_file"].Text() != me+"/token" {
		t.Errorf("%+v, %v", s, err)
	}
	for _, file := range []string{`folder = "~no-such-user/x"`, `log_file = "~no-such-user/x"`} {
		var e *fault.Error
		if _, err := readSettingsWith(t, file, env()); !errors.As(err, &e) || e.Code != fault.Usage || e.Hint == "" {
			t.Errorf("%s: %v, want a usage error with a hint", file, err)
		}
	}
	if _, err := readSettingsWith(t, `folder = "~/x"`, nil); err == nil {
		t.Error("~ is taken without a home directory")
	}
	con := &console.Console{IO: console.IO{Env: func(key string) string { return env()[key] }}}
	out := ""
	cmd := &cobra.Command{Use: "get"}
	cmd.Flags().StringVarP(&out, "output", "o", "", "save as this `PATH`")
	if err := errors.Join(cmd.ParseFlags([]string{"--output=~/x/"}), con.ExpandHomeInPathFlags(cmd)); err != nil || out != me+"/x/" {
		t.Errorf("--output=~/x/ is %q, %v", out, err)
	}
}

func TestSettingsPrecedence(t *testing.T) {
	tests := []struct {
		name string
		file string
		env  map[string]string
		args []string
		key  string
		want []string
		from string
	}{
		{"default", "", nil, nil, "listen", nil, "default"},
		{"file", `listen = ["/ip4/127.0.0.1/tcp/1"]`, nil, nil, "listen", []string{"/ip4/127.0.0.1/tcp/1"}, "config.toml"},
		{"environment over file", `listen = ["/ip4/127.0.0.1/tcp/1"]`, map[string]string{"P2PSHARE_LISTEN": "/ip4/127.0.0.1/tcp/2, /ip4/127.0.0.1/tcp/3"}, nil,
			"listen", []string{"/ip4/127.0.0.1/tcp/2", "/ip4/127.0.0.1/tcp/3"}, "environment P2PSHARE_LISTEN"},
		{"flag over environment", "", map[string]string{"P2PSHARE_LISTEN": "/ip4/127.0.0.1/tcp/2"}, []string{"--listen", "/ip4/127.0.0.1/tcp/4", "--listen", "/ip4/127.0.0.1/tcp/5"},
			"listen", []string{"/ip4/127.0.0.1/tcp/4", "/ip4/127.0.0.1/tcp/5"}, "flag --listen"},
		{"empty flag empties", `listen = ["/ip4/127.0.0.1/tcp/1"]`, nil, []string{"--listen", ""}, "listen", nil, "flag --listen"},
		{"empty environment is none", `no_dht = true`, map[string]string{"P2PSHARE_NO_DHT": ""}, nil, "no_dht", []string{"true"}, "config.toml"},
		{"false flag over true file", `no_dht = true`, nil, []string{"--no-dht=false"}, "no_dht", []string{"false"}, "flag --no-dht"},
		{"text", `alias = "ann"`, nil, nil, "alias", []string{"ann"}, "config.toml"},
		{"number", `lan_port = 42042`, nil, nil, "lan_port", []string{"42042"}, "config.toml"},
		{"list without brackets", `listen = "/ip4/127.0.0.1/tcp/1, /ip4/127.0.0.1/tcp/2"`, nil, nil, "listen", []string{"/ip4/127.0.0.1/tcp/1", "/ip4/127.0.0.1/tcp/2"}, "config.toml"},
		{"quoted truth", `no_dht = "true"`, nil, nil, "no_dht", []string{"true"}, "config.toml"},
		{"timeout", `timeout = "5m"`, map[string]string{"P2PSHARE_TIMEOUT": "1m"}, nil, "timeout", []string{"1m"}, "environment P2PSHARE_TIMEOUT"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			s, err := readSettingsWith(t, tt.file, tt.env, tt.args...)
			if err != nil {
				t.Fatal(err)
			}
			if got := s.Values[tt.key]; !slices.Equal(got.Texts, tt.want) || got.from.String() != tt.from {
				t.Errorf("%s = %q (%s), want %q (%s)", tt.key, got.Texts, got.from, tt.want, tt.from)
			}
		})
	}
}

func TestHomeDefault(t *testing.T) {
	usual := "/home/ann/.local/share/p2pshare"
	if runtime.GOOS == "windows" {
		usual = "/Local/p2pshare"
	}
	tests := []struct {
		env  map[string]string
		want string
	}{
		{map[string]string{"P2PSHARE_HOME": "/x", "XDG_DATA_HOME": "/data", "HOME": "/home/ann"}, "/x"},
		{map[string]string{"XDG_DATA_HOME": "/data", "HOME": "/home/ann"}, "/data/p2pshare"},
		{map[string]string{"HOME": "/home/ann", "LocalAppData": "/Local"}, usual},
	}
	for _, tt := range tests {
		con := &console.Console{IO: console.IO{Env: func(key string) string { return tt.env[key] }}}
		got, err := findDataDirectory(con, &cobra.Command{})
		if want, _ := filepath.Abs(tt.want); err != nil || got.Text() != want { // Abs adds the drive on Windows
			t.Errorf("findDataDirectory with %v = %q, %v, want %q", tt.env, got.Text(), err, want)
		}
	}
}
