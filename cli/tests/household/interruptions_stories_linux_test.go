package household

import (
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

// A cutStory has Ann as its sender. The numbers of cuts in each set of tests depend on the cost of a telling. The
// quick set skips a story without cuts.
type cutStory struct {
	name                          string
	quickCuts, longCuts, soakCuts int
	tell                          func(*telling)
}

// allCuts is the size of a sample that has every cut.
const allCuts = -1

var cutStories = []cutStory{
	{"get-file", 2, 120, allCuts, func(g *telling) { g.tellGet("album/film.mp4", "film.mp4", hasItPattern) }},
	{"get-folder", 3, 120, allCuts, func(g *telling) { g.tellGet("album", "album", hasItPattern) }},
	{"get-path", 2, 120, allCuts, func(g *telling) { g.tellGet("album", "album/diary.txt", hasSentPattern) }},
	{"send-code", 3, 120, allCuts, (*telling).tellSendByCode},
	{"send-to", 2, 120, allCuts, (*telling).tellSendToDevice},
	{"follow", 2, 100, allCuts, (*telling).tellFollow},
	{"sync", 2, 100, allCuts, (*telling).tellFirstSync},
	{"join", 2, 100, allCuts, (*telling).tellJoin},
	{"pin", 2, 100, allCuts, (*telling).tellPin},
	{"crowd-bob", 1, 20, 1000, func(g *telling) { g.tellCrowd(0) }},
	{"crowd-cat", 0, 20, 1000, func(g *telling) { g.tellCrowd(1) }},
	{"crowd-dan", 0, 20, 1000, func(g *telling) { g.tellCrowd(2) }},
}

// longAgo is the time of Ann's first file. All her files are from that year.
var longAgo = time.Date(2020, 3, 4, 5, 6, 7, 0, time.UTC)

func makeNoise(size int) string {
	data := make([]byte, size)
	rand.NewChaCha8([32]byte{}).Read(data)
	return string(data)
}

// saveOldFile writes a file that is the same in each telling, and returns its absolute path.
func (g *telling) saveOldFile(d *device, name, text string, mode fs.FileMode) string {
	path := g.saveFile(d, name, text)
	modified := longAgo.Add(time.Duration(len(name)) * time.Hour)
	g.must(os.Chmod(path, mode))
	g.must(os.Chtimes(path, modified, modified))
	return path
}

// saveAlbum writes a folder with a private file, a program, a file of two chunk groups and a link. It returns its absolute path.
func (g *telling) saveAlbum(d *device) string {
	g.saveOldFile(d, "album/diary.txt", "dear diary", 0o600)
	g.saveOldFile(d, "album/tools/show.sh", "#!/bin/sh\n", 0o755)
	g.saveOldFile(d, "album/film.mp4", makeNoise(300_000), 0o644)

	album := filepath.Join(d.dir, "album")
	g.must(os.Symlink("diary.txt", filepath.Join(album, "today")))
	for _, dir := range []string{filepath.Join(album, "tools"), album} {
		g.must(os.Chmod(dir, 0o755))
		g.must(os.Chtimes(dir, longAgo, longAgo))
	}
	return album
}

// savePhotos writes three files, and returns their absolute paths as one text.
func (g *telling) savePhotos(d *device) string {
	return strings.Join([]string{
		g.saveOldFile(d, "a.jpg", "the beach", 0o644),
		g.saveOldFile(d, "bb.jpg", makeNoise(300_000), 0o600),
		g.saveOldFile(d, "ccc.sh", "#!/bin/sh\n", 0o755),
	}, " ")
}

var (
	hasSentPattern      = regexp.MustCompile(`(?m)^sent `)
	hasItPattern        = regexp.MustCompile(`1 of 1 has it`)
	hasDeliveredPattern = regexp.MustCompile(`(?m)^delivered to `)
	upToDatePattern     = regexp.MustCompile(`up to date`)
	canDeletePattern    = regexp.MustCompile(`you can delete`)
	// crowdIsSafePattern matches once Ann knows of all three devices, and is not needed any more.
	crowdIsSafePattern = regexp.MustCompile(`"devices":3,(.*"can_leave":true|"have":3)`)
)

func (g *telling) tellGet(shared, wanted string, news *regexp.Regexp) {
	ann, bob := g.addLaptop("ann"), g.addLaptop("bob")
	g.saveAlbum(ann)
	add := g.run(ann, "add %s/%s", ann.dir, shared)
	g.awaitText(add, "^reach ")

	g.countMessages(bob, ann)
	g.recordExit(g.run(bob, "get %s -o %s/", wanted, bob.dir))
	g.recordNews(add, news)

	g.leave(ann)
	g.recordFiles(bob)
}

func (g *telling) tellSendByCode() {
	ann, bob, cat := g.addLaptop("ann"), g.addLaptop("bob"), g.addLaptop("cat")
	send := g.run(ann, "send --no-link %s", g.savePhotos(ann))
	code := g.awaitText(send, `^ +(\d{4}-[a-z-]+)\n`)

	g.countMessages(bob, ann)
	get := g.run(bob, "get %s -o %s/", code, bob.dir)
	g.recordExit(get)
	g.stopCounting()

	tryUsedCode := func() {
		awaitExit(send, time.Second)
		if send.isRunning() && describeExit(get).isExpected {
			awaitExit(g.run(cat, "get %s -o %s/", code, cat.dir), cutPatience)
		}
	}
	tryUsedCode()
	g.recordNews(send, hasDeliveredPattern)
	g.recordSendersExit(send)
	tryUsedCode() // Ann's device no longer keeps Bob's place
	g.recordAnswer("the used code works for cat:", len(cat.readFiles()) > 0, false)

	g.leave(ann)
	g.recordFiles(bob)
}

func (g *telling) tellSendToDevice() {
	ann, bob := g.addLaptop("ann"), g.addLaptop("bob")
	bob.id = g.capture(bob, "id", peerIDPattern.String())
	receive := g.run(bob, "receive --yes -o %s/", bob.dir)
	g.awaitText(receive, "waiting for what is sent")

	g.countMessages(bob, ann)
	send := g.run(ann, "send --to %s %s", bob.id, g.savePhotos(ann))
	g.recordExit(receive)
	g.recordNews(send, hasDeliveredPattern)
	g.recordSendersExit(send)

	g.leave(ann)
	g.recordFiles(bob)
}

func (g *telling) tellFollow() {
	ann, bob := g.addLaptop("ann"), g.addLaptop("bob")
	ann.id = g.capture(ann, "id", peerIDPattern.String())
	g.awaitText(g.run(ann, "add %s", g.saveAlbum(ann)), "^reach ")

	g.countMessages(bob, ann)
	g.leaveWhenUpToDate(ann, g.run(bob, "follow %s/album %s/album", ann.id, bob.dir))
}

func (g *telling) tellFirstSync() {
	ann, bob := g.addLaptop("ann"), g.addLaptop("bob")
	code := g.awaitText(g.run(ann, "sync %s", g.saveAlbum(ann)), `p2pshare sync (\d\S+)\s`)

	g.countMessages(bob, ann)
	g.leaveWhenUpToDate(ann, g.run(bob, "sync %s %s/album", code, bob.dir))
}

// leaveWhenUpToDate lets the sender leave as soon as the receiver's command says that it has everything.
func (g *telling) leaveWhenUpToDate(sender *device, c *command) {
	g.recordAnswer(subjectOf(c)+` says "up to date":`, awaitScreen(c, upToDatePattern, cutPatience), true)
	outageLeft := g.stopCounting()
	g.leave(sender)

	time.Sleep(outageLeft + settleTime)
	state := describeExit(c)
	state.isExpected = c.isRunning()
	g.results.facts[subjectOf(c)] = state
	g.leave(c.device)
	g.recordFiles(c.device)
}

func (g *telling) tellJoin() {
	ann, bob := g.addDaemon("ann"), g.addLaptop("bob")
	bob.id = g.capture(bob, "id", peerIDPattern.String())
	g.createGroup(ann)
	invitation := g.invite(ann, "")

	g.countMessages(bob, ann)
	g.awaitText(g.run(bob, "daemon --json"), `"peer_id"`)
	g.recordExit(g.run(bob, "group join %s", invitation))
	time.Sleep(g.stopCounting() + settleTime)

	g.recordAnswer("ann lists bob:", strings.Contains(g.awaitEnd(g.run(ann, "group members")), bob.id), true)
	g.leave(ann)
	members := g.awaitEnd(g.run(bob, "group members --stale"))
	g.recordAnswer("bob lists both:", strings.Contains(members, ann.id) && strings.Contains(members, bob.id), true)
}

func (g *telling) tellPin() {
	ann, bob := g.addDaemon("ann"), g.addDaemon("bob")
	g.createGroup(ann, bob)
	album := g.saveAlbum(ann)
	time.Sleep(settleTime)

	g.countMessages(bob, ann)
	pin := g.run(ann, "pin --wait %s", album)
	g.recordAnswer(`ann's pin says "you can delete":`, awaitScreen(pin, canDeletePattern, cutPatience), true)
	ann.machine.Unplug() // she shuts her laptop
	g.recordExit(pin)
	g.leave(ann)

	time.Sleep(g.stopCounting() + settleTime)
	g.recordExit(g.run(bob, "get @office/album -o %s/", bob.dir))
	g.recordFiles(bob)
}

// tellCrowd cuts one of three downloaders. Their uplinks are slower than Ann's, so that she can leave before they have finished.
func (g *telling) tellCrowd(cutOne int) {
	ann := g.addLaptop("ann")
	crowd := []*device{g.addLaptop("bob"), g.addLaptop("cat"), g.addLaptop("dan")}
	add := g.run(ann, "add --json --max-up 750KB %s", g.saveOldFile(ann, "talk.mp4", makeNoise(3e6), 0o644))
	g.awaitText(add, `"peer_id"`)

	g.countMessages(crowd[cutOne], ann)
	var gets []*command
	for _, d := range crowd {
		gets = append(gets, g.run(d, "get talk.mp4 --max-up 200KB -o %s/", d.dir))
	}
	g.recordAnswer("ann is told that she is not needed:", awaitScreen(add, crowdIsSafePattern, cutPatience), true)
	g.leave(ann)

	for _, get := range gets {
		g.recordExit(get)
		g.recordFiles(get.device)
	}
}
