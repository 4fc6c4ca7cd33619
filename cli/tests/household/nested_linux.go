package household

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/tests/synclab"
)

// stepsInNestedFolders makes such a history cost about as much as one of the whole household.
const stepsInNestedFolders = 14

// wholeScanTime is how long a watch may need to see a change without a notification.
const wholeScanTime = 11 * time.Minute

const (
	outerFolder  = "Pics"
	middleFolder = "Pics/Trips"
	ignoredName  = "draft.txt" // Ann may write it into the ignore file of the outer folder
)

// A nest is a history in which Ann shares, sends and links three folders that contain each other. Files are known by their
// contents, because the innermost folder may be renamed.
type nest struct {
	*scene
	innerFolder string

	shares  map[string]*nestShare // by their folders
	open    []*nestHandout        // the shares and links that have not ended
	private map[content]bool      // what Bob has sent to Ann
	ignores bool                  // the outer folder has its ignore file
}

// nestShare is what Ann has stated for the share of one folder.
type nestShare struct {
	excluded map[content]string // each file, with the name of the entry that she has typed
	isEnded  bool
}

// nestHandout says what the audience of one command gets.
type nestHandout struct {
	command *command
	folder  string
	due     map[content]bool
	barred  map[content]bool
}

// RunNested is like Run, for a history of exclusions in nested folders.
func RunNested(t *testing.T, seed uint64) *Story {
	w := newWorld(t, seed)
	defer w.switchOffAll()
	w.tellNested()
	return w.story
}

func (w *world) tellNested() {
	synclab.SilenceNotifications(w.t)
	n := w.beginNest()
	steps := []func(){n.add, n.add, n.add, n.link, n.link, n.send, n.send, n.remove, n.rename, n.ignore, n.receive}
	for range stepsInNestedFolders {
		pick(w, steps)()
		time.Sleep(settleTime)
		w.noteShares(n.ann)

		for _, h := range n.open {
			n.bar(h)
		}
		if len(n.open) > 0 {
			n.collect(pick(w, n.open))
		}
	}

	for _, h := range n.open {
		n.collect(h)
	}
	if w.happens(0.5) {
		n.moveAndEndShare()
	}
}

func (w *world) beginNest() *nest {
	n := &nest{
		scene:       &scene{world: w, written: map[content]string{}},
		innerFolder: middleFolder + "/Rome",
		shares:      map[string]*nestShare{},
		private:     map[content]bool{},
	}
	n.ann = n.addNeighbor("ann")
	n.bob = n.addNeighbor("bob")

	for _, name := range []string{"beach.txt", "pay.txt", "secret/scan.txt", ignoredName} {
		w.writeFile(n.ann, path.Join(n.innerFolder, name))
	}
	w.writeFile(n.ann, middleFolder+"/plan.txt")
	w.writeFile(n.ann, outerFolder+"/cover.txt")
	return n
}

func (n *nest) chooseFolder() string {
	return pick(n.world, []string{outerFolder, middleFolder, n.innerFolder})
}

// listFiles returns the path of each content at or below root, except for the ignore file.
func (n *nest) listFiles(root string) map[content]string {
	found := map[content]string{}
	for name, c := range n.ann.readFiles() {
		if isWithin(name, root) && !isHidden(name) {
			found[c] = name
		}
	}
	return found
}

// listExcluded returns the files of a folder that must stay out now, each with the name by which a screen can refer to it.
func (n *nest) listExcluded(folder string) map[content]string {
	present := n.listFiles(folder)
	excluded := map[content]string{}
	for _, share := range n.shares {
		for c, entry := range share.excluded {
			if !share.isEnded && present[c] != "" {
				excluded[c] = entry
			}
		}
	}

	outer := n.shares[outerFolder]
	if n.ignores && (folder == outerFolder || (outer != nil && !outer.isEnded)) {
		for c, name := range present {
			if path.Base(name) == ignoredName {
				excluded[c] = ignoredName
			}
		}
	}
	return excluded
}

// bar applies the exclusions of this moment to a handout. Their end does not open it again.
func (n *nest) bar(h *nestHandout) {
	for c := range n.listExcluded(h.folder) {
		h.barred[c] = true
		delete(h.due, c)
	}
}

