package e2e

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// image is the part of cli/release/Dockerfile that defines how to run the program.
type image struct {
	env  []string
	user string
	args []string // the program and its arguments

	systemFiles [][2]string // source and target of the files that it takes from Debian
}

func readImage(t *testing.T) (i image) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("..", "..", "release", "Dockerfile"))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		instruction, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		switch instruction {
		case "ENV":
			i.env = append(i.env, strings.Fields(rest)...)
		case "COPY":
			if words := strings.Fields(rest); words[0] == "--from=build" && words[1] != "/image" {
				i.systemFiles = append(i.systemFiles, [2]string(words[1:]))
			}
		case "USER":
			i.user = rest
		case "ENTRYPOINT", "CMD":
			var args []string
			if err := json.Unmarshal([]byte(rest), &args); err != nil {
				t.Fatalf("%s: %v", line, err)
			}
			i.args = append(i.args, args...)
		}
	}
	return i
}

// TestProgramRunsInEmptyRoot runs the program as in a container: in a root directory without other files, and
// as a user without an account. Another machine downloads a directory from it and reads its metrics.
func TestProgramRunsInEmptyRoot(t *testing.T) {
	t.Parallel()
	chroot, err := exec.LookPath("chroot")
	if err != nil {
		t.Skip("chroot is not there")
	}
	network := lab.NewNetwork(t)
	hosts := network.LAN(2)
	i := readImage(t)
	root := t.TempDir()
	for _, dir := range []string{"bin", "data", "papers"} {
		if err := os.Mkdir(filepath.Join(root, dir), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Chmod(filepath.Join(root, "data"), 0o777|os.ModeSticky); err != nil {
		t.Fatal(err)
	}
	// This process must not write a program that it runs: https://go.dev/issue/22315.
	network.Run("install", lab.Program, filepath.Join(root, i.args[0]))
	lab.NoError(t, os.WriteFile(filepath.Join(root, "papers", "a.txt"), []byte("in a container\n"), 0o644))
	within := func(env []string, args ...string) *exec.Cmd {
		c := lab.CommandIn(t.Context(), hosts[0], slices.Concat([]string{chroot, "--userspec=" + i.user, root, i.args[0], "--json"}, args)...)
		c.Env = slices.Concat(i.env, []string{"PATH=" + os.Getenv("PATH")}, env) // ip searches for chroot in PATH
		return c
	}
	daemon := lab.StartProcess(t, within([]string{"P2PSHARE_METRICS=0.0.0.0:9464"}, i.args[1:]...))
	daemon.AwaitReady(t)
	if out, err := within(nil, "add", "/papers").CombinedOutput(); err != nil {
		t.Fatalf("add: %v\n%s", err, out)
	}

	bob := lab.NewPeer(t)
	bob.Netns = hosts[1]
	if out, err := bob.Command(t.Context(), "get", "papers").CombinedOutput(); err != nil {
		t.Fatalf("get from the container: %v\n%s", err, out)
	}
	if got, err := os.ReadFile(filepath.Join(bob.Dir, "papers", "a.txt")); err != nil || string(got) != "in a container\n" {
		t.Errorf("bob got %q, %v", got, err)
	}
	if _, err := exec.LookPath("curl"); err == nil {
		if out := network.RunIn(hosts[1], "curl", "--silent", "--max-time", "20", "10.77.0.1:9464/metrics"); !strings.Contains(out, "p2pshare_info{") {
			t.Errorf("metrics of the container: %.300s", out)
		}
	}

	t.Run("time zone", func(t *testing.T) {
		copySystemFiles(t, network, i, root)
		checkTimeZone(t, within([]string{"TZ=Asia/Kolkata"}, "send", "--text", "hello", "--background", "--json=false"))
	})

	// Missing files must be reported.
	for _, c := range []struct {
		env, want string
		args      []string
	}{
		{"TMPDIR=/tmp", "TMPDIR=DIR", []string{"send", "-"}},
		{"P2PSHARE_HOME=", "P2PSHARE_HOME", []string{"id"}},
		{"P2PSHARE_HOME=/home", `home \"/home\" is not writable`, []string{"daemon"}},
	} {
		if out, err := within([]string{c.env}, c.args...).CombinedOutput(); err == nil || !strings.Contains(string(out), c.want) {
			t.Errorf("%v with %s: %v, want %s in\n%s", c.args, c.env, err, c.want, out)
		}
	}
}

// copySystemFiles takes the files of this machine for those of the image's first stage.
func copySystemFiles(t *testing.T, network *lab.Network, i image, root string) {
	t.Helper()
	for _, paths := range i.systemFiles {
		source, target := paths[0], root+paths[1]
		if _, err := os.Stat(source); err != nil {
			t.Skipf("this machine is not like Debian: %v", err)
		}

		lab.NoError(t, os.MkdirAll(filepath.Dir(target), 0o755))
		network.Run("cp", "-a", source, target)
	}
}

// checkTimeZone checks that send prints its code's expiry, an hour from now, in India's time zone.
func checkTimeZone(t *testing.T, send *exec.Cmd) {
	t.Helper()
	out, err := send.CombinedOutput()
	until := regexp.MustCompile(`until .*?(\d\d:\d\d)`).FindSubmatch(out)
	if err != nil || until == nil {
		t.Fatalf("send: %v\n%s", err, out)
	}

	end := time.Now().Add(time.Hour).In(time.FixedZone("India", 5*3600+1800))
	for early := time.Duration(0); early < time.Hour; early += time.Minute {
		if end.Add(time.Minute-early).Format("15:04") == string(until[1]) {
			return
		}
	}
	t.Errorf("send prints %q, want about %s", until[0], end.Format("15:04"))
}
