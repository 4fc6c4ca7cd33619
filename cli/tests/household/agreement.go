package household

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control"
)

// This file checks that status, doctor and the web interface give the same answer to the question "is all well?".

const (
	screensDisagree FaultKind = "untrue: status, doctor and the web interface disagree"
	damageUnnamed   FaultKind = "untrue: a damaged file is not named"
)

// deleteSharedFile deletes a file of a share, and looks at the result.
func (w *world) deleteSharedFile(d *device) bool {
	var shared []string
	for _, p := range w.check.listShares(d) {
		shared = append(shared, d.readFiles().below(p.path).sortedPaths()...)
	}
	if len(shared) == 0 {
		return false
	}
	name := pick(w, shared)
	w.story.tell("%s deletes %s", d.name, name)
	w.deleteFile(d, name)
	return w.askIfAllIsWell(d)
}

// damageDataFile cuts a file of the data directory short while p2pshare does not run, as a power failure may.
func (w *world) damageDataFile(d *device) bool {
	files, _ := filepath.Glob(filepath.Join(d.getenv("P2PSHARE_HOME"), "*.json")) // the pattern is valid
	hadDaemon := d.hasDaemon()
	if len(files) == 0 || len(d.listRunning()) > 1 {
		return false
	}
	for _, c := range d.listRunning() {
		w.pressCtrlC(c)
	}
	if slices.ContainsFunc(d.commands, (*command).isRunning) {
		return true
	}
	file := pick(w, files)
	if os.Truncate(file, 1) != nil { // the peer has deleted it at its end
		return true
	}
	w.story.tell("%s is damaged in the data directory of %s", filepath.Base(file), d.name)
	if hadDaemon {
		w.typeCommand(d, "daemon")
	}
	w.checkDamageIsNamed(d, filepath.Base(file))
	return w.askIfAllIsWell(d)
}

func (w *world) checkDamageIsNamed(d *device, name string) {
	w.story.Counts["damaged files"]++
	status := w.runUnattended(d, "status")
	if !strings.Contains(status.screen.String(), name) {
		w.story.fail(damageUnnamed, status, "%s does not name %s", status, name)
	}
}

// runUnattended runs a command with pipes, so that it asks nothing, and follows none of its hints.
func (w *world) runUnattended(d *device, args ...string) *command {
	c := w.begin(d, strings.NewReader(""), args...)
	w.await(c)
	return c
}

// askIfAllIsWell compares the screens. It runs status before and after the others, because a share may expire meanwhile.
func (w *world) askIfAllIsWell(d *device) bool {
	before := readStatus(w.runUnattended(d, "status"))
	doctor := readDoctor(w.runUnattended(d, "doctor"))
	web, hasWeb := w.openWebInterface(d)
	status := readStatus(w.runUnattended(d, "status"))
	hasChanged := before.countsProblems != status.countsProblems || !slices.Equal(before.problems, status.problems)
	if hasChanged || doctor.command.exit == exitRefused { // doctor refuses a peer that runs with earlier settings
		return true
	}
	if len(d.listRunning()) == 0 { // without a peer, only doctor starts the groups, and asks their members
		doctor.problems = slices.DeleteFunc(doctor.problems, func(l doctorLine) bool { return l.area == "group" })
	}
	w.story.Counts["comparisons of status and doctor"]++
	if len(doctor.listLocalProblems()) > 0 {
		w.story.Counts["comparisons with a problem"]++
	}
	w.check.compareStatus(status, doctor)
	if hasWeb {
		w.story.Counts["comparisons with the web interface"]++
		w.check.compareWebProblems(web, doctor)
		w.check.compareWebAnswers(web, doctor)
	}
	return true
}

// statusScreen is what status says about problems.
type statusScreen struct {
	command        *command
	problems       []string // whole lines
	countsProblems bool     // in the line about shares
}

var (
	statusProblemPattern = regexp.MustCompile(`(?m)^(problem|waits) .*`)
	problemCountPattern  = regexp.MustCompile(`(?m)^shares .*; \d+ problems?:`)
	doctorProblemPattern = regexp.MustCompile(`(?m)^(warn|fail) +(\w+): .*?: (.*)`)
	sizePattern          = regexp.MustCompile(`[\d.]+ \w*B\b`)
)

// withoutSizes is needed because the free space of the real disk changes between two commands.
func withoutSizes(text string) string { return sizePattern.ReplaceAllString(text, "SIZE") }

func readStatus(c *command) statusScreen {
	screen := withoutSizes(c.screen.String())
	return statusScreen{c, statusProblemPattern.FindAllString(screen, -1), problemCountPattern.MatchString(screen)}
}