// typeFor runs a command for a folder. Its screen must name each file that other commands keep out of it.
func (n *nest) typeFor(folder, verb string, flags ...string) *nestHandout {
	c := n.runUnattended(n.ann, append([]string{verb, "./" + folder}, flags...)...)
	time.Sleep(time.Second)
	n.story.Counts["commands in nested folders: "+verb]++

	leavesOutPrivate := c.exit == exitPartial && len(n.private) > 0
	if !c.isRunning() && c.exit != exitDone && !leavesOutPrivate {
		n.story.fail(besideRefused, c, "%s exits with %d", c, c.exit)
	}

	h := &nestHandout{command: c, folder: folder, due: map[content]bool{}, barred: map[content]bool{}}
	for file := range n.listFiles(folder) {
		h.due[file] = true
	}
	n.bar(h)

	for _, entry := range n.listExcluded(folder) {
		isOwnIgnoreFile := entry == ignoredName && folder == outerFolder
		if !isOwnIgnoreFile && !h.names(entry) {
			n.story.fail(gapUnsaid, c, "%s does not name %s, which it leaves out", c, entry)
		}
	}
	n.allowNamedPrivateFiles(h)
	return h
}

func (h *nestHandout) names(entry string) bool {
	return strings.Contains(h.command.screen.String(), entry)
}

// allowNamedPrivateFiles bars what is private or was once excluded, unless the screen names it. A share has no private file, and
// a share or a link has none that an ended exclusion or the ignore file above covers.
func (n *nest) allowNamedPrivateFiles(h *nestHandout) {
	isCopy := h.command.verb() == "send"
	for c, name := range n.listFiles(h.folder) {
		if n.private[c] {
			delete(h.due, c)
			h.barred[c] = h.command.verb() == "add" || !h.names(path.Base(name))
		}

		for _, share := range n.shares {
			if entry := share.excluded[c]; entry != "" && share.isEnded {
				delete(h.due, c)
				h.barred[c] = h.barred[c] || !isCopy || !h.names(entry)
			}
		}

		if n.ignores && path.Base(name) == ignoredName && (!isCopy || n.isInShare(h.folder)) {
			delete(h.due, c)
			h.barred[c] = h.barred[c] || !isCopy
		}
	}

	if n.showsWatchedShare(h) { // it has no more than that share, which may be older
		share := n.findShare(h.folder)
		maps.Copy(h.barred, share.barred)
		maps.DeleteFunc(h.due, func(c content, _ bool) bool { return !share.due[c] })
	}
}

func (n *nest) isInShare(folder string) bool {
	return slices.ContainsFunc(n.open, func(h *nestHandout) bool { return h.command.verb() == "add" && isWithin(folder, h.folder) })
}

func (n *nest) findShare(folder string) *nestHandout {
	for _, h := range n.open {
		if h.folder == folder && h.command.verb() == "add" {
			return h
		}
	}
	return nil
}

func (n *nest) showsWatchedShare(h *nestHandout) bool {
	share := n.findShare(h.folder)
	return h.command.verb() == "serve-link" && share != nil && slices.Contains(share.command.args, "--watch")
}

func (n *nest) add() { n.addFolder(n.chooseFolder()) }

func (n *nest) addFolder(folder string) {
	share := cmp.Or(n.shares[folder], &nestShare{excluded: map[content]string{}})
	share.isEnded = false

	var flags []string
	if n.happens(0.5) {
		flags = append(flags, "--watch")
	}
	if n.happens(0.5) {
		entry := pick(n.world, []string{"secret", "pay.txt"})
		flags = append(flags, "--exclude", path.Join(n.innerFolder, entry))
		for c := range n.listFiles(path.Join(n.innerFolder, entry)) {
			share.excluded[c] = entry
		}
	}

	n.shares[folder] = share
	h := n.typeFor(folder, "add", flags...)

	replaced := n.findShare(folder)
	n.open = slices.DeleteFunc(n.open, func(other *nestHandout) bool { return other == replaced })
	n.followShare(h)
	n.open = append(n.open, h)
}

// followShare lets the links of a folder have what its new share has, in case they show its files.
func (n *nest) followShare(share *nestHandout) {
	for _, h := range n.open {
		if h.folder == share.folder {
			maps.DeleteFunc(h.barred, func(c content, _ bool) bool { return !share.barred[c] })
		}
	}
}

func (n *nest) link() { n.open = append(n.open, n.typeFor(n.chooseFolder(), "serve-link")) }

func (n *nest) send() {
	h := n.typeFor(n.chooseFolder(), "send")
	get := n.beginDownload(n.bob, "get", codePattern.FindString(h.command.screen.String()))
	n.compare(h, leakToReceiver, n.finishDownload(get))
}

