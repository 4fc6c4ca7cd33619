package integration

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share"
)

func TestOnlyAnEditEndsAnIncludedRule(t *testing.T) {
	t.Parallel()
	for name, replace := range map[string]func(ann, bob *device){
		"undo":     func(_, bob *device) { bob.undo("rules", share.UndoOptions{}) },
		"deletion": func(_, bob *device) { bob.remove("rules") },
		"backup": func(_, bob *device) {
			bob.stop()
			bob.write(tree{"rules": "*.o\n"})
			bob.backdate("rules", time.Hour)
			bob.start()
		},
		"conflict": func(ann, bob *device) {
			bob.stop()
			ann.write(tree{"rules": "*.o\n*.key\n*.a\n"})
			ann.awaitStatus("the edit", func(s share.Synced) bool { return s.StignoreRules == 3 })
			bob.write(tree{"rules": "*.o\n*.b\n"})
			bob.start()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ann := newDevice(t, "ann", with(filler, tree{".stignore": "#include rules\n", "rules": "*.o\n"}))
			bob := newDevice(t, "bob", nil)
			bob.join(ann, share.SyncOptions{})
			edit := func(from, to *device, local, text string) {
				from.write(tree{local: text})
				to.awaitText(local, text)
				await(t, func() string { return describeUnrest([]*device{ann, bob}) })
			}
			edit(ann, bob, "rules", "*.o\n*.key\n")
			ann.write(tree{"bank.key": "secret"})
			replace(ann, bob)
			ann.awaitStatus("the other rules", func(s share.Synced) bool {
				return s.State == share.FollowCurrent && !strings.Contains(readTree(ann.dir)["rules"], "key")
			})
			ann.stop()
			ann.start()
			edit(bob, ann, "1", "from bob")
			edit(ann, bob, "rules", "*.unrelated\n")
			edit(ann, bob, "2", "from ann")
			if readTree(bob.dir)["bank.key"] != "" {
				t.Fatal("the ignored file was sent")
			}
			edit(ann, bob, "rules", "*.key\n")
			edit(ann, bob, "rules", "*.none\n")
			bob.awaitText("bank.key", "secret")
		})
	}
}

func TestEditOnAnotherDeviceEndsAnIncludedRule(t *testing.T) {
	t.Parallel()
	ann := newDevice(t, "ann", with(filler, tree{".stignore": "#include rules\n", "rules": "*.o\n*.log\n", "a.log": "a line"}))
	bob := newDevice(t, "bob", nil)
	bob.join(ann, share.SyncOptions{})
	bob.write(tree{"rules": "*.o\n"})
	bob.awaitText("a.log", "a line")
}

func TestChangesThatWaitForUnreadableRulesAreCounted(t *testing.T) {
	t.Parallel()
	ann := newDevice(t, "ann", with(filler, tree{".stignore": "#include rules\n", "rules": "*.o\n"}))
	bob := newDevice(t, "bob", nil)
	bob.join(ann, share.SyncOptions{})
	bob.write(tree{"rules": "[unclosed\n"})
	ann.awaitText("rules", "[unclosed\n")
	bob.write(tree{"new": "from bob"})
	ann.awaitStatus("the cause", func(s share.Synced) bool { return s.Missing == 1 && strings.Contains(s.Problem, "ignore file") })
	ann.write(tree{"rules": "*.a\n"})
	ann.awaitText("new", "from bob")
}

func TestDeviceJoinsWithoutTheFileThatItsStignoreIncludes(t *testing.T) {
	t.Parallel()
	files := with(filler, tree{"conf/rules": "*.key\n"})
	ann, cat := startPair(t, with(files, tree{"1": "outdated"}))
	ann.write(tree{"1": files["1"]})
	awaitFiles(t, files, ann, cat)
	private := tree{".stignore": "#include conf/rules\n", "bank.key": "secret"}
	bob := newDevice(t, "bob", with(private, tree{"new": "from bob", "1": "outdated"}))
	if _, err := bob.Lib.Sync(t.Context(), bob.dir, share.SyncOptions{}); !errors.Is(err, share.ErrRefused) {
		t.Fatalf("Sync without the included file = %v, want ErrRefused", err)
	}
	bob.join(ann, share.SyncOptions{})
	files = with(files, tree{"new": "from bob"})
	awaitParts(t, ann, files, bob, with(files, private))
}

// Many editors empty a file before they write it.
func TestRulesHoldWhileTheirFileIsSaved(t *testing.T) {
	t.Parallel()
	for _, file := range []string{".stignore", "rules"} {
		ann := newDevice(t, "ann", with(filler, tree{".stignore": "#include rules\n", "rules": "*.key\n", "bank.key": "secret"}))
		bob := newDevice(t, "bob", nil)
		bob.join(ann, share.SyncOptions{})
		for _, name := range []string{"first", "second"} {
			ann.write(tree{file: ""})
			ann.write(tree{name: "news"})
			bob.awaitText(name, "news")
		}
		if readTree(bob.dir)["bank.key"] != "" {
			t.Errorf("the ignored file was sent while %s was empty", file)
		}
		ann.backdate(file, time.Hour)
		if file == ".stignore" { // an included file with an older time counts as a restored backup
			bob.awaitText("bank.key", "secret")
		}
	}
}
