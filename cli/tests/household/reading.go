package household

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"
)

// readResult records what a command has promised or ended. The command has ended, or has printed its result.
func (k *checker) readResult(c *command) {
	screen := c.screen.String()
	switch c.verb() {
	case "add":
		if a, ok := readAdded(screen); ok {
			k.recordShare(c, a)
		}
	case "send":
		if code := codePattern.FindString(screen); code != "" {
			k.recordOffer(c, code)
		}
	case "rm":
		for _, removed := range findAll(removedPattern, screen) {
			k.withdraw(c.device, c.device.relativePath(removed))
		}
	case "config":
		k.recordJoin(c.device, screen)
	case "daemon":
		c.device.changed = time.Now()
	}
}

// readLine records what a line of any command says, also long after the command's result.
func (k *checker) readLine(c *command, line string) {
	d := c.device
	if m := extendedPattern.FindStringSubmatch(line); m != nil {
		k.extendShares(d, strings.Split(m[1], ", "), m[2] != "", m[3] == "beyond")
	}
	if m := sentPattern.FindStringSubmatch(line); m != nil {
		k.checkSent(c, m[1], m[2])
	}
	if m := deliveredPattern.FindStringSubmatch(line); m != nil {
		k.checkDelivered(c, m[1])
	}
}

func (k *checker) recordShare(c *command, a added) {
	d := c.device
	root := d.relativePath(c.operands()[1])
	earlier := k.withdraw(d, root)
	p := &promise{kind: ownShare, replaces: earlier, holder: d, command: c, madeAt: time.Now(), path: root, root: root, name: a.name, terms: k.readTerms(c, a),
		files: k.disks[d].files.below(root), limits: map[content]*terms{}, endsWithCommand: c.isRunning() && !strings.Contains(c.screen.String(), "also returns with a daemon")}
	if a.link != "" {
		p.words = append(p.words, a.link)
	}
	if earlier != nil && !(earlier.endsWithCommand && earlier.hasCommandEnded(c.typedAt)) { // adding again keeps the networks
		p.terms.places = append(p.terms.places, earlier.terms.places...)
	}
	k.checkLeftOut(p, a.leftOut)
	for _, left := range a.leftOut {
		p.leaveOut(path.Join(root, left))
	}
	for _, folder := range a.takenOutOf {
		k.leaveOutOfOffers(d, d.relativePath(folder), root)
	}
	k.applyRestrictions(p)
	k.promises = append(k.promises, p)
}

// applyRestrictions limits the restricted files in a new share, and the new share's files in the folders around it. Only the
// path that was restricted lifts a restriction.
func (k *checker) applyRestrictions(p *promise) {
	restricted := k.disks[p.holder].restricted
	for name, c := range p.files {
		earlier, isRestricted := restricted[name]
		isInner := isRestricted && earlier.root != p.path && isWithin(earlier.root, p.path)
		switch {
		case isInner && earlier.isDownload && p.terms.people != nil: // the person forwards it
		case isInner:
			p.limits[c] = earlier.terms
		case earlier.isDownload && p.terms.isOnlyFor(p.holder): // the person has kept the restriction of the download
		case p.terms.limitsFolders():
			restricted[name] = restriction{root: p.path, terms: p.terms}
		default:
			delete(restricted, name)
		}
	}
	isAround := func(folder *promise) bool {
		return folder.holder == p.holder && folder.kind != offer && folder.path != p.path && isWithin(p.path, folder.path)
	}
	for _, folder := range k.listPromises(isAround) {
		for _, c := range p.files {
			switch {
			case p.terms.limitsFolders():
				folder.isDisturbed = true // it gets another ID, or is no longer passed on
				folder.limits[c] = p.terms
			case folder.kind == copyOfShare && p.limits[c] == nil:
				delete(folder.limits, c)
			}
		}
	}
}

