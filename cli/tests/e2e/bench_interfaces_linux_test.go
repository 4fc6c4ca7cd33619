package e2e

import (
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

var onlyInterfaces = flag.String("interfaces", "", "of the rows interfaces-…: measure only get and those that this expression matches")

// interfaces lists the ways by which a folder gets from Ann to Bob. Each calls interfaceCell.measure once. The first is the measure
// of the others.
var interfaces = []struct {
	name    string
	run     func(*interfaceCell)
	hasGoal bool
}{
	{"get", (*interfaceCell).runGet, false},
	{"get, with a daemon", (*interfaceCell).runDaemon, true},
	{"the API", (*interfaceCell).runAPI, true},
	{"the web interface", (*interfaceCell).runWeb, true},
	{"the library's Download", func(c *interfaceCell) { c.runRole("library-download") }, true},
	{"the library's FS", func(c *interfaceCell) { c.runRole("library-fs") }, true},
	{"a ZIP archive", (*interfaceCell).runArchive, true},
	{"the drive", (*interfaceCell).runDrive, true},
	{"a guest's link", (*interfaceCell).runLink, true},
	{"a guest's encrypted download", (*interfaceCell).runEncryptedLink, false},
	{"send", (*interfaceCell).runSend, true},
	{"follow", (*interfaceCell).runFollow, true},
	{"sync", (*interfaceCell).runSync, true},
	{"pin", func(c *interfaceCell) { c.runPin() }, true},
	{"pin --sealed", func(c *interfaceCell) { c.runPin(sealFlags...) }, true},
	{"a restore", func(c *interfaceCell) { c.runRestore() }, true},
	{"an encrypted restore", func(c *interfaceCell) { c.runRestore(sealFlags...) }, true},
}

var sealFlags = []string{"--sealed", "--recovery-file", "recovery.txt"}

// interfaceResult is what one interface has taken.
type interfaceResult struct{ seconds, bytes float64 }

// rowInterfaces moves folders through each interface, with a round trip or on a cable. A second set has ten times the files of the first.
func rowInterfaces(roundTrip time.Duration, sets ...dataSet) func(*trial) {
	return func(x *trial) {
		x.needs("curl", "unzip", "chromium")
		wanted := regexp.MustCompile(*onlyInterfaces)
		line := newInterfaceLine(x, roundTrip)
		earlier := map[string]interfaceResult{}

		for _, set := range sets {
			dir := filepath.Join(x.TempDir(), "set")
			set.write(x, dir)

			var get interfaceResult
			for i, way := range interfaces {
				if i > 0 && !wanted.MatchString(way.name) {
					continue
				}
				r := line.runCell(dir, way.run)
				if i == 0 {
					get = r
				}

				what := set.name + ": " + way.name
				x.note(what, "%.2f s, %.3g MB", r.seconds, r.bytes/1e6)
				if way.hasGoal {
					x.atMost(what+", by get's time", r.seconds/get.seconds, 2, "×")
				}
				if tenth, hasTenth := earlier[way.name]; hasTenth && tenth.seconds > 0 {
					x.atMost(what+", growth of time or bytes", max(r.seconds/tenth.seconds, r.bytes/tenth.bytes), 12, "×")
				}
				earlier[way.name] = r
			}
		}
		x.endOnlyRound()
	}
}

// interfaceLine is the machines of Ann and Bob.
type interfaceLine struct {
	*trial
	network          *lab.Network
	annHost, bobHost string
	device           string // of Bob's machine
	annAddress       string
	flags            []string
}

func newInterfaceLine(x *trial, roundTrip time.Duration) *interfaceLine {
	l := &interfaceLine{trial: x, network: lab.NewNetwork(x)}
	if roundTrip > 0 {
		l.bobHost, l.annHost = l.network.Far(roundTrip)
		l.device = "tun0"
		l.annAddress = lab.FarAddress
		l.flags = farFlags
		return l
	}

	hosts := l.network.LAN(2)
	l.annHost, l.bobHost = hosts[0], hosts[1]
	l.device = "eth0"
	l.annAddress = syncAddresses[0]
	return l
}

// interfaceCell has new devices for one interface and one folder. Ann's daemon runs.
type interfaceCell struct {
	*interfaceLine
	set       string
	ann, bob  *lab.Peer
	annID     string
	processes []*lab.Process
	result    interfaceResult
	saved     string // the copy to compare with set; empty: the interface leaves none
}

const interfaceAPI = "127.0.0.1:4711"

func (l *interfaceLine) runCell(set string, run func(*interfaceCell)) interfaceResult {
	c := &interfaceCell{interfaceLine: l, set: set}
	c.ann = lab.NewPeer(l, append([]string{"--listen", "4001"}, l.flags...)...)
	c.ann.Netns = l.annHost
	c.annID = c.keep(c.ann.Serve(l, "daemon")).ID()
	c.ann.Flags = nil

	c.bob = lab.NewPeer(l, append([]string{"--peer", "/ip4/" + l.annAddress + "/tcp/4001/p2p/" + c.annID}, l.flags...)...)
	c.bob.Netns = l.bobHost
	c.saved = filepath.Join(c.bob.Dir, "set")

	run(c)
	lab.EndAll(l, syscall.SIGKILL, c.processes...)
	if c.saved != "" {
		lab.NoError(l, os.RemoveAll(filepath.Join(c.saved, ".p2pshare-old")))
		lab.CheckSameTree(l, set, c.saved)
	}

	if c.result.bytes > 512*lab.MiB { // small files are deleted only at the end: see BenchmarkTransfer
		for _, dir := range []string{c.ann.Home, c.bob.Home, c.bob.Dir} {
			lab.NoError(l, os.RemoveAll(dir))
		}
	}
	return c.result
}

// keep ends a process with the cell.
func (c *interfaceCell) keep(p *lab.Process) *lab.Process {
	c.processes = append(c.processes, p)
	return p
}

func (c *interfaceCell) measure(move func()) {
	room := int64(128 * lab.MiB)
	if film, err := os.Stat(filepath.Join(c.set, "film")); err == nil {
		room = film.Size()
	}
	c.prepareCopy(c.set, room)

	before := countDeviceBytes(c, c.network, c.bobHost, c.device)
	began := time.Now()
	move()
	c.result.seconds = time.Since(began).Seconds()
	c.result.bytes = float64(countDeviceBytes(c, c.network, c.bobHost, c.device) - before)
}

func (c *interfaceCell) add() lab.Event { return c.run(c.ann, "add", c.set).last }

func (c *interfaceCell) startBob() {
	c.keep(c.bob.Serve(c, "daemon", "--api", interfaceAPI, "--folder", c.bob.Dir))
	c.bob.Flags = nil
}

func (c *interfaceCell) runOnBob(command *exec.Cmd) {
	command.Dir = c.bob.Dir
	if out, err := command.CombinedOutput(); err != nil {
		c.Fatalf("%s: %v\n%.2000s", command, err, out)
	}
}

func (c *interfaceCell) runCurl(args ...string) {
	c.runOnBob(lab.CommandIn(c.Context(), c.bobHost, append([]string{"curl", "-sSf", "--no-progress-meter"}, args...)...))
}

func (c *interfaceCell) readToken() string {
	token, err := os.ReadFile(filepath.Join(c.bob.Home, "api.token"))
	lab.NoError(c, err)
	return strings.TrimSpace(string(token))
}

func (c *interfaceCell) runGet() {
	c.add()
	c.measure(func() { c.run(c.bob, "get", "set") })
}

func (c *interfaceCell) runDaemon() {
	c.startBob()
	c.runGet()
}

func (c *interfaceCell) runAPI() {
	c.add()
	c.startBob()
	request := fmt.Sprintf(`{"what":"set","dir":%q}`, c.bob.Dir)
	c.measure(func() {
		c.runCurl("-H", "Authorization: Bearer "+c.readToken(), "--json", request, "http://"+interfaceAPI+"/json/api/v1/transfers")
	})
}

func (c *interfaceCell) runWeb() {
	c.add()
	c.startBob()
	b := lab.StartChromiumIn(c, c.bobHost)
	openWeb(c, b, c.bob)
	c.measure(func() {
		receiveOnWeb(b, "set")
		b.Run(`new Promise(done => new MutationObserver(() => /saved/.test(document.querySelector('.past .body')?.textContent) && done())
			.observe(document, { subtree: true, childList: true, characterData: true }))`)
	})
	b.Open("about:blank")
}

func (c *interfaceCell) runRole(role string) {
	command := lab.RoleCommand(c, c.bobHost, role)
	command.Env = append(command.Env, interfaceTaskVariable+"="+c.add().Text("link"))
	c.measure(func() { c.runOnBob(command) })
}

func (c *interfaceCell) runArchive() {
	id := strings.TrimPrefix(c.add().Text("id"), "b3:")
	c.startBob()
	c.saveArchive("-u", "x:"+c.readToken(), "http://"+interfaceAPI+"/b3/"+id+"?format=zip")
}

func (c *interfaceCell) runLink() {
	serving := c.keep(c.ann.Start(c, "serve-link", c.set, "--address", c.annAddress))
	address, code, _ := strings.Cut(serving.Await(c, "the link", lab.OfKind("serving")).Text("url"), "#")
	c.saveArchive("-u", "x:"+code, address)
}

// runEncryptedLink begins when the page shows its button.
func (c *interfaceCell) runEncryptedLink() {
	const button = `[...document.querySelectorAll('main button')].find(b => b.textContent === 'Download')`
	sending := c.keep(c.ann.Start(c, "send", c.set, "--link"))

	b := lab.StartChromiumIn(c, c.bobHost)
	b.SaveTo(c.bob.Dir)
	b.Open(sending.Await(c, "the link", func(e lab.Event) bool { return e.Text("link") != "" }).Text("link"))
	b.Await("the encrypted download", button)

	c.measure(func() {
		b.Run(button + `.click()`)
		select {
		case <-b.Saves():
		case <-time.After(10 * time.Minute):
			c.Fatal("the browser saves nothing")
		}
	})
	b.Open("about:blank")
	c.unpackArchive()
}

func (c *interfaceCell) saveArchive(request ...string) {
	c.measure(func() { c.runCurl(append(request, "-o", "set.zip")...) })
	c.unpackArchive()
}

func (c *interfaceCell) unpackArchive() {
	c.runOnBob(exec.Command("unzip", "-q", "set.zip", "-d", "set"))
	if inner := filepath.Join(c.saved, "set"); lab.Exists(inner) {
		c.saved = inner
	}
}

// runDrive reads four files at a time, and subtracts the time of the same requests to a plain local server.
func (c *interfaceCell) runDrive() {
	plain := lab.RoleCommand(c, c.bobHost, "plain-dav")
	plain.Env = append(plain.Env, interfaceTaskVariable+"="+c.set)
	c.keep(lab.StartProcess(c, plain)).Await(c, "the server", lab.OfKind("ready"))
	c.measure(c.prepareRequests("http://"+plainDAVAddress, "plain"))
	ofClient := c.result.seconds

	c.add()
	c.startBob()
	c.run(c.bob, "trust", c.annID, "--as", "ann")
	c.measure(c.prepareRequests("http://x:"+c.readToken()+"@"+interfaceAPI+"/dav/publishers/ann/set", "set"))
	c.result.seconds = max(0, c.result.seconds-ofClient)
}

// prepareRequests returns a function that downloads each file of the set into a folder of Bob.
func (c *interfaceCell) prepareRequests(base, into string) func() {
	var requests []byte
	lab.NoError(c, fs.WalkDir(os.DirFS(c.set), ".", func(at string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			requests = fmt.Appendf(requests, "url=%s/%s\noutput=%s/%[2]s\n", base, at, into)
		}
		return err
	}))

	list := filepath.Join(c.TempDir(), "requests")
	lab.NoError(c, os.WriteFile(list, requests, 0o600))
	return func() { c.runCurl("-Z", "--parallel-max", "4", "--parallel-immediate", "--create-dirs", "-K", list) }
}

