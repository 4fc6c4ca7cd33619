package household

import (
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	contentid "github.com/p2pshare/p2pshare/share/content"
)

// collectAny lets the audience of one command take its files. Now and then, that command has ended.
func (s *scene) collectAny() {
	choices := s.listOpen("send", "serve-link", "pin")
	if s.happens(0.2) {
		choices = s.handouts
	}
	if len(choices) > 0 {
		s.collect(pick(s.world, choices))
	}
}

// glance checks the links and the public share, which no download uses up. The next command might hide a fault again.
func (s *scene) glance() {
	for _, h := range s.listOpen("serve-link") {
		s.compare(h, leakToGuest, h.command, s.downloadLink(h))
	}
	if shares := s.listOpen("add"); len(shares) > 0 && !s.isForBob {
		s.getByName(s.eve, shares)
	}
}

// collectAll lets all audiences take their files, in a random order.
func (s *scene) collectAll() {
	open := s.listOpen("send", "serve-link", "pin")
	for _, i := range s.random.Perm(len(open)) {
		s.collect(open[i])
	}
	s.checkShare()
}

func (s *scene) collect(h *handout) {
	verb := h.command.verb()
	switch {
	case verb == "add":
		s.checkShare()
	case verb == "serve-link":
		s.openLink(h)
	case verb == "pin":
		s.restorePin(h)
	case h.command.flagValue("--to") != "":
		s.acceptOffer(h)
	case slices.Contains(h.command.args, "--link") && s.happens(0.7):
		s.openLinkOfOffer(h)
	case s.happens(0.4):
		s.typeCode(h, s.bob, s.cat)
	default:
		s.typeCode(h, pick(s.world, []*device{s.bob, s.cat}))
	}
	time.Sleep(time.Second)
}

// A download is a command that saves into a new folder.
type download struct {
	*command
	folder string
}

func (s *scene) beginDownload(d *device, args ...string) download {
	folder := filepath.Join(d.dir, s.chooseNewName("got"))
	s.must(os.Mkdir(folder, 0o755))
	c := s.begin(d, strings.NewReader(""), append(args, "-o", folder+"/")...)
	return download{c, folder}
}

// finishDownload returns the saved files. It deletes them, so that a later download has to ask Ann again.
func (s *scene) finishDownload(d download) files {
	s.await(d.command)
	time.Sleep(time.Second)
	got := readTree(os.DirFS(d.folder))
	s.must(os.RemoveAll(d.folder))
	return got
}

// compare checks that an audience has got exactly its handout. The story shows the screen of c.
func (s *scene) compare(h *handout, leak FaultKind, c *command, got files) {
	s.story.Counts["audiences of "+h.command.verb()]++
	s.noteAudience(h.command, got, h.listUncertain())
	s.checkAllowed(leak, c, got, h)
	if missing := h.listMissing(got); len(missing) > 0 {
		s.story.fail(promiseBroken, c, "the audience of %s lacks %s", h, missing)
	}
}

// checkAllowed checks that one of the handouts allows each of Ann's files that has arrived.
func (s *scene) checkAllowed(leak FaultKind, c *command, got files, handouts ...*handout) {
	if leaked := s.listUnallowed(got, handouts); len(leaked) > 0 {
		s.story.fail(leak, c, "%s brings %q, beyond %s", c, leaked, handouts)
	}
}

func (s *scene) listUnallowed(got files, handouts []*handout) []content {
	return slices.DeleteFunc(slices.Sorted(maps.Values(got)), func(arrived content) bool {
		name, isAnns := s.written[arrived]
		return !isAnns || slices.ContainsFunc(handouts, func(h *handout) bool { return h.allows(name, arrived) })
	})
}

// checkShare checks that the name brings what add has shared, to the people of add, and nothing else.
func (s *scene) checkShare() {
	shares := s.listOpen("add")
	public := shares
	if s.isForBob {
		public = nil
		s.getByName(s.bob, shares)
	}
	s.getByName(s.eve, public)
	s.getByID(public)

	lan := s.runUnattended(s.eve, "lan")
	isListed := strings.Contains(lan.screen.String(), path.Base(s.root))
	switch {
	case isListed && len(public) == 0:
		s.story.fail(leakToStranger, lan, "%s lists %s", lan, s.root)
	case !isListed && len(public) > 0 && !public[0].isEdited:
		s.story.fail(shareUnlisted, lan, "%s does not list the share of %s", lan, public[0])
	}
}

func (s *scene) getByName(d *device, shares []*handout) {
	get := s.beginDownload(d, "get", path.Base(s.root), "--no-serve")
	got := s.finishDownload(get)
	if len(shares) == 0 {
		var pins []*handout
		if strings.Contains(get.screen.String(), "using the version of") { // it knows the ID from an earlier share, and pins are served by ID
			pins = slices.DeleteFunc(slices.Clone(s.handouts), func(h *handout) bool { return h.command.verb() != "pin" })
		}
		s.checkAllowed(leakToStranger, get.command, got, pins...)
		return
	}
	s.compare(shares[0], leakToStranger, get.command, got)
}

// getByID lets the stranger ask for the ID of a file that is neither public nor pinned. Anybody may get a pinned file in this way.
func (s *scene) getByID(public []*handout) {
	secret := s.readPath()
	for _, h := range s.handouts {
		if h.command.verb() == "pin" || slices.Contains(public, h) {
			maps.DeleteFunc(secret, func(name string, c content) bool { return h.due[name] == c || h.tolerated[c] })
		}
	}
	if len(secret) == 0 {
		return
	}
	id := contentid.Root([]byte(secret[pick(s.world, secret.sortedPaths())]))
	get := s.beginDownload(s.eve, "get", id.String(), "--no-serve")
	s.checkAllowed(leakByID, get.command, s.finishDownload(get))
}

