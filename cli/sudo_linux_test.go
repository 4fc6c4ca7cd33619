package cli_test

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func TestDaemonOfRootInTheDataDirectoryOfAUser(t *testing.T) {
	t.Parallel()
	const user = 1500
	dir, err := os.MkdirTemp("/tmp", "sudo") // other users can't enter t.TempDir
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	if os.Chown(dir, user, user) != nil {
		t.Skip("needs root")
	}
	home := filepath.Join(dir, "home")
	command := func(uid uint32, args ...string) *exec.Cmd {
		cmd := exec.CommandContext(t.Context(), "/proc/self/exe", args...)
		cmd.Args[0], cmd.Dir = "p2pshare", dir // see TestMain
		cmd.Env = []string{"HOME=" + dir, "P2PSHARE_HOME=" + home, "P2PSHARE_LISTEN=/ip4/127.0.0.1/tcp/0", "P2PSHARE_NO_LAN=true", "P2PSHARE_IPFS=false"}
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uid, Gid: uid}}
		return cmd
	}
	startDaemon := func(uid uint32) (pid int, kill func()) {
		t.Helper()
		cmd := command(uid, "--json", "daemon")
		out, _ := cmd.StdoutPipe()
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		kill = func() { cmd.Process.Kill(); cmd.Wait() }
		var printed string
		for lines := bufio.NewScanner(out); lines.Scan(); {
			printed += lines.Text()
			if strings.Contains(printed, `"event":"ready"`) {
				return cmd.Process.Pid, kill
			}
		}
		kill()
		t.Fatalf("the daemon of user %d does not start: %s", uid, printed)
		return 0, nil
	}
	checkRefusal := func(remedy string) {
		t.Helper()
		if out, err := command(user, "status").CombinedOutput(); err == nil || !strings.Contains(string(out), remedy) {
			t.Errorf("status = %v, want the remedy %q:\n%s", err, remedy, out)
		}
	}

	_, kill := startDaemon(user)
	kill()
	os.Remove(filepath.Join(home, "api.token"))
	os.Remove(filepath.Join(home, "reserve"))
	pid, kill := startDaemon(0)
	checkRefusal(fmt.Sprint("sudo kill ", pid))
	if info, err := os.Stat(filepath.Join(home, "api.token")); err != nil || info.Sys().(*syscall.Stat_t).Uid != 0 {
		t.Errorf("the token of root's daemon does not belong to root (%v)", err)
	}
	kill()
	if err := os.WriteFile(filepath.Join(home, "reserve"), nil, 0o600); err != nil { // unless root's daemon has come that far
		t.Fatal(err)
	}
	left := filepath.Join(home, "left")
	if err := os.MkdirAll(left, 0o700); err != nil {
		t.Fatal(err)
	}
	checkRefusal("sudo chown -R 1500 " + home)
	os.Remove(left)
	_, kill = startDaemon(user)
	kill()
}
