package access

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestSocketOutsideTheHomeHasAShortPath(t *testing.T) {
	home := "/home/ann/p2p"
	long := "/home/" + strings.Repeat("a", 100)
	for _, tt := range []struct{ name, runtimeDir, tempDir, want string }{
		{"runtime directory", "/run/user/7", "/tmp", "/run/user/7/p2pshare/"},
		{"none", "", "/tmp", "/tmp/p2pshare-7/"},
		{"long temporary directory", "", long, "/tmp/p2pshare-7/"},
		{"all long", long, long, "/tmp/p2pshare-7/"},
	} {
		got := fallbackSocketPath(home, tt.runtimeDir, tt.tempDir, 7)
		if !strings.HasPrefix(got, tt.want) || len(got) != len(tt.want)+16+len(".sock") || len(got) > socketPathMax {
			t.Errorf("%s: outsidePlace = %q, want it in %s", tt.name, got, tt.want)
		}
		if got == fallbackSocketPath(home+"b", tt.runtimeDir, tt.tempDir, 7) {
			t.Errorf("%s: two homes share the socket %s", tt.name, got)
		}
	}
}

func TestSocketReplacesADeadPeers(t *testing.T) {
	for name, home := range map[string]string{
		"in the home": filepath.Join(t.TempDir(), "h"),
		"elsewhere":   filepath.Join(t.TempDir(), strings.Repeat("h", socketPathMax)),
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("XDG_RUNTIME_DIR", "")
			temp, err := os.MkdirTemp("", "p2p")
			if err != nil {
				t.Fatal(err)
			}
			defer os.RemoveAll(temp)
			t.Setenv("TMPDIR", temp)
			if err := os.Mkdir(home, 0o700); err != nil {
				t.Fatal(err)
			}
			dead, err := listenSocket(home)
			if err != nil {
				t.Fatal(err)
			}
			dead.(*net.UnixListener).SetUnlinkOnClose(false) // the socket remains, as after kill -9
			dead.Close()

			l, err := listenSocket(home)
			if err != nil {
				t.Fatalf("second listenSocket: %v", err)
			}
			defer l.Close()
			path := controlSocketDialPath(home)
			if len(path) > socketPathMax {
				t.Errorf("controlSocketDialPath = %q, longer than %d bytes", path, socketPathMax)
			}
			info, err := os.Stat(path)
			if err != nil {
				t.Fatal(err)
			}
			if mode := info.Mode().Perm(); mode != 0o600 {
				t.Errorf("socket has mode %o, want 600", mode)
			}
			conn, err := net.Dial("unix", path)
			if err != nil {
				t.Fatalf("dial: %v", err)
			}
			conn.Close()
		})
	}
}

// A disk without symbolic links has a file with the socket's path.
func TestDialPathIsReadFromAFile(t *testing.T) {
	home := t.TempDir()
	if err := os.WriteFile(filepath.Join(home, socketName), []byte("/run/p2pshare/1.sock"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := controlSocketDialPath(home); got != "/run/p2pshare/1.sock" {
		t.Errorf("controlSocketDialPath = %q", got)
	}
}

func TestPrivateDirRefusesWhatOthersCanEnter(t *testing.T) {
	base := t.TempDir()
	open := filepath.Join(base, "open")
	os.Mkdir(open, 0o755)
	os.Chmod(open, 0o755) // whatever the umask is
	link := filepath.Join(base, "link")
	os.Mkdir(filepath.Join(base, "target"), 0o700)
	os.Symlink(filepath.Join(base, "target"), link)
	for _, dir := range []string{open, link} {
		if err := makePrivateDir(dir); err == nil {
			t.Errorf("makePrivateDir(%s) = nil, want an error", dir)
		}
	}
	fresh := filepath.Join(base, "fresh")
	for range 2 { // the first call creates the directory, the second one finds it
		if err := makePrivateDir(fresh); err != nil {
			t.Errorf("makePrivateDir(%s) = %v", fresh, err)
		}
	}
}