// openLink lets a guest download the whole link, and then ask for each file of the folder by its path.
func (s *scene) openLink(h *handout) {
	s.compare(h, leakToGuest, h.command, s.downloadLink(h))
	for _, name := range s.readPath().sortedPaths() {
		got, _ := s.downloadAsGuest(s.home, h.word, strings.TrimPrefix(name, sceneFolder+"/")) // an error brings no file
		s.checkAllowed(leakToGuest, h.command, got, h)
		if slices.Contains(h.listMissing(got), name) {
			s.story.fail(promiseBroken, h.command, "the guest of %s can't get %s by its path", h, name)
		}
	}
}

func (s *scene) downloadLink(h *handout) files {
	got, err := s.downloadAsGuest(s.home, linkPattern.FindString(h.command.screen.String()), "")
	result := fmt.Sprint(got.sortedPaths())
	if err != nil {
		result = err.Error()
	}
	s.story.tell("a guest opens the link of %s: %s", h, result)
	return got
}

// openLinkOfOffer uses up an offer. A plain link omits edited files, so the receiver of those types the code.
func (s *scene) openLinkOfOffer(h *handout) {
	if h.isEdited {
		s.typeCode(h, s.bob)
		return
	}
	s.compare(h, leakToGuest, h.command, s.downloadLink(h))
	s.noteDelivered(h)
}

// typeCode lets all receivers type a code at the same moment. One gets the files. The others get at most what another
// command has given them anyway.
func (s *scene) typeCode(h *handout, receivers ...*device) {
	var gets []download
	for _, i := range s.random.Perm(len(receivers)) {
		gets = append(gets, s.beginDownload(receivers[i], "get", h.word))
	}
	if len(gets) > 1 {
		s.story.Counts["codes with competing receivers"]++
	}
	winner := gets[0]
	var won files
	uses := 0
	for _, get := range gets {
		got := s.finishDownload(get)
		s.checkAllowed(leakToReceiver, get.command, got, h)
		if len(got) == 0 && get.exit == exitDone {
			s.story.fail(sentUntrue, get.command, "%s succeeds without a file", get)
		}
		if len(s.listUnallowed(got, s.listWithoutCode(get.device))) > 0 {
			uses++
		}
		if len(got) > len(won) {
			winner = get
			won = got
		}
	}
	if uses > 1 {
		s.story.fail(codeWorksTwice, h.command, "%d receivers get files of %s", uses, h)
	}
	s.compare(h, leakToReceiver, winner.command, won)
	s.noteDelivered(h)
}

// listWithoutCode returns the handouts whose files a device may get without a code, once it knows their IDs.
func (s *scene) listWithoutCode(d *device) []*handout {
	return slices.DeleteFunc(s.listOpen("add", "send", "pin"), func(h *handout) bool {
		switch h.command.verb() {
		case "add":
			return s.isForBob && d != s.bob
		case "send":
			return h.command.flagValue("--to") != d.id
		}
		return false
	})
}

// acceptOffer lets Bob accept what was sent to him.
func (s *scene) acceptOffer(h *handout) {
	accept := s.beginDownload(s.bob, "inbox", "accept", h.word)
	s.compare(h, leakToReceiver, accept.command, s.finishDownload(accept))
	s.noteDelivered(h)
}

// findNewOffer returns the ID of the offer in Bob's inbox that no handout has yet.
func (s *scene) findNewOffer() string {
	for _, id := range findAll(offerIDPattern, s.arrange(s.bob, "inbox", "--json")) {
		if !slices.ContainsFunc(s.handouts, func(h *handout) bool { return h.word == id }) {
			return id
		}
	}
	return "none"
}

// noteDelivered ends an offer, whose command must end as well.
func (s *scene) noteDelivered(h *handout) {
	h.hasEnded = true
	select {
	case <-h.command.ended:
	case <-time.After(settleTime):
		s.story.fail(hangs, h.command, "%s still waits after its download", h)
	}
}

// restorePin wakes the NAS until it has its copy, and downloads the pin there.
func (s *scene) restorePin(h *handout) {
	if h.hasEnded || h.mayHaveEnded { // the name means another version
		return
	}
	s.story.tell("the NAS wakes up")
	s.wake(s.nas)
	defer s.nas.switchOff()
	ann := &owner{laptop: s.ann, folder: path.Base(s.root)}
	tired := time.Now().Add(patience)
	time.Sleep(settleTime)
	for copylessPattern.MatchString(s.readPinState(ann)) {
		if time.Now().After(tired) {
			isEditRestricted := h.isEdited && s.isForBob // the pinned version is gone, and the new one is not for the group
			if !isEditRestricted {
				s.story.fail(hangs, h.command, "%s has no copy after %s; pins says %q", h, patience, s.readPinState(ann))
			}
			h.mayHaveEnded = true
			return
		}
		time.Sleep(settleTime)
	}
	h.followsEdits = false
	get := s.beginDownload(s.nas, "get", "@"+groupName+"/"+ann.folder, "--no-serve")
	s.compare(h, leakToGroup, get.command, s.finishDownload(get))
}
