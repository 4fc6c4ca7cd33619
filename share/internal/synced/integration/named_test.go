package integration

import (
	"testing"
	"time"
)

// startWithPrivateDir returns two devices, of which Ann excludes photos/2026/private.
func startWithPrivateDir(t *testing.T, pattern string) (ann, bob *device) {
	ann, bob = startPair(t, with(filler, tree{"photos/2026/a": "public"}))
	ann.exclude(pattern)
	ann.write(tree{"photos/2026/private/scan": "passport"})
	ann.settle(time.Time{})
	return ann, bob
}

func TestExcludedDirStaysExcludedWhenAParentIsRenamed(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		rename func(ann, bob *device)
		dir    string
		more   tree
	}{
		"parent":         {rename: func(ann, _ *device) { ann.rename("photos/2026", "photos/[Rome]") }, dir: "photos/[Rome]"},
		"grandparent":    {rename: func(ann, _ *device) { ann.rename("photos", "old") }, dir: "old/2026"},
		"another device": {rename: func(_, bob *device) { bob.rename("photos", "old") }, dir: "old/2026"},
		"while off, with a successor": {dir: "photos/Rome", more: tree{"photos/2026/b": "new"}, rename: func(ann, _ *device) {
			ann.stop()
			ann.rename("photos/2026", "photos/Rome")
			ann.write(tree{"photos/2026/b": "new", "photos/2026/private/visa": "visa"})
			ann.start()
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ann, bob := startWithPrivateDir(t, "photos/2026/private")
			c.rename(ann, bob)
			shared := with(with(filler, c.more), tree{c.dir + "/a": "public"})
			ann.awaitShared(shared, bob)
			ann.awaitText(c.dir+"/private/scan", "passport")

			ann.stop()
			ann.start()
			ann.exclude("photos/2026/private") // as a script does each night
			ann.write(tree{"1": "later", "2": "after the restart"})
			awaitFiles(t, with(shared, tree{"1": "later", "2": "after the restart"}), bob)
			if patterns := ann.status().ExcludeMoved; len(patterns) != 1 {
				t.Errorf("the status has the moved paths %q, want the new one", patterns)
			}

			ann.exclude("")
			bob.awaitText(c.dir+"/private/scan", "passport")
		})
	}
}

func TestRuleFollowsOnlyTheParentsOfADirThatItNames(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ pattern, from, to, scan string }{
		"renamed itself": {"photos/2026/private", "photos/2026/private", "photos/2026/open", "photos/2026/open/scan"},
		"moved out":      {"photos/2026/private", "photos/2026/private", "photos/private", "photos/private/scan"},
		"wildcard":       {"photos/20*/private", "photos/2026", "photos/Rome", "photos/Rome/private/scan"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ann, bob := startWithPrivateDir(t, c.pattern)
			ann.rename(c.from, c.to)
			bob.awaitText(c.scan, "passport")
		})
	}
}

func TestRuleOfAPausedFolderFollowsItsDir(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, with(filler, tree{"2026/a": "public"}))
	ann.pause(time.Hour)
	ann.write(tree{"2026/private/scan": "passport"})
	ann.exclude("/2026/private")
	ann.rename("2026", "Rome")

	_, err := ann.Lib.ResumeSync(ann.dir)
	must(t, err)
	ann.awaitShared(with(filler, tree{"Rome/a": "public"}), bob)
}
