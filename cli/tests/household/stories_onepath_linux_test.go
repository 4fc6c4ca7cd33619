package household

import (
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// tellScene runs fixed steps on one path. Then each audience must get exactly what its own command has promised.
func tellScene(t *testing.T, root string, steps func(s *scene)) {
	tellStory(t, func(w *world) {
		s := w.beginScene(root)
		steps(s)
		s.collectAll()
		for _, f := range w.story.Faults {
			w.t.Errorf("%s\n%s", f, w.story.StepsUntil(f, *allScreens))
		}
	})
}

func TestOnePathLinkPublishesNoNewFile(t *testing.T) {
	tellScene(t, sceneFolder, func(s *scene) {
		s.handOut("add")
		s.save("Trip/passport.pdf")
		s.makeLink()
		s.collectAll()
		s.endAny()
	})
}

func TestOnePathLinkBesideSendHasNoHiddenFile(t *testing.T) {
	tellScene(t, sceneFolder, func(s *scene) {
		s.handOut("send")
		s.makeLink()
		s.openLink(s.listOpen("serve-link")[0])
	})
}

func TestOnePathLinkOutlastsDeliveredSend(t *testing.T) {
	tellScene(t, sceneFile, func(s *scene) {
		s.handOut("send")
		s.makeLink()
		s.typeCode(s.listOpen("send")[0], s.bob)
	})
}

func TestOnePathPinWorksBesideWaitingSend(t *testing.T) {
	testset.Slow(t)
	tellScene(t, sceneFolder, func(s *scene) {
		s.handOut("send")
		s.pin()
	})
}

func TestOnePathSendExcludesFromSharedFolder(t *testing.T) {
	tellScene(t, sceneFolder, func(s *scene) {
		s.handOut("add")
		s.handOut("send", "--exclude", "Trip/Drafts")
	})
}

func TestOnePathSendOfChangedFolderKeepsItsShare(t *testing.T) {
	tellScene(t, sceneFolder, func(s *scene) {
		s.handOut("add")
		s.save("Trip/passport.pdf")
		s.save("Trip/notes.txt")
		s.handOut("send")
		s.checkShare()
	})
}
