package e2e

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// The API and the metrics of this daemon are open to the network, as in a container. A program and Prometheus
// on another machine must be able to read them.
func TestOpenAPIIsReachableFromOtherMachines(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("another machine asks with curl")
	}
	network := lab.NewNetwork(t)
	hosts := network.LAN(2)
	const token = "correct-horse-battery-staple"
	p := lab.NewPeer(t, "--no-lan")
	p.Netns = hosts[0]
	c := p.Command(t.Context(), "daemon", "--no-lan", "--api", "0.0.0.0:4711", "--metrics", "0.0.0.0:9464", "-vv")
	c.Env = append(c.Env, "P2PSHARE_API_TOKEN="+token)
	daemon := lab.StartProcess(t, c)
	daemon.AwaitReady(t)
	if api := daemon.Ready.Text("api"); api != "http://127.0.0.1:4711" {
		t.Errorf("the API is at %s for this machine, want 127.0.0.1", api)
	}
	daemon.Await(t, "a word of its being open", func(e lab.Event) bool {
		return e.Text("event") == "note" && strings.Contains(e.Text("message"), "other devices can open")
	})
	const bearer = "Authorization: Bearer " + token
	for _, ask := range []struct {
		url, header, want, has string
	}{
		{"10.77.0.1:9464/metrics", "", "200", "p2pshare_info{"},
		{"10.77.0.1:9464/api/v1/status", bearer, "404", ""},
		{"10.77.0.1:4711/api/v1/status", bearer, "200", daemon.ID()},
		{"10.77.0.1:4711/api/v1/status", "", "401", "a bearer token is needed"},
		{"10.77.0.1:4711/api/v1/status", bearer + "r", "401", "a bearer token is needed"},
		{"10.77.0.1:4711/metrics", "", "401", ""},
		{"10.77.0.1:4711/metrics", bearer, "200", "p2pshare_info{"},
		{"evil.example:4711/api/v1/status", bearer, "421", "--api-host"},
	} {
		args := []string{"curl", "--silent", "--max-time", "20", "--write-out", `\n%{http_code}`, "--connect-to", "evil.example::10.77.0.1:", ask.url}
		if ask.header != "" {
			args = append(args, "--header", ask.header)
		}
		lines := strings.Split(network.RunIn(hosts[1], args...), "\n")
		if body := strings.Join(lines[:len(lines)-1], "\n"); lines[len(lines)-1] != ask.want || !strings.Contains(body, ask.has) {
			t.Errorf("%s with %q: %s, want %s and %q in\n%.300s", ask.url, ask.header, lines[len(lines)-1], ask.want, ask.has, body)
		}
	}
	if out := daemon.Stderr.String(); strings.Contains(out, token) {
		t.Errorf("the log has the token:\n%s", out)
	}
}
