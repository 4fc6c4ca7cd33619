package e2e

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// office is a network of four daemons, in which Ann's device grows. Bob is her contact, and a member of her group.
// Cat is a stranger to her, and Dan only reads the group. Her contact Eve is always off.
type office struct {
	t                  testing.TB
	percent            int // of the ballast's full size; with 0, it has one of each kind
	ann, bob, cat, dan *workplace
	eve                string // peer ID
	firstNightly       string // content ID of the first version of the ballast's pin "nightly"
	logosUsed          int
}

// workplace is a device of an office. Its files are in memory, because thousands of writes would wait for a disk.
type workplace struct {
	*lab.Peer
	name, id string
	daemon   *lab.Process
}

// The restricted shares of the ballast have some logos in common, and its private downloads a stamp. There is a logo for
// each telling, because a device that has a file does not download it.
const (
	logos = 20
	stamp = "the stamp of Bob's firm"
)

func logoText(i int) string { return fmt.Sprint("logo ", i) }

func newOffice(t testing.TB, percent int) *office {
	o := &office{t: t, percent: percent, eve: makeUpPeerID(t)}
	hosts := lab.NewNetwork(t).LAN(4)
	disk := lab.MemoryDisk(t, 8192)
	newWorkplace := func(name, host string) *workplace {
		dir := filepath.Join(disk, name)
		lab.NoError(t, os.Mkdir(dir, 0o755))
		return &workplace{name: name, Peer: &lab.Peer{Home: dir + "-home", Dir: dir, Netns: host, Env: []string{"HOME=" + dir}}}
	}
	o.ann = newWorkplace("ann", hosts[0])
	o.bob = newWorkplace("bob", hosts[1])
	o.cat = newWorkplace("cat", hosts[2])
	o.dan = newWorkplace("dan", hosts[3])
	o.start()

	o.must(o.ann, "trust", o.bob.id, "--as", "bob")
	o.must(o.ann, "trust", o.eve, "--as", "eve")
	o.must(o.bob, "trust", o.ann.id, "--as", "ann")
	o.must(o.cat, "trust", o.ann.id, "--as", "ann")

	o.must(o.ann, "group", "create", "office")
	o.must(o.bob, "group", "join", o.must(o.ann, "group", "invite").field("token"))
	o.must(o.ann, "group", "grant", o.dan.id, "reader")
	o.must(o.dan, "group", "follow", o.must(o.ann, "group", "link").field("link"))
	return o
}

func makeUpPeerID(t testing.TB) string {
	_, key, err := crypto.GenerateEd25519Key(rand.Reader)
	lab.NoError(t, err)
	id, err := peer.IDFromPublicKey(key)
	lab.NoError(t, err)
	return id.String()
}

func (o *office) workplaces() []*workplace { return []*workplace{o.ann, o.bob, o.cat, o.dan} }

// start starts the daemons, and waits until they have found each other.
func (o *office) start() {
	for i, d := range o.workplaces() {
		d.daemon = d.Serve(o.t, "daemon", "-v", "--alias", d.name)
		d.id = d.daemon.ID()
		for _, other := range o.workplaces()[:i] {
			lab.SeeEachOther(o.t, d.daemon, other.daemon)
		}
	}
}

// restart restarts the daemons, and waits until the group works again.
func (o *office) restart() {
	for _, d := range slices.Backward(o.workplaces()) {
		d.daemon.End(o.t, syscall.SIGTERM)
	}
	o.start()

	o.write(o.ann, "restarted.txt", "after the restart")
	if !eventually(o.t, func() bool { return o.run(o.ann, "", "pin", "restarted.txt", "--wait").code == 0 }) {
		o.t.Fatal("the group does not work after a restart")
	}
}

// count returns how many things of a kind the ballast has in this office.
func (o *office) count(full int) int { return max(1, full*o.percent/100) }

// grow adds the ballast: what years of use leave on Ann's device.
func (o *office) grow() {
	var nights sync.WaitGroup
	defer nights.Wait()
	nights.Go(o.addVersions) // mostly waits

	o.addClients()
	o.addShares()
	o.addDownloads()
	o.addOffers()
	o.addPins()
}

// addClients gives Ann contacts who are off. Each gets a folder "invoice" with the logos, and a file "plan.txt".
func (o *office) addClients() {
	for i := range o.count(100) {
		client := fmt.Sprint("client", i)
		for logo := range logos {
			o.write(o.ann, fmt.Sprintf("%s/invoice/%d.png", client, logo), logoText(logo))
		}
		o.write(o.ann, client+"/invoice/sum.txt", "the sum for "+client)
		o.write(o.ann, client+"/plan.txt", "the plan for "+client)
		o.must(o.ann, "trust", makeUpPeerID(o.t), "--as", client)
		o.must(o.ann, "add", "--to", client, client+"/invoice", client+"/plan.txt")
	}
}