func (c *interfaceCell) runSend() {
	code := c.run(c.ann, "send", c.set, "--background").last.Text("code")
	c.measure(func() { c.run(c.bob, "get", code) })
}

func (c *interfaceCell) runFollow() {
	c.add()
	c.startBob()
	c.measure(func() { c.run(c.bob, "follow", c.annID+"/set", c.saved) })
}

func (c *interfaceCell) runSync() {
	synced := filepath.Join(c.ann.Home, "..", "synced")
	c.tool("cp", "-a", c.set, synced)
	code := c.run(c.ann, "sync", synced).last.Text("code")
	c.startBob()
	c.measure(func() { c.run(c.bob, "sync", code, c.saved) })
}

// formGroup makes a group in which only Ann stores copies.
func (c *interfaceCell) formGroup() {
	c.startBob()
	c.run(c.ann, "group", "create", "team")
	c.run(c.bob, "group", "join", c.run(c.ann, "group", "invite").last.Text("token"), "--no-store")
}

// runPin includes the hashing, unlike the other interfaces.
func (c *interfaceCell) runPin(flags ...string) {
	c.formGroup()
	c.measure(func() { c.pin(c.set, flags) })
	c.saved = ""
}

func (c *interfaceCell) pin(dir string, flags []string) {
	c.run(c.bob, append([]string{"pin", dir, "--replicas", "1", "--wait"}, flags...)...)
}

func (c *interfaceCell) runRestore(flags ...string) {
	lost := filepath.Join(c.bob.Dir, "lost", "set")
	lab.NoError(c, os.Mkdir(filepath.Dir(lost), 0o755))
	c.tool("cp", "-a", c.set, lost)
	c.formGroup()
	c.pin(lost, flags)

	lab.NoError(c, os.Rename(filepath.Dir(lost), filepath.Join(c.bob.Dir, "elsewhere")))
	c.measure(func() { c.run(c.bob, "get", "@team/set") })
}
