package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/node/nodetest"
)

var (
	reachNearby    = regexp.MustCompile(`reach     on this (network|device only: .*)\. Type i and Enter to go further \(IPFS and BitTorrent\)\r\n`)
	reachMostHomes = regexp.MustCompile(`reach     from most homes`)
	askedInternet  = regexp.MustCompile(`(?s)Search the internet\?.* \[y/N/always\] $`)
	typedCommand   = regexp.MustCompile(`get it    p2pshare get (\S+)`)
)

// Ann and Bob are on different networks, and type only what their screens show.
func TestOneLineOnEachSideReachesOtherNetworks(t *testing.T) {
	t.Parallel()
	flags := append(slices.Clone(lab.Loopback), "--ipfs-peer", nodetest.IPFS(t))
	ann := lab.NewPeer(t, flags...)
	bob := lab.NewPeer(t, flags...)
	carol := lab.NewPeer(t, flags...)
	dave := lab.NewPeer(t, flags...)
	unchanged := func(*exec.Cmd) {}
	lab.WriteRandom(t, filepath.Join(ann.Dir, "photo.jpg"), 10*lab.KiB, "photo")
	send := ann.OnTerminal(t, 200, unchanged, "send", "photo.jpg")
	code := typedCommand.FindStringSubmatch(send.Await(t, 0, reachNearby))[1]
	send.Write(t, "a sentence with an i\n")
	get := bob.OnTerminal(t, 200, unchanged, "get", code)
	refuses := carol.OnTerminal(t, 200, unchanged, "get", code)
	script := dave.OnTerminal(t, 200, func(c *exec.Cmd) { c.Args = append(c.Args, "--json") }, "get", code)

	refuses.Await(t, 0, askedInternet)
	refuses.Write(t, "\n")
	if exit := refuses.End(); exit != 3 {
		t.Errorf("without the internet, get exits with %d, want 3:\n%s", exit, refuses.Shown.String())
	}
	if exit := script.End(); exit != 3 || strings.Contains(script.Shown.String(), "Search the internet") {
		t.Errorf("with --json, get exits with %d, want 3 and no question:\n%s", exit, script.Shown.String())
	}

	get.Await(t, 0, askedInternet)
	if strings.Contains(send.Shown.String(), "entering the networks") {
		t.Errorf("a stray line has switched the internet on:\n%s", send.Shown.String())
	}
	send.Write(t, "i\n")
	send.Await(t, 0, regexp.MustCompile(`reach .*can find this one, but have no way in`)) // it listens only on loopback
	get.Write(t, "always\n")
	if exit := get.End(); exit != 0 {
		t.Fatalf("get exits with %d:\n%s", exit, get.Shown.String())
	}
	lab.CheckSame(t, filepath.Join(ann.Dir, "photo.jpg"), filepath.Join(bob.Dir, "photo.jpg"))
	if exit := send.End(); exit != 0 {
		t.Errorf("send exits with %d:\n%s", exit, send.Shown.String())
	}
	for p, want := range map[*lab.Peer]string{ann: "", bob: "internet = true\n"} {
		if kept, _ := os.ReadFile(filepath.Join(p.Home, "config.toml")); string(kept) != want {
			t.Errorf("config.toml has %q, want %q", kept, want)
		}
	}
}

