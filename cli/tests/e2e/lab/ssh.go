package lab

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// HasSSH reports whether StartSSH can run here.
func HasSSH() bool {
	_, err := exec.LookPath("sshd")
	return err == nil && os.Getuid() == 0
}

// StartSSH runs an SSH server at the IP address host in the namespace ns, until the test ends. It returns the command with which
// rsync logs in there.
func StartSSH(t testing.TB, ns, host string) (shell string) {
	t.Helper()
	sshd, err := exec.LookPath("sshd")
	NoError(t, err)
	NoError(t, os.MkdirAll("/run/sshd", 0o755)) // the server refuses to start without it

	own := t.TempDir()
	key := filepath.Join(own, "key") // of the server and of the user
	if out, err := exec.Command("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key).CombinedOutput(); err != nil {
		t.Fatalf("ssh-keygen: %v: %s", err, out)
	}

	port := freePort(t)
	at := net.JoinHostPort(host, port)
	config := filepath.Join(own, "sshd_config")
	settings := fmt.Sprintf("ListenAddress %s\nHostKey %s\nAuthorizedKeysFile %[2]s.pub\n", at, key) +
		"AuthenticationMethods publickey\nStrictModes no\nPidFile none\nPermitUserRC no\nSetEnv HOME=" + own + "\n"
	NoError(t, os.WriteFile(config, []byte(settings), 0o600))
	startServer(t, ns, at, sshd, "-D", "-e", "-f", config)

	return fmt.Sprintf("ssh -F none -p %s -i %s -o StrictHostKeyChecking=accept-new -o UserKnownHostsFile=%s/hosts", port, key, own)
}
