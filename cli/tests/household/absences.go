package household

import (
	"regexp"
	"slices"
	"strings"
	"time"
)

// Contacts and the owners of groups are laptops that are off half of the time. A person at a terminal still gets everybody
// else's shares. A script may stop, but then it prints a command that works.

const (
	blockedByAbsent FaultKind = "blocked: a device that is off stops a download from another one"
	askedAfterLook  FaultKind = "refused: a question about a share that was just listed"
)

// These exit codes say that a group or a contact can't be asked.
const (
	exitNoQuorum    = 5
	exitUnreachable = 7
)

var (
	// offerQuestionPattern matches the question whether to take a name from a device, while a trusted one is off.
	offerQuestionPattern = regexp.MustCompile(`(?m)^(Download|List) it from `)
	// detourPattern matches the command that a script prints in place of that question.
	detourPattern = regexp.MustCompile(`(?m)^hint: to take it from .*?: p2pshare (.*)$`)
)

// makeAcquaintances lets some people save a contact. Sometimes two of them also have a group, in which only its owner votes.
func (w *world) makeAcquaintances() {
	for _, d := range w.people {
		if w.happens(0.4) {
			d.contact = w.pickOther(d)
			w.story.tell("%s saves %s as a contact", d.name, d.contact.name)
			w.arrange(d, "trust", w.readID(d.contact), "--as", d.contact.name)
		}
	}

	online := slices.DeleteFunc(slices.Clone(w.people), func(d *device) bool { return !d.hasDaemon() })
	if len(online) < 2 || !w.happens(0.3) {
		return
	}

	owner, member := online[0], online[1]
	w.story.tell("%s joins the group of %s", member.name, owner.name)
	w.arrange(owner, "group", "create", groupName)
	w.arrange(member, "group", "join", invitationPattern.FindString(w.arrange(owner, "group", "invite")))
	owner.groupOwner = owner
	member.groupOwner = owner
}

// listTrusted returns the other devices that are asked first for a name.
func (d *device) listTrusted() []*device {
	return slices.DeleteFunc([]*device{d.contact, d.groupOwner}, func(other *device) bool { return other == nil || other == d })
}

// mayMissTrusted reports whether a device may be unable to ask its contact or its group. A group is also silent while it
// elects its leader, and people don't see when that is.
func (d *device) mayMissTrusted(at time.Time) bool {
	if d.groupOwner != nil {
		return true
	}
	if d.contact == nil {
		return false
	}

	isBeside := d.contact.hasDaemon() && d.contact.place == d.place && d.contact.network == d.network
	isSettled := at.Sub(d.contact.changed) > settleTime && !d.contact.hasOldSettings && !d.hasOldSettings
	return !isBeside || !isSettled
}

// getWhileTrustedSleeps downloads a neighbor's new share. Half of the time, a laptop that the person trusts is off.
func (w *world) getWhileTrustedSleeps(d *device) bool {
	trusted := d.listTrusted()
	if len(trusted) == 0 {
		return false
	}
	laptop := pick(w, trusted)
	neighbor := w.pickOther(d)
	if neighbor == laptop || neighbor.place != d.place {
		return false
	}

	if w.happens(0.5) {
		w.closeLaptop(laptop)
	} else {
		w.startDaemon(laptop)
	}

	name := w.chooseNewName("talk") + ".mp4"
	w.writeFile(neighbor, name)
	w.typeCommand(neighbor, "add", name)
	p := w.pickNeighborsShare(d, func(p *promise) bool { return p.name == name })
	switch {
	case p == nil:
	case w.happens(0.25):
		w.runHarmless(blockedByAbsent, d, "get", name)
	default:
		w.getInTerminal(d, p)
	}
	return true
}

// getInTerminal downloads a share that is due, often after a look at what the neighbors share.
func (w *world) getInTerminal(d *device, p *promise) {
	isListed := false
	if w.happens(0.4) {
		look := w.begin(d, nil, pick(w, [][]string{{"lan"}, {"find", p.name}})...)
		w.await(look)
		isListed = look.exit == exitDone && strings.Contains(look.screen.String(), p.name)
	}

	c := w.begin(d, nil, "get", p.name)
	w.await(c)
	w.check.lookAround()
	w.story.Counts["downloads of people with a contact or a group"]++
	if isListed && offerQuestionPattern.MatchString(c.screen.String()) {
		w.story.fail(askedAfterLook, c, "%s asks", c)
	}
	if c.exit != exitDone {
		w.story.fail(blockedByAbsent, c, "%s exits with %d", c, c.exit)
	}
}

func (w *world) closeLaptop(d *device) {
	w.story.tell("%s closes the laptop", d.name)
	for _, c := range d.listRunning() {
		c.pressCtrlC()
	}
	d.changed = time.Now()
	w.pause(settleTime)
}

// findDetour returns the arguments of the command that a script has printed because a trusted device is off, or nil.
func (c *command) findDetour() []string {
	hasStopped := !c.isRunning() && (c.exit == exitNoQuorum || c.exit == exitUnreachable)
	if !hasStopped || !c.isScript || !c.device.mayMissTrusted(c.typedAt) {
		return nil
	}

	return splitWords(strings.Join(findAll(detourPattern, c.screen.String()), ""))
}

// takeDetour runs the command that findDetour returns, as a script. Without one, it returns c.
func (w *world) takeDetour(c *command) *command {
	args := c.findDetour()
	if len(args) == 0 {
		return c
	}

	w.story.Counts["scripts that stop for a contact or a group"]++
	next := w.begin(c.device, strings.NewReader(""), args...)
	next.printedBy = c
	w.await(next)
	w.check.lookAround()
	return next
}
