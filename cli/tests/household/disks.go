package household

import (
	"path"
	"slices"
	"strings"
)

// disk is what the checker knows about the files of one person.
type disk struct {
	files      files            // at the last look
	made       files            // what the person has written and not replaced, by the path at which it was written
	everHad    map[content]bool // including files that are gone
	ownFolders map[string]bool  // the folders that the person has created
	restricted map[string]restriction

	saved          map[string]bool // the paths at which downloads have saved files
	savedPrivately []string        // those of them whose content was ever sent, or shared with certain people
}

// A restriction says that a file was shared or downloaded with a narrow audience, as the path root or as a part of it.
type restriction struct {
	root       string
	terms      *terms
	isDownload bool // it only limits a folder that is for everybody
}

func newDisk() *disk {
	return &disk{files: files{}, made: files{}, everHad: map[content]bool{}, ownFolders: map[string]bool{}, restricted: map[string]restriction{},
		saved: map[string]bool{}}
}

func (d *disk) hasEverHad(c content) bool { return d.everHad[c] }

func (k *checker) noteWritten(d *device, name string, c content) {
	disk := k.disks[d]
	disk.noteOwnFolders(name)
	if _, isOwn := disk.made[name]; !isOwn { // an edited download is the person's own work
		delete(disk.restricted, name)
	}
	disk.files[name] = c
	disk.made[name] = c
	disk.everHad[c] = true
	k.updatePromises(d)
}

func (k *checker) noteDeleted(d *device, name string) {
	disk := k.disks[d]
	delete(disk.files, name)
	delete(disk.made, name)
	delete(disk.restricted, name)
	k.updatePromises(d)
}

// checkDisk checks the changes of a disk since the last look. ended has the commands that have ended since then.
func (k *checker) checkDisk(d *device, ended []*command) {
	disk := k.disks[d]
	before := disk.files
	disk.files = d.readFiles()
	gets := slices.DeleteFunc(slices.Clone(ended), func(c *command) bool { return c.verb() != "get" })
	blamed := d.commands[len(d.commands)-1]
	k.checkNothingLost(d, blamed)
	for _, name := range disk.files.sortedPaths() {
		if disk.files[name] == before[name] {
			continue
		}
		if i := slices.IndexFunc(gets, func(c *command) bool { return isWithin(name, c.outputPath()) }); i >= 0 {
			blamed = gets[i]
		}
		k.checkArrival(blamed, name)
		k.checkNotMixed(blamed, name, before)
	}
	for _, c := range gets {
		if !slices.Contains(c.args, "--no-serve") {
			k.recordCopies(c)
		}
	}
}

// checkNothingLost checks that all that a person has made is still somewhere on the disk, unless c has named that file.
func (k *checker) checkNothingLost(d *device, c *command) {
	disk := k.disks[d]
	for _, name := range disk.made.sortedPaths() {
		made := disk.made[name]
		if disk.files[name] == made {
			continue
		}
		delete(disk.made, name)
		if !disk.files.has(made) && !c.forcesFile(name) {
			k.story.fail(fileLost, c, "after %s, the file %q is gone", c, made)
			continue
		}
		for kept, now := range disk.files {
			if now == made {
				disk.made[kept] = made
			}
		}
	}
}

// forcesFile reports whether a command has --force, and names a file. The name of a share may stand behind that of a device, or
// in a link. An ID stands for the name that a refusal has printed.
func (c *command) forcesFile(name string) bool {
	if !slices.Contains(c.args, "--force") {
		return false
	}
	word := c.operands()[1]
	output := c.outputPath()
	shared := path.Base(word)
	if link, isLink := strings.CutPrefix(word, "p2pshare:"); isLink {
		shared = strings.ReplaceAll(path.Dir(link), "%20", " ")
	}
	if strings.HasPrefix(word, "b3:") && c.printedBy != nil && strings.Contains(c.printedBy.screen.String(), path.Base(name)) {
		shared = path.Base(name)
	}
	return name == output || name == path.Join(output, shared)
}

// checkArrival checks that a screen has promised a file that is new on a disk.
func (k *checker) checkArrival(c *command, name string) {
	asker := c.device
	disk := k.disks[c.device]
	arrived := disk.files[name]
	delete(disk.restricted, name)
	disk.saved[name] = true
	if slices.ContainsFunc(k.promises, func(p *promise) bool { return p.covers(arrived) && p.terms.people != nil }) {
		disk.savedPrivately = append(disk.savedPrivately, name)
	}
	isMadeByPerson := slices.ContainsFunc(k.devices, func(d *device) bool { return k.disks[d].hasEverHad(arrived) })
	if !isMadeByPerson || disk.hasEverHad(arrived) {
		return
	}
	disk.everHad[arrived] = true
	k.story.Counts["files that arrived"]++

	kind := leakUnpromised
	if codePattern.MatchString(strings.Join(c.args, " ")) {
		kind = leakThroughOffer
	}
	var allowing []*promise
	for _, p := range k.listPromises(func(p *promise) bool { return p.covers(arrived) }) {
		verdict := p.judge(asker, arrived, c.typedAt)
		if verdict == noFault {
			allowing = append(allowing, p)
		} else if p.kind == ownShare {
			kind = chooseLikelier(kind, verdict)
		}
	}
	if len(allowing) == 0 {
		k.story.fail(kind, c, "%s gets %q at %s", c, arrived, asker.describePlace())
		return
	}
	isPrivate := !slices.ContainsFunc(allowing, func(p *promise) bool { return p.terms.people == nil })
	if isPrivate && len(allowing) == 1 {
		disk.restricted[name] = restriction{allowing[0].findRoot(name, arrived), allowing[0].terms.clone(), true}
	}
}

// findRoot returns the path at which a share was saved, given the path of one of its files.
func (p *promise) findRoot(name string, c content) string {
	for original, promised := range p.files {
		if promised == c {
			return strings.TrimSuffix(name, strings.TrimPrefix(original, p.root))
		}
	}
	return name
}

// checkNotMixed checks that a download has put no file into a person's own folder, unless -o names that folder, or it is a partial
// copy of a share.
func (k *checker) checkNotMixed(c *command, name string, before files) {
	top, _, _ := strings.Cut(name, "/")
	isAskedFor := isWithin(c.outputPath(), top) || slices.Contains(c.args, "--force")
	if !k.disks[c.device].ownFolders[top] || isAskedFor {
		return
	}
	own := before.below(top)
	isPartialCopy := len(own) == 0 || slices.ContainsFunc(k.promises, func(p *promise) bool {
		return p.covers(k.disks[c.device].files[name]) && slices.ContainsFunc(p.dueFiles(), own.has)
	})
	if !isPartialCopy {
		k.story.fail(folderMixed, c, "%s has put %s into the person's own folder", c, name)
	}
}

// recordCopies notes that a device may pass on the shares that it was allowed to download, and now has.
func (k *checker) recordCopies(c *command) {
	disk := k.disks[c.device]
	for _, p := range k.listPromises(func(p *promise) bool { return p.kind != offer }) {
		isCopied := slices.ContainsFunc(k.promises, func(other *promise) bool { return other.holder == c.device && other.isCopyOf(p) })
		if isCopied || p.judge(c.device, "", c.typedAt) != noFault {
			continue
		}
		i := slices.IndexFunc(disk.files.sortedPaths(), func(name string) bool { return p.covers(disk.files[name]) })
		if i >= 0 {
			name := disk.files.sortedPaths()[i]
			k.promises = append(k.promises, p.copyTo(c.device, p.findRoot(name, disk.files[name])))
		}
	}
}
