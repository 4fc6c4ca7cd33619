package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/node/testset"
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
		t.Skipf("a peer in JavaScript needs its modules: run npm ci in cli/e2e/%s", jsPeer)
	}
	for _, pattern := range []string{jsPeer + "/*.js*", "../manual/vectors/*"} { // makes the test cache depend on these files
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
	c := commandIn(t.Context(), ns, slices.Concat([]string{"node"}, args)...)
	c.Dir = jsPeer
	return c
}

func TestVectorsInJavaScript(t *testing.T) {
	t.Parallel()
	out, err := nodeJS(t, "", "vectors.js", "../../../manual/vectors").CombinedOutput()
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
	host := newLab(t).host("h")
	write := func(owner string) (paths, names []string) {
		dir := t.TempDir()
		for _, name := range []string{owner + ".bin", owner + ".empty", owner + ".dir"} {
			paths, names = append(paths, filepath.Join(dir, name)), append(names, name)
		}
		writeRandom(t, paths[0], 1000*kib+1, owner)
		writeRandom(t, paths[1], 0, "")
		writeTree(t, paths[2], 10)
		return paths, names
	}

	ours, ourNames := write("go")
	ann := lanPeer(t, host)
	daemon := ann.serve(t, "daemon")
	entry := daemon.addr(t)
	theirs, theirNames := write("js")
	const theirCode = "4821-guitar-river-lamp"
	js := startProcess(t, nodeJS(t, host, slices.Concat([]string{"peer.js", "serve", "--entry", entry, "--code", theirCode}, theirs)...))
	js.awaitReady(t)
	var links []string
	for _, link := range js.ready["links"].([]any) {
		links = append(links, link.(string))
	}
	// With two peers in the DHT, each stores the other's provider records.
	var ourLinks []string
	for _, e := range ann.run(t, slices.Concat([]string{"add"}, ours)...).events {
		if e.text("event") == "added" {
			ourLinks = append(ourLinks, e.text("link"))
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
				same(t, path, filepath.Join(dir, ourNames[i]))
			}
		})
	}
	javaScriptGets("name and link", ourNames[0], ourLinks[1], ourLinks[2])
	javaScriptGets("address", slices.Concat(ourNames, []string{"--peer", entry})...)
	javaScriptGets("DHT", slices.Concat(ourNames, []string{"--entry", entry})...)

	_, offered := lanPeer(t, host).sender(t, ours...)
	javaScriptGets("code", offered.text("code"))

	theProgramGets := func(how string, names []string, flags ...string) {
		t.Run("the program gets by "+how, func(t *testing.T) {
			t.Parallel()
			p := lanPeer(t, host, flags...)
			for i, name := range names {
				p.must(t, "get", name)
				same(t, theirs[i], filepath.Join(p.dir, theirNames[i]))
			}
		})
	}
	theProgramGets("name", theirNames)
	theProgramGets("link", links)
	theProgramGets("DHT", theirNames, "--no-lan", "--bootstrap", entry)
	// Not in parallel: the peer in JavaScript has one thread, and on a busy machine it would answer too late.
	t.Run("the program gets by code", func(t *testing.T) {
		p := lanPeer(t, host)
		p.must(t, "get", theirCode)
		for i, path := range theirs {
			same(t, path, filepath.Join(p.dir, theirNames[i]))
		}
	})
	daemon.awaitNeighbor(t, js)
	if seen := ann.neighbors(t)[js.id()]; seen.number("shares") != int64(len(theirs)) {
		t.Errorf("lan: %v, want %d shares of the peer in JavaScript", seen, len(theirs))
	}
}
