package household

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// checker compares what happens with what the screens have promised.
type checker struct {
	story    *Story
	devices  []*device
	disks    map[*device]*disk
	promises []*promise
	progress map[*command]*progress
}

// progress is how far the checker has read a command.
type progress struct {
	bytesRead        int
	isResultRead     bool
	isCompletelyRead bool
}

func newChecker(story *Story) *checker {
	return &checker{story: story, disks: map[*device]*disk{}, progress: map[*command]*progress{}}
}

func (k *checker) addDevice(d *device) {
	k.devices = append(k.devices, d)
	k.disks[d] = newDisk()
}

// lookAround checks all disks and screens. Call it after each command, so that a change is blamed on the right one.
func (k *checker) lookAround() {
	for _, d := range k.devices {
		ended := slices.DeleteFunc(slices.Clone(d.commands), func(c *command) bool { return c.isRunning() || k.progressOf(c).isCompletelyRead })
		for _, c := range ended {
			k.recordCode(c)
		}
		if len(ended)+len(d.listRunning()) > 0 {
			k.checkDisk(d, ended)
		}
	}
	for _, d := range k.devices {
		for _, c := range d.commands {
			k.readScreen(c)
		}
		k.updatePromises(d)
	}
}

func (k *checker) progressOf(c *command) *progress {
	if k.progress[c] == nil {
		k.progress[c] = new(progress)
	}
	return k.progress[c]
}

func (k *checker) readScreen(c *command) {
	read := k.progressOf(c)
	if read.isCompletelyRead {
		return
	}
	hasEnded := !c.isRunning()
	screen := c.screen.String()
	if !read.isResultRead && (hasEnded || hasResult(c.verb(), screen)) {
		read.isResultRead = true
		k.readResult(c)
	}
	unread := screen[read.bytesRead : strings.LastIndex(screen, "\n")+1]
	read.bytesRead += len(unread)
	for line := range strings.Lines(unread) {
		k.readLine(c, strings.TrimSpace(line))
	}
	if hasEnded {
		read.isCompletelyRead = true
		k.checkEnded(c)
	}
}

// updatePromises notes what a daemon and changed files mean for the promises of a device.
func (k *checker) updatePromises(d *device) {
	d.hasOldSettings = d.hasOldSettings && slices.ContainsFunc(d.commands, (*command).isRunning)
	for _, p := range k.listPromises(func(p *promise) bool { return p.holder == d && p.kind != copyOfShare }) {
		isTakenOver := p.command != nil && strings.Contains(p.command.screen.String(), "a daemon starts, and continues this")
		p.endsWithCommand = p.endsWithCommand && !isTakenOver
		for name, promised := range p.files {
			now, exists := k.disks[d].files[name]
			p.isDisturbed = p.isDisturbed || now != promised
			if p.kind == offer && exists && !p.covers(now) {
				p.edits = append(p.edits, now)
			}
		}
	}
}

func (k *checker) checkEnded(c *command) {
	isPrinted := c.printedBy != nil && !slices.Equal(c.args, c.printedBy.args)
	if c.exit == exitUsage && isPrinted {
		k.story.fail(commandFails, c, "%s is refused as a wrong command", c)
	}
	switch c.verb() {
	case "get":
		k.checkGet(c)
	case "lan":
		for _, neighbor := range readRows(c.screen.String()) {
			for _, listed := range neighbor.First {
				k.checkListed(c, listed.Name, k.findDevice(neighbor.Name))
			}
		}
	case "find":
		for _, found := range readRows(c.screen.String()) {
			k.checkListed(c, cmp.Or(found.Inside.Folder, found.Name), nil)
		}
	}
}

// checkListed checks a name that lan or find has shown. holder is nil if the screen does not say which device has it.
func (k *checker) checkListed(c *command, name string, holder *device) {
	candidates := k.listPromises(func(p *promise) bool { return p.name == name && (holder == nil || p.holder == holder) })
	kind := leakUnpromised
	for _, p := range candidates {
		verdict := p.judge(c.device, "", c.typedAt)
		switch {
		case p.kind == ownShare && verdict == noFault:
			return
		case p.kind == ownShare:
			kind = chooseLikelier(kind, verdict)
		case p.kind == copyOfShare && holder != nil:
			kind = chooseLikelier(kind, downloadListed)
		}
	}
	k.story.fail(kind, c, "%s lists %s at %s", c, name, c.device.describePlace())
}

// mayList reports whether a screen has promised a name to a device.
func (k *checker) mayList(d *device, name string) bool {
	return slices.ContainsFunc(k.promises, func(p *promise) bool {
		return p.kind == ownShare && p.name == name && p.judge(d, "", time.Now()) == noFault
	})
}

