package household

import (
	"cmp"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"time"
)

// commandsOnOnePath makes such a history cost about as much as one of the whole household.
const commandsOnOnePath = 10

// These are the paths of a scene.
const (
	sceneFolder  = "Trip"
	sceneFile    = "Trip/plan.txt" // it is never deleted or left out, so the folder is never empty
	sceneHidden  = "Trip/.env"
	scenePrivate = "Trip/pay.txt" // Ann may restrict it
)

// excludable has what Ann types after --exclude.
var excludable = []string{"Trip/Drafts", "Trip/notes.txt"}

// A scene is a history in which Ann types all her commands for one path. All devices are at home, and run daemons.
type scene struct {
	*world
	root          string
	ann, bob, cat *device
	eve           *device // a stranger
	nas           *device // nil until the first pin; it runs only while it copies one

	written  map[content]string // the path of each version that Ann has saved
	handouts []*handout

	// These fields have what Ann has stated with add.
	excluded     []string
	onceExcluded []string // before an rm
	isForBob     bool
	hasPrivate   bool
	hasHidden    bool

	wasAdded          bool
	wasPinnedUnshared bool // later versions inherit its hidden files
}

// RunOnePath is like Run, for a history of several commands on one path.
func RunOnePath(t *testing.T, seed uint64) *Story {
	w := newWorld(t, seed)
	defer w.switchOffAll()
	w.tellOnePath()
	return w.story
}

func (w *world) tellOnePath() {
	root := sceneFolder
	if w.happens(0.15) {
		root = sceneFile
	}
	s := w.beginScene(root)
	commands := []func(){s.addAnyhow, s.addAnyhow, s.makeLink, s.makeLink, s.sendAnyhow, s.sendAnyhow}
	if w.happens(0.5) {
		commands = append(commands, s.pin, s.pin)
	}
	events := []func(){s.collectAny, s.collectAny, s.collectAny, s.endAny, s.removePath, s.restart}
	if root == sceneFolder && w.happens(0.3) {
		events = append(events, s.restrictFile)
	}
	for range commandsOnOnePath {
		pick(w, commands)()
		w.noteShares(s.ann)
		if w.happens(0.6) {
			s.glance()
		}
		if w.happens(0.55) {
			s.changeAnyFile()
		}
		if w.happens(0.6) {
			pick(w, events)()
		}
	}
	s.collectAll()
}

func (w *world) beginScene(root string) *scene {
	s := &scene{world: w, root: root, written: map[content]string{}}
	s.ann = s.addNeighbor("ann")
	s.bob = s.addNeighbor("bob")
	s.cat = s.addNeighbor("cat")
	s.eve = s.addNeighbor("eve")
	for _, name := range []string{sceneFile, sceneHidden, scenePrivate, "Trip/notes.txt", "Trip/Drafts/letter.txt"} {
		s.save(name)
	}
	return s
}

func (s *scene) addNeighbor(name string) *device {
	d := s.addDevice(name, s.home)
	s.wake(d)
	s.readID(d)
	return d
}

// readPath returns the files at the scene's path, including hidden ones.
func (s *scene) readPath() files {
	present := s.ann.readFiles()
	maps.DeleteFunc(present, func(name string, _ content) bool { return !isWithin(name, s.root) })
	return present
}

// listOpen returns the handouts of some commands that have not ended, oldest first.
func (s *scene) listOpen(verbs ...string) []*handout {
	return slices.DeleteFunc(slices.Clone(s.handouts), func(h *handout) bool { return h.hasEnded || !slices.Contains(verbs, h.command.verb()) })
}