func (k *checker) readTerms(c *command, a added) *terms {
	t := &terms{places: []*place{c.device.place}, anywhere: reachesFar(a.reach),
		needsKey: strings.Contains(a.audience, "closed network"), lanOnly: strings.Contains(a.audience, "local network")}
	if strings.Contains(a.audience, " only") {
		t.people = slices.DeleteFunc(slices.Clone(k.devices), func(d *device) bool {
			isNamed := regexp.MustCompile(`\b` + d.name + `\b`).MatchString(a.audience) // a random ID may contain the letters
			return d.id == "" || (!strings.Contains(a.audience, d.id[:12]) && !isNamed)
		})
	}
	if span, err := time.ParseDuration(c.flagValue("--expire")); err == nil {
		t.until = c.typedAt.Add(span)
	} else if clock, err := time.Parse("15:04", a.clock); err == nil { // an earlier end was kept; the screen has no seconds
		year, month, day := time.Now().Date()
		t.until = time.Date(year, month, day, clock.Hour(), clock.Minute()+1, 0, 0, time.Local)
	}
	dropsFlag := (c.flagValue("--to") != "" && t.people == nil) || (slices.Contains(c.args, "--lan-only") && !t.lanOnly)
	if dropsFlag {
		k.story.fail(widerThanTyped, c, "%s shares it with %s", c, a.audience)
	}
	return t
}

// recordOffer allows the files to nobody until a person types the code. The reach of an offer describes the
// moment, and is no limit.
func (k *checker) recordOffer(c *command, code string) {
	d := c.device
	root := d.relativePath(c.operands()[1])
	p := &promise{kind: offer, holder: d, command: c, madeAt: time.Now(), path: root, root: root, name: path.Base(root), words: []string{code},
		files: k.disks[d].files.below(root), terms: &terms{people: []*device{}, anywhere: true}}
	leftOut := findAll(leftOutPattern, c.screen.String())
	k.checkLeftOut(p, leftOut)
	for _, left := range leftOut {
		p.leaveOut(path.Join(root, left))
	}
	k.promises = append(k.promises, p)
}

// recordCode makes a device that has typed a code the receiver of that offer.
func (k *checker) recordCode(c *command) {
	for _, p := range k.promises {
		if p.kind == offer && slices.Contains(c.args, p.words[0]) {
			p.terms.people = append(p.terms.people, c.device)
		}
	}
}

// withdraw ends the share of a path, and returns it. It returns nil if there is none.
func (k *checker) withdraw(d *device, root string) *promise {
	for _, p := range k.listShares(d) {
		if p.path == root {
			p.isWithdrawn = true
			return p
		}
	}
	return nil
}

// leaveOutOfOffers notes that a screen has said that the open offers of a folder no longer contain a path.
func (k *checker) leaveOutOfOffers(d *device, folder, root string) {
	for _, p := range k.listPromises(func(p *promise) bool { return p.kind == offer && p.holder == d && p.path == folder }) {
		p.leaveOut(root)
	}
}

func (k *checker) recordJoin(d *device, screen string) {
	if strings.Contains(screen, "saved    bootstrap") {
		d.network = cmp.Or(d.network, openNetwork)
		d.hasOldSettings = len(d.listRunning()) > 0
	}
	if strings.Contains(screen, "saved    network_key") {
		d.network = closedNetwork
	}
	if strings.Contains(screen, "removed  network_key") {
		d.network = noNetwork // its bootstrap peer no longer admits it
		d.hasLeftClosedNetwork = true
		d.hasOldSettings = len(d.listRunning()) > 0
	}
	if findLabeled(screen, "applied") != "" {
		d.hasOldSettings = false
	}
	d.changed = time.Now()
}

// extendShares records that a person has agreed to more reach for the shares with these names, or for all.
func (k *checker) extendShares(d *device, names []string, all, beyond bool) {
	for _, p := range k.listShares(d) {
		switch {
		case !all && !slices.Contains(names, p.name):
		case !beyond:
			p.terms.places = append(p.terms.places, d.place)
		case !p.terms.lanOnly:
			p.terms.anywhere = true
		}
	}
	d.changed = time.Now()
}

// noteContentIDs records the IDs that ls has listed.
func (k *checker) noteContentIDs(d *device, rows []row) {
	for _, p := range k.listShares(d) {
		i := slices.IndexFunc(rows, func(r row) bool { return d.relativePath(r.Path) == p.path })
		if i >= 0 && p.id == "" {
			p.id = rows[i].ID
			p.words = append(p.words, p.id)
		}
	}
}