// doctorScreen is what doctor says about problems.
type doctorScreen struct {
	command  *command
	problems []doctorLine
}

type doctorLine struct{ state, area, text string }

func readDoctor(c *command) doctorScreen {
	screen := doctorScreen{command: c}
	for _, m := range doctorProblemPattern.FindAllStringSubmatch(withoutSizes(c.screen.String()), -1) {
		screen.problems = append(screen.problems, doctorLine{m[1], m[2], m[3]})
	}
	return screen
}

// listLocalProblems leaves out the tests of the networks, which only doctor runs, as the manual says.
func (s doctorScreen) listLocalProblems() []doctorLine {
	return slices.DeleteFunc(slices.Clone(s.problems), func(l doctorLine) bool {
		return slices.Contains([]string{"lan", "ports", "dht", "nat"}, l.area)
	})
}

func (s doctorScreen) has(match func(doctorLine) bool) bool {
	return slices.ContainsFunc(s.problems, match)
}

// compareLists checks that another screen has each problem of doctor, and no other.
func (k *checker) compareLists(screen string, lines []string, doctor doctorScreen) {
	for _, line := range lines {
		if !doctor.has(func(l doctorLine) bool { return strings.Contains(line, l.text) }) {
			k.story.fail(screensDisagree, doctor.command, "%s says %q, and %s does not", screen, line, doctor.command)
		}
	}
	for _, l := range doctor.listLocalProblems() {
		if !slices.ContainsFunc(lines, func(line string) bool { return strings.Contains(line, l.text) }) {
			k.story.fail(screensDisagree, doctor.command, "%s says %q, and %s does not", doctor.command, l.text, screen)
		}
	}
}

func (k *checker) compareStatus(status statusScreen, doctor doctorScreen) {
	k.compareLists("status", status.problems, doctor)
	namesShare := slices.ContainsFunc(k.promises, func(p *promise) bool {
		return p.holder == status.command.device && doctor.has(func(l doctorLine) bool { return strings.Contains(l.text, p.name) })
	})
	if status.countsProblems && !namesShare {
		k.story.fail(screensDisagree, doctor.command, "status counts a problem of a share, and %s names none", doctor.command)
	}
}

// webScreen has the answers from which the web interface makes its page of settings.
type webScreen struct {
	Findings []struct{ Message string }
	Reach    string

	Nearby, Elsewhere, Disk struct{ State string }
}

// openWebInterface sends the requests of that page. ok is false if no daemon runs.
func (w *world) openWebInterface(d *device) (web webScreen, ok bool) {
	if !d.hasDaemon() || time.Since(d.changed) < settleTime {
		return web, false
	}
	client, err := control.ConnectOn(w.t.Context(), d.machine, d.getenv("P2PSHARE_HOME"), false)
	w.must(err)
	defer client.Close()
	for _, path := range []string{"/api/v1/answers", "/api/v1/status?groups=true"} {
		w.must(client.Fetch(w.t.Context(), path, &web))
	}
	return web, true
}

func (k *checker) compareWebProblems(web webScreen, doctor doctorScreen) {
	var lines []string
	for _, f := range web.Findings {
		lines = append(lines, withoutSizes(f.Message))
	}
	k.compareLists("the web interface", lines, doctor)
}

func (k *checker) compareWebAnswers(web webScreen, doctor doctorScreen) {
	lacksRoom := doctor.has(func(l doctorLine) bool { return l.area == "disk" })
	isCutOff := doctor.has(func(l doctorLine) bool { return l.area == "lan" && l.state == "fail" })
	findsOnlyNearby := doctor.has(func(l doctorLine) bool { return strings.Contains(l.text, "only on the local network") })
	isReachedFromAfar := web.Elsewhere.State == "yes"
	switch {
	case web.Disk.State != "ok" && !lacksRoom:
		k.story.fail(screensDisagree, doctor.command, "the web interface calls the disk %s, and %s does not", web.Disk.State, doctor.command)
	case (web.Nearby.State == "no") != isCutOff:
		k.story.fail(screensDisagree, doctor.command, "the web interface answers %s for people nearby, unlike %s", web.Nearby.State, doctor.command)
	case isReachedFromAfar && findsOnlyNearby:
		k.story.fail(screensDisagree, doctor.command, "the web interface answers yes for people elsewhere, unlike %s", doctor.command)
	case isReachedFromAfar != (web.Reach == "anywhere"):
		k.story.fail(screensDisagree, doctor.command, "the web interface answers %s for people elsewhere, and status says %s", web.Elsewhere.State, web.Reach)
	}
}