// handOut types a command for the path, which must succeed. A new add or pin replaces the one before.
func (s *scene) handOut(verb string, flags ...string) {
	c := s.runUnattended(s.ann, append([]string{verb, "./" + s.root}, flags...)...)
	time.Sleep(time.Second)
	s.story.Counts["commands on one path: "+verb]++
	switch {
	case c.isRunning() || c.exit == exitDone:
	case c.exit == exitPartial && s.hasPrivate:
	case c.exit == exitRefused && verb == "pin" && s.isForBob: // every member could read it
		return
	default:
		s.story.fail(besideRefused, c, "%s exits with %d", c, c.exit)
		return
	}
	h := newHandout(c, s.readPath())
	h.word = cmp.Or(codePattern.FindString(c.screen.String()), linkPattern.FindString(c.screen.String()))
	h.number = len(s.handouts) + 1
	if verb == "send" && c.flagValue("--to") != "" {
		h.word = s.findNewOffer()
	}
	s.story.tell("    that is handout %d: %s", h.number, h.word)
	s.applyStated(h)
	if verb == "add" || verb == "pin" {
		s.endAll(verb)
	}
	if verb == "add" {
		s.noteStated(c)
	}
	s.handouts = append(s.handouts, h)
}

// applyStated applies the flags of earlier adds to a new handout.
func (s *scene) applyStated(h *handout) {
	for _, root := range s.excluded {
		h.exclude(root)
	}
	for _, root := range s.onceExcluded {
		h.waive(root)
	}
	if s.hasPrivate {
		h.exclude(scenePrivate)
	}
	if h.command.verb() == "pin" {
		s.applyShareToPin(h)
	}
	hidden := s.readPath()[sceneHidden]
	if s.hasHidden && hidden != "" && h.command.verb() != "add" {
		h.tolerated[hidden] = true
	}
}

// applyShareToPin keeps the hidden file out of the pin of a shared folder, unless an earlier version may have it.
func (s *scene) applyShareToPin(h *handout) {
	isShared := slices.ContainsFunc(s.listOpen("add"), func(add *handout) bool { return !add.mayHaveEnded })
	s.wasPinnedUnshared = s.wasPinnedUnshared || !isShared

	switch {
	case !s.wasAdded:
	case s.wasPinnedUnshared:
		h.waive(sceneHidden)
	default:
		delete(h.due, sceneHidden)
	}
}

// noteStated records the flags of an add. An exclusion may or may not reach what was handed out before it.
func (s *scene) noteStated(add *command) {
	s.wasAdded = true
	s.isForBob = s.isForBob || add.flagValue("--to") != ""
	s.hasHidden = s.hasHidden || slices.Contains(add.args, "--hidden")
	if root := add.flagValue("--exclude"); root != "" {
		s.excluded = append(s.excluded, root)
		for _, h := range s.handouts {
			h.waive(root)
		}
	}
}

func (s *scene) endAll(verbs ...string) {
	for _, h := range s.listOpen(verbs...) {
		h.hasEnded = true
	}
}

func (s *scene) addAnyhow() {
	flags := s.chooseExclusion(0.2)
	if s.root == sceneFolder && s.happens(0.1) {
		flags = append(flags, "--hidden")
	}
	if s.happens(0.1) {
		flags = append(flags, "--to", s.bob.id)
	}
	s.handOut("add", flags...)
}

func (s *scene) sendAnyhow() {
	flags := pick(s.world, [][]string{nil, nil, {"--link"}, {"--to", s.bob.id}})
	if s.happens(0.5) {
		flags = append(flags, "--background")
	}
	s.handOut("send", append(flags, s.chooseExclusion(0.35)...)...)
}

func (s *scene) chooseExclusion(chance float64) (flags []string) {
	root := pick(s.world, excludable)
	if len(s.readPath().below(root)) == 0 || !s.happens(chance) {
		return nil
	}
	return []string{"--exclude", root}
}

func (s *scene) makeLink() { s.handOut("serve-link") }

