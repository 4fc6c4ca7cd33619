package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// jsPeer is a peer in JavaScript, written only from the documentation in cli/manual/protocols*.md.
const jsPeer = "testdata/jspeer"

// nodeJS returns a command that runs jsPeer in a namespace, or in the current one if ns is empty. It skips
// the test if Node.js or the modules are missing.
func nodeJS(t testing.TB, ns string, args ...string) *exec.Cmd {
	t.Helper()
	testset.Long(t, "a peer in JavaScript")
	if _, err := exec.LookPath("node"); err != nil {
		t.Skip("a peer in JavaScript needs node, from nodejs")
	}
	// npm writes this file last.
	if _, err := os.Stat(filepath.Join(jsPeer, "node_modules", ".package-lock.json")); err != nil {
		t.Skipf("a peer in JavaScript needs its modules: run npm ci in cli/tests/e2e/%s", jsPeer)
	}
	for _, pattern := range []string{jsPeer + "/*.js*", "../../manual/vectors/*"} { // makes the test cache depend on these files
		files, err := filepath.Glob(pattern)
		if err != nil || len(files) == 0 {
			t.Fatalf("%s: %v, %v", pattern, files, err)
		}
		for _, file := range files {
			if _, err := os.ReadFile(file); err != nil {
				t.Fatal(err)
			}
		}
	}
	c := lab.CommandIn(t.Context(), ns, slices.Concat([]string{"node"}, args)...)
	c.Dir = jsPeer
	return c
}

func TestVectorsInJavaScript(t *testing.T) {
	t.Parallel()
	out, err := nodeJS(t, "", "vectors.js", "../../../../manual/vectors").CombinedOutput()
	if err != nil || !strings.Contains(string(out), " 0 failed") {
		t.Errorf("%v\n%s", err, out)
	}
}

// TestPeerInJavaScript transfers files between the program and the JavaScript peer in both directions: a file
// with several chunk groups, an empty file and a directory, by name on the local network and in the DHT, by
// link, and by code.
func TestPeerInJavaScript(t *testing.T) {
	t.Parallel()
	nodeJS(t, "") // skips the test if Node.js is missing
	host := lab.NewNetwork(t).Host("h")
	write := func(owner string) (paths, names []string) {
		dir := t.TempDir()
		for _, name := range []string{owner + ".bin", owner + ".empty", owner + ".dir"} {
			paths = append(paths, filepath.Join(dir, name))
			names = append(names, name)
		}
		lab.WriteRandom(t, paths[0], 1000*lab.KiB+1, owner)
		lab.WriteRandom(t, paths[1], 0, "")
		lab.WriteTree(t, paths[2], 10)
		return paths, names
	}

	ours, ourNames := write("go")
	ann := lab.NewLANPeer(t, host)
	daemon := ann.Serve(t, "daemon")
	entry := daemon.Addr(t)
	theirs, theirNames := write("js")
	const theirCode = "4821-guitar-river-lamp"
	js := lab.StartProcess(t, nodeJS(t, host, slices.Concat([]string{"peer.js", "serve", "--entry", entry, "--code", theirCode}, theirs)...))
	js.AwaitReady(t)
	var links []string
	for _, link := range js.Ready["links"].([]any) {
		links = append(links, link.(string))
	}
	// With two peers in the DHT, each stores the other's provider records.
	var ourLinks []string
	for _, e := range ann.Run(t, slices.Concat([]string{"add"}, ours)...).Events {
		if e.Text("event") == "added" {
			ourLinks = append(ourLinks, e.Text("link"))
		}
	}
	if len(ourLinks) != len(ours) || len(links) != len(theirs) {
		t.Fatalf("links %q and %q, want %d each", ourLinks, links, len(ours))
	}

	javaScriptGets := func(how string, args ...string) {
		t.Run("JavaScript gets by "+how, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			out, err := nodeJS(t, host, slices.Concat([]string{"peer.js", "get", "--dir", dir}, args)...).CombinedOutput()
			if err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
			for i, path := range ours {
				lab.CheckSame(t, path, filepath.Join(dir, ourNames[i]))
			}
		})
	}
	javaScriptGets("name and link", ourNames[0], ourLinks[1], ourLinks[2])
	javaScriptGets("address", slices.Concat(ourNames, []string{"--peer", entry})...)
	javaScriptGets("DHT", slices.Concat(ourNames, []string{"--entry", entry})...)

	_, offered := lab.NewLANPeer(t, host).StartSend(t, ours...)
	javaScriptGets("code", offered.Text("code"))

	theProgramGets := func(how string, names []string, flags ...string) {
		t.Run("the program gets by "+how, func(t *testing.T) {
			t.Parallel()
			p := lab.NewLANPeer(t, host, flags...)
			for i, name := range names {
				p.Must(t, "get", name)
				lab.CheckSame(t, theirs[i], filepath.Join(p.Dir, theirNames[i]))
			}
		})
	}
	theProgramGets("name", theirNames)
	theProgramGets("link", links)
	theProgramGets("DHT", theirNames, "--no-lan", "--bootstrap", entry)
	// Not in parallel: the peer in JavaScript has one thread, and on a busy machine it would answer too late.
	t.Run("the program gets by code", func(t *testing.T) {
		p := lab.NewLANPeer(t, host)
		p.Must(t, "get", theirCode)
		for i, path := range theirs {
			lab.CheckSame(t, path, filepath.Join(p.Dir, theirNames[i]))
		}
	})
	daemon.AwaitNeighbor(t, js)
	if seen := listNeighbors(t, ann)[js.ID()]; seen.Number("shares") != int64(len(theirs)) {
		t.Errorf("lan: %v, want %d shares of the peer in JavaScript", seen, len(theirs))
	}
}
