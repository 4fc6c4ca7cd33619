package household

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"time"
)

// A command that would lose nothing, and breaks no restriction that a person has stated, must succeed whole. These steps
// run as scripts, so a question or a missing flag makes them fail.

// forwardReceivedFile shares or sends a folder with another person's file. Often that file is first copied into an album.
func (w *world) forwardReceivedFile(d *device) bool {
	disk := w.check.disks[d]
	received := slices.DeleteFunc(disk.files.sortedPaths(), func(name string) bool { return !disk.saved[name] || isHidden(name) })
	if len(received) == 0 {
		return false
	}
	name := pick(w, received)
	folder, _, isInFolder := strings.Cut(name, "/")
	if !isInFolder || w.happens(0.5) {
		folder = w.chooseNewName("Album")
		w.story.tell("%s copies %s into %s", d.name, name, folder)
		w.writeContent(d, path.Join(folder, path.Base(name)), disk.files[name])
	}
	w.story.tell("%s saves %s/mine.txt", d.name, folder)
	w.writeFile(d, path.Join(folder, "mine.txt"))
	if w.happens(0.5) {
		w.add(d, folder)
	} else {
		w.typeCommand(d, "send", folder, "--no-link")
	}
	return true
}

// checkLeftOut checks that a new share, offer or link has a reason for each entry that it lacks.
func (k *checker) checkLeftOut(p *promise, entries []string) {
	k.story.Counts["shares and offers that must go whole"]++
	disk := k.disks[p.holder]
	isForEverybody := p.terms.people == nil
	for _, entry := range entries {
		name := path.Join(p.root, entry)
		isStated := slices.ContainsFunc(k.promises, func(share *promise) bool {
			return share.kind == ownShare && share.holder == p.holder && isWithin(name, share.path) && share.terms.limitsFolders()
		})
		isPrivateDownload := slices.ContainsFunc(disk.savedPrivately, func(saved string) bool { return isWithin(saved, name) })
		isPrivateDownload = isPrivateDownload && !disk.hasOwnFileInOwnFolder(name)
		if !isStated && !(isPrivateDownload && isForEverybody) && !p.holder.hasLeftClosedNetwork {
			k.story.fail(leftOutHarmless, p.command, "%s leaves out %s", p.command, name)
		}
	}
}

// pickNeighborsShare returns a share for everybody on which a device can count, or nil.
func (w *world) pickNeighborsShare(d *device, fits func(*promise) bool) *promise {
	due := w.check.listPromises(func(p *promise) bool {
		isNeighbors := p.kind == ownShare && p.holder != d && p.holder.place == d.place
		isPlain := p.terms.people == nil && len(p.limits) == 0 && w.check.findPromiseFor(p.name) == p
		return isNeighbors && isPlain && fits(p) && w.check.isDue(p, d, time.Now())
	})
	if len(due) == 0 {
		return nil
	}
	return pick(w, due)
}

func (p *promise) isFile() bool          { return p.files[p.root] != "" }
func (p *promise) hasSeveralFiles() bool { return len(p.files) > 1 }

// findByWords searches for the words in the name of a file that is inside a shared folder.
func (w *world) findByWords(d *device) bool {
	p := w.pickNeighborsShare(d, func(p *promise) bool { return !p.isFile() })
	if p == nil {
		return false
	}
	name := path.Base(pick(w, p.files.sortedPaths()))
	words := strings.Fields(strings.TrimSuffix(name, path.Ext(name)))
	w.runHarmless(wordsRefused, d, append([]string{"find"}, words...)...)
	return true
}

// completeCopy downloads a folder of which the person has one file from a stick, and a file of their own beside it.
func (w *world) completeCopy(d *device) bool {
	p := w.pickNeighborsShare(d, (*promise).hasSeveralFiles)
	if p == nil {
		return false
	}
	stick := w.chooseNewName("Stick")
	name := pick(w, p.files.sortedPaths())
	folder := path.Join(stick, p.name)
	w.story.tell("%s copies %s from a stick into %s, and saves subtitles.txt there", d.name, name, folder)
	w.writeContent(d, folder+strings.TrimPrefix(name, p.root), p.files[name])
	w.writeFile(d, path.Join(folder, w.chooseNewName("subtitles")+".txt"))
	w.runHarmless(copyRefused, d, "get", p.name, "-o", stick+"/")
	return true
}

// runMirrorTwice runs a script that downloads a file into a folder, and shares that. In between, the file gets a new version.
func (w *world) runMirrorTwice(d *device) bool {
	p := w.pickNeighborsShare(d, func(p *promise) bool { return p.isFile() && p.name == path.Base(p.path) })
	if p == nil {
		return false
	}
	mirror := w.chooseNewName("Mirror")
	runScript := func() {
		w.runHarmless(scriptRefused, d, "get", p.name, "-o", mirror+"/", "--force")
		w.runScript(d, "add", mirror) // checkLeftOut judges it
	}
	runScript()
	w.story.tell("%s edits %s", p.holder.name, p.path)
	w.writeFile(p.holder, p.path)
	w.runHarmless(scriptRefused, p.holder, "add", p.path)
	w.pause(time.Second)
	runScript()
	return true
}

// runHarmless reports a fault of the given kind unless a command succeeds, or stays to serve.
func (w *world) runHarmless(kind FaultKind, d *device, args ...string) {
	c := w.takeDetour(w.runScript(d, args...))
	w.story.Counts["harmless runs of "+c.verb()]++
	if !c.isRunning() && c.exit != exitDone {
		w.story.fail(kind, c, "%s exits with %d", c, c.exit)
	}
}

func (w *world) runScript(d *device, args ...string) *command {
	c := w.begin(d, strings.NewReader(""), args...)
	w.await(c)
	w.check.lookAround()
	return c
}

func (w *world) chooseNewName(stem string) string {
	w.versions++
	return fmt.Sprint(stem, w.versions)
}
