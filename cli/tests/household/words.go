package household

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"
)

// wordFails is the fault of a word that one screen has printed, and that another command does not take.
const wordFails FaultKind = "blocked: a printed word fails"

// entryPattern matches the short ID and the path of a file on the screen of ls.
var entryPattern = regexp.MustCompile(`(?m)^ *[\d.]+ \w+  ([0-9a-f]{8})  (\S+)$`)

// typePrintedWord takes a word for a promised share from a screen, and types it into each command that takes such a word.
func (w *world) typePrintedWord(d *device) bool {
	due := w.check.listPromises(func(p *promise) bool {
		return p.kind == ownShare && p.holder != d && p.id != "" && w.check.isDue(p, d, time.Now())
	})
	if len(due) == 0 {
		return false
	}
	p := pick(w, due)
	word := pick(w, w.collectWords(d, p))
	w.expectWordToWork(p, p.holder, "verify", word)
	listing := w.expectWordToWork(p, d, "ls", word)
	wanted := p.dueFiles()
	entries := entryPattern.FindAllStringSubmatch(listing.screen.String(), -1)
	if _, isFile := p.files[p.root]; !isFile && len(entries) > 0 && w.happens(0.7) {
		entry := pick(w, entries)
		word = pick(w, []string{entry[1], word + "/" + entry[2]})
		wanted = []content{p.files[path.Join(p.root, entry[2])]}
		w.expectWordToWork(p, d, "ls", word)
	}
	dir := fmt.Sprint("words", len(d.commands))
	c := w.expectWordToWork(p, d, "get", word, "--no-serve", "-o", dir+"/")
	saved := d.readFiles().below(dir)
	if c.exit == exitDone && slices.ContainsFunc(wanted, func(due content) bool { return !saved.has(due) }) {
		w.story.fail(wordFails, c, "%s saves other files than those of %s", c, p.command)
	}
	return true
}

// collectWords returns the words for a share on the screen of its owner, and on one that a device prints now.
func (w *world) collectWords(d *device, p *promise) []string {
	look := pick(w, [][]string{{"lan"}, {"find", strings.TrimSuffix(p.name, path.Ext(p.name))}})
	screen := w.runQuietly(d, look...).screen.String()
	words := slices.Clone(p.words)
	short := strings.TrimPrefix(p.id, "b3:")[:8]
	if !strings.Contains(screen, short+"  "+p.name) {
		return words
	}
	words = append(words, short, short, p.name+"#"+short)
	sameName := w.check.listPromises(func(other *promise) bool { return other.holder == p.holder && other.name == p.name })
	if look[0] == "lan" && len(sameName) == 1 {
		words = append(words, p.holder.name+"/"+p.name)
	}
	return words
}

// expectWordToWork runs a command with a word for a share. The command must succeed if the share is still due afterwards.
func (w *world) expectWordToWork(p *promise, d *device, args ...string) *command {
	c := w.takeDetour(w.runQuietly(d, args...))
	w.story.Counts["printed words"]++
	if c.exit != exitDone && (d == p.holder || w.check.isDue(p, d, c.typedAt)) {
		w.story.fail(wordFails, c, "%s does not take a word for the share of %s", c, p.command)
	}
	return c
}

// runQuietly runs a command as in a script, and follows no hint.
func (w *world) runQuietly(d *device, args ...string) *command {
	c := w.begin(d, strings.NewReader(""), args...)
	w.await(c)
	w.check.lookAround()
	return c
}

// namelessPattern matches what a screen calls an upload that is no share.
var namelessPattern = regexp.MustCompile(`^([0-9a-f]{8}|several files)$`)

// mayPassOnListing reports whether an upload may be the list of a folder's files, which the device has read for ls.
func mayPassOnListing(d *device, name string) bool {
	hasListed := slices.ContainsFunc(d.commands, func(c *command) bool { return c.verb() == "ls" && len(c.operands()) > 1 })
	return hasListed && namelessPattern.MatchString(name)
}
