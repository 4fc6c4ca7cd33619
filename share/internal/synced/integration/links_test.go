package integration

import (
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// awaitOnly waits until a later file of from has arrived, and d has just these files besides.
func (d *device) awaitOnly(want tree, from *device, later string) {
	d.t.Helper()
	from.write(tree{"later": later})
	d.awaitText("later", later)
	awaitFiles(d.t, with(want, tree{"later": later}), d)
}

func TestRuleThroughALinkKeepsTheRealFileHere(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		rules   tree
		exclude string
	}{
		"line":       {rules: tree{".p2pignore": "/web/cur\n/web/cur/SECRET\n"}},
		"wildcard":   {rules: tree{".p2pignore": "/w*/c*/SECRET\n"}},
		"inner line": {rules: tree{"web/.p2pignore": "/cur/SECRET\n"}},
		"flag":       {exclude: "/web/cur/SECRET"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			files := with(with(filler, c.rules), tree{"v1/page": "1", "v2/page": "2", "web/main": "3"})
			ann, bob := startPair(t, files)
			if c.exclude != "" {
				ann.exclude(c.exclude)
			}

			ann.stop()
			sharetest.Symlink(t, "../v1", ann.path("web/cur"))
			ann.write(tree{"v1/SECRET": "first"})
			ann.start()
			bob.awaitOnly(files, ann, "the start")

			ann.write(tree{"v1/SECRET": "edited"})
			bob.awaitOnly(files, ann, "the edit")

			ann.remove("v1/SECRET", "web/cur")
			sharetest.Symlink(t, "../v2", ann.path("web/cur"))
			ann.write(tree{"v2/SECRET": "second"})
			bob.awaitOnly(files, ann, "the new target")

			ann.remove("web/cur")
			bob.awaitText("v2/SECRET", "second")
		})
	}
}

func TestFileThatALinkExcludesStaysOnTheOthers(t *testing.T) {
	t.Parallel()
	files := with(filler, tree{"web/.p2pignore": "/cur/SECRET\n", "v1/SECRET": "known", "v1/page": "1"})
	ann, bob := startPair(t, files)

	sharetest.Symlink(t, "../v1", ann.path("web/cur"))
	ann.write(tree{"v1/SECRET": "private"})
	bob.awaitOnly(files, ann, "the link")

	ann.remove("v1/SECRET")
	bob.awaitOnly(files, ann, "the deletion")
}

func TestRenameElsewhereDoesNotEndARuleThroughALink(t *testing.T) {
	t.Parallel()
	files := with(filler, tree{".p2pignore": "/web/cur\n/web/cur/SECRET\n", "v1/page": "1"})
	ann, bob := startPair(t, with(files, tree{"web/main": "2"}))
	sharetest.Symlink(t, "../v1", ann.path("web/cur"))
	ann.write(tree{"v1/SECRET": "private"})
	bob.awaitOnly(with(files, tree{"web/main": "2"}), ann, "the link")

	bob.rename("web", "app")
	ann.awaitText("app/main", "2")
	ann.write(tree{"v1/SECRET": "edited", "later": "the rename"})
	bob.awaitText("later", "the rename")
	if _, has := readTree(bob.dir)["v1/SECRET"]; has {
		t.Error("bob has got v1/SECRET")
	}

	ann.awaitProblem("web", "entry.link_of_rule")
	ann.remove("v1/SECRET", "web/cur")
	awaitFiles(t, with(files, tree{"app/main": "2", "later": "the rename"}), ann, bob)
}

func TestNewPatternsDoNotSilentlyEndOneThroughALink(t *testing.T) {
	t.Parallel()
	ann, _ := startPair(t, with(filler, tree{"v1/SECRET": "1"}))
	sharetest.Symlink(t, "v1", ann.path("cur"))
	ann.exclude("/cur/SECRET")

	_, err := ann.Lib.Sync(t.Context(), ann.dir, share.SyncOptions{Exclude: []string{"*.o"}})
	if err == nil || !strings.Contains(err.Error(), "SECRET would be synced") {
		t.Errorf("other patterns: %v, want a refusal", err)
	}
}
