package household

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

var (
	invitationPattern = regexp.MustCompile(`p2pshare-invite-\S+`)
	grantPattern      = regexp.MustCompile(`an admin of the group has to run p2pshare (group grant \w+ reader)`)
	// copiesPattern matches the number of verified copies in the last line of pin, and in a state of pins.
	copiesPattern = regexp.MustCompile(`(\d)(?: of \d are verified|/\d)`)
	// copylessPattern matches the states in pins of a pin that still needs its device.
	copylessPattern = regexp.MustCompile(`^(copying|lost|unknown|degraded 0/|$)`)
)

// A job is one run of pin by a script.
type job struct {
	owner   *owner
	command *command
	// states has what the folder contained during the job, oldest first. A version of the job must be one of them.
	states     []snapshot
	copies     int  // verified ones, according to a screen
	isAccident bool // the folder's disk was not mounted
	isSafe     bool // a screen has said that the group has one of the states
	isUnpinned bool

	hasLostName bool // its name was unpinned, so at most a second name has it
}

// beginJob starts an owner's nightly job. It waits for all copies only if no member sleeps.
func (f *family) beginJob(o *owner) *job {
	waits := [][]string{{"--wait", "--copies", "1"}}
	if !slices.ContainsFunc(f.owners, func(o *owner) bool { return !o.laptop.hasDaemon() }) {
		waits = append(waits, []string{"--wait"})
	}
	args := []string{"pin", o.folder, "--replace"}
	if o.isSealing() {
		args = append(args, "--sealed", "--recovery-file", o.paper, "--reader", "none")
	} else {
		waits = append(waits, nil)
	}
	j := &job{owner: o, states: []snapshot{takeSnapshot(o.folderPath())}}
	j.command = f.begin(o.laptop, strings.NewReader(""), append(args, pick(f.world, waits)...)...)
	f.backups.jobs = append(f.backups.jobs, j)
	return j
}

// leavesCopying reports whether the command has ended well without waiting for copies.
func (j *job) leavesCopying() bool {
	return !j.command.isRunning() && j.command.exit == exitDone && !slices.Contains(j.command.args, "--wait")
}

// hasEnded reports whether the screens say that a job no longer needs the folder.
func (f *family) hasEnded(j *job) bool {
	if j.leavesCopying() {
		return !copylessPattern.MatchString(f.readPinState(j.owner))
	}
	return !j.command.isRunning()
}

// finishJob waits for the end of a job, and reads its screen. The admin grants what the screen asks for.
func (f *family) finishJob(j *job) {
	c := j.command
	f.await(c)
	for !c.isInterrupted && !f.hasEnded(j) {
		if time.Since(c.typedAt) > patience {
			f.story.fail(hangs, c, "%s has no copy after %s; pins says %q", c, patience, f.readPinState(j.owner))
			return
		}
		time.Sleep(settleTime)
	}
	f.readVerdict(j)
	for _, line := range findAll(grantPattern, c.screen.String()) {
		f.arrange(f.nas, strings.Fields(line)...)
	}
}

// readVerdict takes a version for safe if a screen says that the copies match the folder, or counts a copy on another device.
func (f *family) readVerdict(j *job) {
	screen := j.command.screen.String()
	verdict := findLabeled(screen, "copies")
	if j.leavesCopying() {
		verdict = f.readPinState(j.owner)
	}
	if count := copiesPattern.FindStringSubmatch(verdict); count != nil {
		j.copies, _ = strconv.Atoi(count[1]) // it consists of digits
	}
	hasCopyElsewhere := j.copies > 1 || (j.copies == 1 && !j.owner.storesCopies)
	j.isSafe = hasCopyElsewhere && j.command.exit == exitDone
	if strings.Contains(verdict, "they match") {
		j.states = j.states[len(j.states)-1:]
		j.isSafe = true
	}
	f.story.tell("    copies: %s", strings.ReplaceAll(verdict, f.dir+"/", ""))
}

// readPinState returns the state that pins shows for the name of an owner's folder, such as "ok 3/3", or "".
func (w *world) readPinState(o *owner) string {
	for _, pin := range pinPattern.FindAllStringSubmatch(w.arrange(o.laptop, "pins"), -1) {
		if state, name := pin[1], pin[2]; name == o.folder {
			return state
		}
	}
	return ""
}