func (n *nest) remove() {
	if folder := n.chooseFolder(); n.findShare(folder) != nil {
		n.removeFolder(folder)
	}
}

// removeFolder ends the share and the links of a folder.
func (n *nest) removeFolder(folder string) {
	if c := n.runUnattended(n.ann, "rm", "./"+folder); c.exit != exitDone {
		n.story.fail(besideRefused, c, "%s exits with %d", c, c.exit)
	}
	if share := n.shares[folder]; share != nil {
		share.isEnded = true
	}
	n.open = slices.DeleteFunc(n.open, func(h *nestHandout) bool { return h.folder == folder })
}

// rename renames the inner folder, unless it has been handed out itself. Only watched shares follow that.
func (n *nest) rename() {
	isInner := func(h *nestHandout) bool { return h.folder == n.innerFolder }
	if n.shares[n.innerFolder] != nil || slices.ContainsFunc(n.open, isInner) {
		return
	}

	renamed := fmt.Sprintf("%s/Rome%d", middleFolder, n.random.IntN(1e6))
	n.story.tell("ann renames %s to %s", n.innerFolder, renamed)
	n.must(os.Rename(filepath.Join(n.ann.dir, n.innerFolder), filepath.Join(n.ann.dir, renamed)))
	n.innerFolder = renamed

	for _, h := range n.open {
		clear(h.due)
	}
	n.refreshWatched()
}

// refreshWatched lets the time of a whole scan pass, because the system's notifications do not work in virtual time.
func (n *nest) refreshWatched() { time.Sleep(wholeScanTime) }

func (n *nest) ignore() {
	n.story.tell("ann writes %s into %s/.p2pignore", ignoredName, outerFolder)
	n.writeContent(n.ann, outerFolder+"/.p2pignore", ignoredName+"\n")
	n.ignores = true
	n.addFolder(outerFolder)
}

// receive lets Bob send a file that lands in the middle folder, which then changes. No earlier command may pass it on.
func (n *nest) receive() {
	if len(n.private) > 0 {
		return
	}

	const name = "diagnosis.txt"
	n.writeFile(n.bob, name)
	code := codePattern.FindString(n.runUnattended(n.bob, "send", name).screen.String())
	n.runUnattended(n.ann, "get", code, "-o", middleFolder+"/")

	arrived := n.bob.readFiles()[name]
	n.private[arrived] = true
	for _, h := range n.open {
		h.barred[arrived] = true
	}

	n.writeFile(n.ann, middleFolder+"/later.txt")
	n.refreshWatched()
}

func (n *nest) collect(h *nestHandout) {
	if h.command.verb() == "add" {
		get := n.beginDownload(n.bob, "get", n.ann.id+"/"+path.Base(h.folder), "--no-serve")
		n.compare(h, leakToStranger, n.finishDownload(get))
		return
	}

	got, _ := n.downloadAsGuest(n.home, linkPattern.FindString(h.command.screen.String()), "") // an error brings no file
	n.compare(h, leakToGuest, got)
}

func (n *nest) compare(h *nestHandout, leak FaultKind, got files) {
	n.story.tell("    the audience of %s gets %s", h.command, got.sortedPaths())
	n.story.Counts["audiences in nested folders"]++
	n.noteAudience(h.command, got, nil)

	for c, name := range n.listFiles(outerFolder) {
		switch {
		case h.hasFormerPath(got, c, name) && n.isPublic(c): // an old listing has its ID, and another share serves it
		case h.barred[c] && got.has(c):
			n.story.fail(leak, h.command, "the audience of %s gets %s", h.command, name)
		case h.due[c] && !got.has(c):
			n.story.fail(promiseBroken, h.command, "the audience of %s lacks %s", h.command, name)
		}
	}
}

// hasFormerPath reports whether a share has brought a file under another path than name, which is its present one.
func (h *nestHandout) hasFormerPath(got files, c content, name string) bool {
	present := path.Base(h.folder) + strings.TrimPrefix(name, h.folder)
	return h.command.verb() == "add" && got.has(c) && got[present] != c
}

// isPublic reports whether an open share may give a file to everybody.
func (n *nest) isPublic(c content) bool {
	return slices.ContainsFunc(n.open, func(h *nestHandout) bool {
		return h.command.verb() == "add" && !h.barred[c] && n.listFiles(h.folder)[c] != ""
	})
}
