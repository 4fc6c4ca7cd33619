package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/manual"
	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// TestPageBehindNginx runs the block of the manual, on another port than 443.
func TestPageBehindNginx(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser")
	if _, err := exec.LookPath("nginx"); err != nil {
		t.Skip("needs nginx (Debian package nginx-light)")
	}
	network := lab.NewNetwork(t)
	ns, dir := network.LAN(1)[0], t.TempDir()
	nas := lab.NewLANPeer(t, ns)
	nas.Serve(t, "daemon", "--api", "4711", "--api-host", "nas.example.org", "--folder", nas.Dir)

	page, _ := manual.Page("web")
	_, block, _ := strings.Cut(page, "```nginx")
	block, _, _ = strings.Cut(block, "```")
	block = strings.NewReplacer("443", "8443", "/etc/ssl/nas", dir).Replace(block)
	config := filepath.Join(dir, "nginx.conf")
	if err := os.WriteFile(config, fmt.Appendf(nil, "pid %s/pid; events {} http { access_log off; %s }", dir, block), 0o600); err != nil {
		t.Fatal(err)
	}
	network.Run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=nas.example.org", "-out", dir+"/fullchain.pem", "-keyout", dir+"/privkey.pem")
	network.Run("ip", "netns", "exec", ns, "nginx", "-e", dir+"/log", "-c", config)
	t.Cleanup(func() { network.Run("nginx", "-e", "stderr", "-c", config, "-s", "stop") })

	token, err := os.ReadFile(filepath.Join(nas.Home, "api.token"))
	if err != nil {
		t.Fatal(err)
	}
	b := lab.StartChromiumIn(t, ns, "--ignore-certificate-errors", "--host-resolver-rules=MAP nas.example.org 127.0.0.1")
	u := newUser(b, habits[1], "https://nas.example.org:8443")
	u.fill("Token", strings.TrimSpace(string(token)))
	u.press("Log in")
	u.seesMatch("^running$")
	notes, film := filepath.Join(dir, "notes.txt"), filepath.Join(dir, "film.bin")
	lab.WriteRandom(t, notes, 10, "notes")
	lab.WriteRandom(t, film, 3*lab.MiB, "more than nginx allows by default")
	u.press("Sharing")
	u.chooseFiles("Choose files…", film, notes)
	u.at("notes.txt").open("Open", func() { b.Await("the file", `document.contentType === 'text/plain'`) })
	nas.AwaitLines(t, func(e lab.Event) bool { return e.Text("name") == "film.bin" }, "ls")
	lab.CheckSameFile(t, film, filepath.Join(nas.Dir, "film.bin"))
}