// addShares shares single files, small folders, and the large folder "archive".
func (o *office) addShares() {
	paths := o.writeMany(o.ann, "old/annual report %d.txt", o.count(1500))
	for _, file := range o.writeMany(o.ann, "old/trip %d/photo.jpg", o.count(300)) {
		paths = append(paths, filepath.Dir(file))
	}
	o.writeMany(o.ann, "archive/scan %d.jpg", o.count(20_000))
	o.must(o.ann, "add", "archive")
	for some := range slices.Chunk(paths, 600) { // so that each command ends in time on a busy machine
		o.must(o.ann, append([]string{"add"}, some...)...)
	}
}

// addDownloads lets Ann get files of Bob, and private folders with the stamp. She also follows some of his folders.
func (o *office) addDownloads() {
	public := o.writeMany(o.bob, "song %d.mp3", o.count(100))
	o.must(o.bob, append([]string{"add"}, public...)...)

	var private []string
	for _, file := range o.writeMany(o.bob, "order %d/order.txt", o.count(100)) {
		private = append(private, filepath.Dir(file))
		o.write(o.bob, filepath.Dir(file)+"/stamp.png", stamp)
	}
	o.must(o.bob, append([]string{"add", "--to", "ann"}, private...)...)

	get := []string{"get"}
	for _, name := range slices.Concat(public, private) {
		get = append(get, "bob/"+name)
	}
	o.must(o.ann, get...)

	for _, file := range o.writeMany(o.bob, "feed %d/news.txt", o.count(10)) {
		feed := filepath.Dir(file)
		o.must(o.bob, "add", feed)
		o.must(o.ann, "follow", "bob/"+feed, feed)
	}
}

// addOffers lets Ann send files that Bob takes.
func (o *office) addOffers() {
	for _, file := range o.writeMany(o.ann, "sent/letter %d.txt", o.count(40)) {
		o.must(o.bob, "get", o.must(o.ann, "send", file, "--background").field("code"))
	}
}

// addPins fills the group with names.
func (o *office) addPins() {
	files := o.writeMany(o.ann, "pinned/receipt of 2026 number %d.pdf", o.count(1000))
	for some := range slices.Chunk(files, 250) { // so that each command ends in time on a busy machine
		if r := o.run(o.ann, strings.Join(some, "\n"), "pin", "-", "--wait", "--replicas", "1"); r.code != 0 {
			o.t.Fatalf("pin -: exit %d\n%s", r.code, r.stderr)
		}
	}
}

// addVersions gives the name "nightly" a long history.
func (o *office) addVersions() {
	pinNightly := func(text string) answer {
		o.write(o.ann, "nightly", text)
		return o.must(o.ann, "pin", "nightly", "--replace", "--wait")
	}
	o.firstNightly = pinNightly("the first night").field("id")
	for i := range o.count(38) {
		pinNightly(fmt.Sprint("night ", i))
	}
	pinNightly("the last night")
}

// write writes a file, whose path is absolute or in the workplace's working directory.
func (o *office) write(d *workplace, path, text string) {
	if !filepath.IsAbs(path) {
		path = filepath.Join(d.Dir, path)
	}
	lab.NoError(o.t, os.MkdirAll(filepath.Dir(path), 0o755))
	lab.NoError(o.t, os.WriteFile(path, []byte(text), 0o644))
}

// writeMany writes n different files, and returns their paths. format has a verb for the number.
func (o *office) writeMany(d *workplace, format string, n int) (paths []string) {
	for i := range n {
		path := fmt.Sprintf(format, i)
		o.write(d, path, path)
		paths = append(paths, path)
	}
	return paths
}

// answer is the result of a command.
type answer struct {
	code   int // -1: it has not ended in time
	events []lab.Event
	stderr string
}

// field returns the first text that an event has under this key.
func (a answer) field(key string) string {
	for _, e := range a.events {
		if text := e.Text(key); text != "" {
			return text
		}
	}
	return ""
}

// run runs a command with some standard input. Unlike lab.Peer.Run, it fails no test if the command hangs.
func (o *office) run(d *workplace, stdin string, args ...string) answer {
	ctx, cancel := context.WithTimeout(o.t.Context(), lab.CommandMax)
	defer cancel()
	c := d.Command(ctx, args...)
	var stderr strings.Builder
	c.Stdin = strings.NewReader(stdin)
	c.Stderr = &stderr
	out, err := c.Output()
	if c.ProcessState == nil {
		o.t.Fatal(err)
	}

	a := answer{code: c.ProcessState.ExitCode(), stderr: stderr.String()}
	for line := range bytes.Lines(out) {
		var e lab.Event
		if json.Unmarshal(line, &e) == nil {
			a.events = append(a.events, e)
		}
	}
	return a
}

func (o *office) must(d *workplace, args ...string) answer {
	o.t.Helper()
	a := o.run(d, "", args...)
	if a.code != 0 {
		o.t.Fatalf("%s: p2pshare %.200s: exit %d\n%.2000s", d.name, strings.Join(args, " "), a.code, a.stderr)
	}
	return a
}

// eventually reports whether a condition becomes true in time.
func eventually(t testing.TB, holds func() bool) bool {
	for deadline := time.Now().Add(lab.CommandMax); !holds(); lab.Pause(t.Context(), lab.LookEvery) {
		if time.Now().After(deadline) {
			return false
		}
	}
	return true
}