// pin leaves a pin unfinished, because Ann stores no copies, and the NAS is off.
func (s *scene) pin() {
	if s.nas == nil {
		s.nas = s.addNeighbor("nas")
		s.arrange(s.ann, "group", "create", groupName, "--no-store")
		invitation := invitationPattern.FindString(s.arrange(s.ann, "group", "invite", "--role", "storage"))
		s.arrange(s.nas, "group", "join", invitation)
		time.Sleep(time.Second)
		s.nas.switchOff()
	}
	s.handOut("pin", "--replace")
}

// restrictFile adds a file of the folder for a device that no other command names. Only a group keeps it.
func (s *scene) restrictFile() {
	if s.hasPrivate || s.readPath()[scenePrivate] == "" {
		return
	}
	dan := s.addNeighbor("dan")
	dan.switchOff()
	s.story.tell("ann adds %s for dan only", scenePrivate)
	s.must(os.Chdir(s.ann.dir))
	s.arrange(s.ann, "add", scenePrivate, "--to", dan.id)
	s.hasPrivate = true
	for _, h := range s.listOpen("add", "send", "serve-link") {
		h.exclude(scenePrivate)
	}
	for _, h := range s.listOpen("pin") {
		h.waive(scenePrivate)
	}
	time.Sleep(time.Second)
}

func (s *scene) changeAnyFile() {
	name := pick(s.world, s.readPath().sortedPaths())
	switch {
	case s.root == sceneFolder && s.happens(0.55):
		s.save(path.Join(path.Dir(name), s.chooseNewName("passport")+".pdf"))
	case name != sceneFile && s.happens(0.25):
		s.story.tell("ann deletes %s", name)
		s.changeWith(s.deleteFile, name)
	default:
		s.save(name)
	}
}

func (s *scene) save(name string) {
	s.story.tell("ann saves %s, #%d", name, s.versions+1)
	s.changeWith(s.writeFile, name)
}

func (s *scene) changeWith(change func(*device, string), name string) {
	before := s.ann.readFiles()[name]
	change(s.ann, name)
	now := s.ann.readFiles()[name]
	if now != "" {
		s.written[now] = name
	}
	for _, h := range s.handouts {
		h.noteChange(name, before, now)
	}
	time.Sleep(time.Second)
}

// endAny presses Ctrl-C in a send or a serve-link.
func (s *scene) endAny() {
	if open := s.listOpen("send", "serve-link"); len(open) > 0 {
		s.interrupt(pick(s.world, open))
	}
}

func (s *scene) interrupt(h *handout) {
	if !h.command.isRunning() {
		return
	}
	s.story.tell("Ctrl-C in %s", h)
	h.command.pressCtrlC()
	h.hasEnded = true
	time.Sleep(time.Second)
}

// removePath types rm. That ends the share and the links. It ends the offers if only their receivers could get the path.
func (s *scene) removePath() {
	isAdded := len(s.listOpen("add")) > 0
	isSure := slices.ContainsFunc(s.listOpen("add", "send", "serve-link"), func(h *handout) bool { return !h.mayHaveEnded })
	if !isSure {
		return
	}
	c := s.runUnattended(s.ann, "rm", "./"+s.root)
	if c.exit != exitDone {
		s.story.fail(besideRefused, c, "%s exits with %d", c, c.exit)
	}
	s.endAll("add", "serve-link")
	staysForPin := s.nas != nil && strings.Contains(c.screen.String(), "can still get it")
	if !isAdded && !staysForPin {
		s.endAll("send")
	}
	for _, h := range s.listOpen("pin") {
		h.mayHaveEnded = h.followsEdits // it has no copy yet
	}
	s.onceExcluded = append(s.onceExcluded, s.excluded...)
	s.excluded = nil
	time.Sleep(2 * time.Second)
}

// restart ends Ann's commands and her daemon. Her share, her pin and the offers with --background must survive that.
func (s *scene) restart() {
	for _, h := range s.listOpen("send", "serve-link") {
		s.interrupt(h)
	}
	s.story.tell("ann restarts her device")
	s.ann.switchOff()
	s.wake(s.ann)
	time.Sleep(settleTime)
}