// Two people in two homes behind ordinary routers type only what their screens show. The photo must arrive at the first
// attempt, within 10 s after the last key.
func TestPhotoGoesFromHomeToHome(t *testing.T) {
	settler := lab.PeersInHomes(t)
	unchanged := func(*exec.Cmd) {}
	attempts := 0
	testset.MeasuredWithin(t, 10*time.Second, "a photo from home to home", func() time.Duration {
		attempts++
		ann := settler(fmt.Sprint("ann", attempts))
		bob := settler(fmt.Sprint("bob", attempts))
		lab.WriteRandom(t, filepath.Join(ann.Dir, "photo.jpg"), 3*lab.MiB, "photo")
		send := ann.OnTerminal(t, 200, unchanged, "send", "photo.jpg")
		code := typedCommand.FindStringSubmatch(send.Await(t, 0, reachNearby))[1]
		send.Write(t, "i\n")
		get := bob.OnTerminal(t, 200, unchanged, "get", code)
		get.Await(t, 0, askedInternet)
		last := time.Now()
		get.Write(t, "y\n")
		if exit := get.End(); exit != 0 {
			t.Fatalf("get exits with %d:\n%s\nsend shows:\n%s", exit, get.Shown.String(), send.Shown.String())
		}
		took := time.Since(last)
		lab.CheckSame(t, filepath.Join(ann.Dir, "photo.jpg"), filepath.Join(bob.Dir, "photo.jpg"))
		if exit := send.End(); exit != 0 {
			t.Errorf("send exits with %d:\n%s", exit, send.Shown.String())
		}
		t.Logf("it takes %s", took)
		return took
	})
}

// Ann has a daemon, and Bob has none. They are in two homes, and type only what their screens show. After a restart
// with other addresses, their devices must find each other again.
func TestSyncedFolderGoesFromHomeToHome(t *testing.T) {
	t.Parallel()
	settler := lab.PeersInHomes(t)
	unchanged := func(*exec.Cmd) {}
	ann, bob := settler("ann"), settler("bob")
	hers, his := filepath.Join(ann.Dir, "notes"), filepath.Join(bob.Dir, "notes")
	if err := os.Mkdir(hers, 0o755); err != nil {
		t.Fatal(err)
	}
	lab.WriteRandom(t, filepath.Join(hers, "a.txt"), lab.KiB, "a")
	daemon := ann.Serve(t, "daemon")
	invite := ann.OnTerminal(t, 200, unchanged, "sync", "notes")
	shown := invite.Await(t, 0, regexp.MustCompile(`Type i and Enter for a device elsewhere`))
	invite.Write(t, "i\n")
	invite.Await(t, 0, regexp.MustCompile(`(?s)saves the setting internet = true.*Strangers.* \[y/N\]`))
	invite.Write(t, "\n")
	invite.Await(t, 0, regexp.MustCompile(`the code works only on this network`))
	invite.Write(t, "i\ny\n")
	invite.Await(t, 0, reachMostHomes)
	join := bob.OnTerminal(t, 200, unchanged, "sync", regexp.MustCompile(`join      p2pshare sync (\S+)`).FindStringSubmatch(shown)[1], "notes")
	join.Await(t, 0, regexp.MustCompile(`(?s)Search the internet, now and from now on\?.* \[y/N\] $`))
	join.Write(t, "y\n")
	join.Await(t, 0, regexp.MustCompile(`(?s)joined .*up to date; 1 file.*until Ctrl-C`))
	if exit := invite.End(); exit != 0 || !strings.Contains(invite.Shown.String(), "joined    ") {
		t.Errorf("the invitation exits with %d:\n%s", exit, invite.Shown.String())
	}
	lab.WriteRandom(t, filepath.Join(hers, "b.txt"), lab.KiB, "b")
	join.Await(t, 0, regexp.MustCompile(`up to date; 2 files`))
	join.Write(t, "\x03")
	if exit := join.End(); exit != 0 || strings.Contains(join.Shown.String(), "warning") {
		t.Errorf("after Ctrl-C, sync exits with %d:\n%s", exit, join.Shown.String())
	}

	daemon.End(t, os.Interrupt)
	lab.WriteRandom(t, filepath.Join(his, "c.txt"), lab.KiB, "c")
	otherPort := []string{"--listen", "/ip4/0.0.0.0/tcp/4777", "--listen", "/ip4/0.0.0.0/udp/4777/quic-v1"}
	bob.Serve(t, append(otherPort, "daemon")...)
	ann.OnTerminal(t, 200, unchanged, append(otherPort, "sync", "notes")...).Await(t, 0, regexp.MustCompile(`3 files`))
	lab.CheckSame(t, filepath.Join(his, "c.txt"), filepath.Join(hers, "c.txt"))
}