// checkGet checks that a download has brought what was promised for its word.
func (k *checker) checkGet(c *command) {
	screen := c.screen.String()
	followsRefusal := c.printedBy != nil && c.printedBy.exit == exitRefused
	if c.exit == exitRefused && followsRefusal {
		k.story.fail(commandFails, c, "%s follows a hint, and is refused as well", c)
	}
	p := k.findPromiseFor(c.operands()[1])
	if p == nil || c.isInterrupted || !k.isDue(p, c.device, c.typedAt) {
		return
	}
	k.story.Counts["promised downloads"]++
	if p.holder.place != c.device.place {
		k.story.Counts["promised downloads from afar"]++
	}
	hasAll := !slices.ContainsFunc(p.dueFiles(), func(due content) bool { return !k.disks[c.device].files.has(due) })
	switch {
	case c.exit == exitNotFound:
		k.story.fail(notFoundUntrue, c, "%s does not find what was promised by %s", c, p.command)
	case c.exit == exitRefused && strings.Contains(screen, "hint: "): // the person follows it
	case len(c.findDetour()) > 0: // the person types it
	case c.exit != exitDone:
		k.story.fail(promiseBroken, c, "%s fails to get what was promised by %s", c, p.command)
	case !hasAll && findLabeled(screen, "edited") == "":
		k.story.fail(promiseBroken, c, "%s lacks files that were promised by %s", c, p.command)
	}
}

// findPromiseFor returns the latest promise that a typed word means. It returns nil for a name that several devices, paths or
// offers have had, because the program may then ask, or remember a choice.
func (k *checker) findPromiseFor(word string) (found *promise) {
	for _, p := range k.promises {
		switch {
		case slices.Contains(p.words, word):
			found = p
		case p.kind == copyOfShare || p.name != word:
		case p.kind == offer:
			return nil
		case found != nil && (found.holder != p.holder || found.path != p.path):
			return nil
		default:
			found = p
		}
	}
	return found
}

// isDue reports whether a device that has asked at some time can count on a promise.
func (k *checker) isDue(p *promise, asker *device, at time.Time) bool {
	holder := p.holder
	isServed := slices.Contains(holder.listRunning(), p.command) || (p.kind == ownShare && holder.hasDaemon())
	if p.kind == offer { // its command ends with the download
		isServed = !p.command.isInterrupted && !p.command.hasEndedBefore(at)
	}
	switch {
	case !isServed || p.isDisturbed || len(p.dueFiles()) == 0:
		return false
	case p.judge(asker, "", time.Now().Add(time.Minute)) != noFault: // an end that was printed has no seconds
		return false
	case holder.hasOldSettings || asker.hasOldSettings:
		return false
	case holder.place == asker.place:
		return (holder.network == closedNetwork) == (asker.network == closedNetwork) && p.terms.needsKey == (holder.network == closedNetwork && p.terms.people == nil)
	}
	isSettled := at.Sub(holder.changed) > settleTime && at.Sub(p.madeAt) > settleTime
	isInSameNetwork := holder.network != noNetwork && holder.network == asker.network
	return isSettled && isInSameNetwork && p.isPromisedFar()
}

// checkSent checks a line that says that a share was sent to a device.
func (k *checker) checkSent(c *command, name, to string) {
	receiver := k.findDevice(to)
	if receiver == nil || mayPassOnListing(c.device, name) {
		return
	}
	k.story.Counts["lines that say sent"]++
	isTrue := slices.ContainsFunc(k.promises, func(p *promise) bool {
		return p.holder == c.device && slices.ContainsFunc(p.listContents(), k.disks[receiver].hasEverHad)
	})
	if !isTrue {
		k.story.fail(sentUntrue, c, "%s says that it has sent %s to %s, who has nothing of it", c, name, to)
	}
}

// checkDelivered checks a line that says that an offer has arrived.
func (k *checker) checkDelivered(c *command, to string) {
	receiver := k.findDevice(to)
	for _, p := range k.listPromises(func(p *promise) bool { return p.command == c && receiver != nil }) {
		k.story.Counts["lines that say delivered"]++
		for name, sent := range p.files {
			now, exists := k.disks[c.device].files[name]
			if exists && !k.disks[receiver].hasEverHad(sent) && !k.disks[receiver].hasEverHad(now) {
				k.story.fail(sentUntrue, c, "%s says delivered, but %s lacks %s", c, to, name)
			}
		}
	}
}

func (k *checker) listPromises(keep func(*promise) bool) []*promise {
	return slices.DeleteFunc(slices.Clone(k.promises), func(p *promise) bool { return !keep(p) })
}

// listShares returns what the user of a device has added, and not withdrawn.
func (k *checker) listShares(d *device) []*promise {
	return k.listPromises(func(p *promise) bool { return p.kind == ownShare && p.holder == d && !p.isWithdrawn })
}

func (k *checker) findDevice(name string) *device {
	if i := slices.IndexFunc(k.devices, func(d *device) bool { return d.name == name }); i >= 0 {
		return k.devices[i]
	}
	return nil
}
