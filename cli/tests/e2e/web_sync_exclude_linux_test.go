package e2e

import (
	"fmt"
	"os"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// TestPageExcludesASubfolder checks the files on both devices. As a pattern, the subfolder's name would match "a b".
func TestPageExcludesASubfolder(t *testing.T) {
	t.Parallel()
	const kept, deleted, hers, his = "[a] */kept", "[a] */deleted", "[a] */hers", "[a] */his"
	ann, bob := startSyncedNotes(t, "", kept, deleted, "a b/one", "a b/.cache/two")
	bob.awaitFile(deleted, deleted)
	ann.peer.Must(t, "sync", ann.path("notes"), "--exclude", "*.raw", "--exclude", "!best.raw")
	ann.sees("except best.raw")

	ann.press("Exclude a subfolder…")
	ann.click("the subfolder", ann.lookUp("button", `\[a\]`))
	ann.press("Choose “{}”")
	ann.sees("No file is deleted.")
	ann.check("exclude-question")
	ann.press("Exclude")
	ann.at("[a]").sees("Sync again…")
	ann.checkPatterns(`[*.raw !best.raw /\[a] \*/]`)
	ann.press("Choose folders")
	ann.b.Await("the tree without it", `document.querySelectorAll('.tree li').length === 1`)
	ann.check("excluded")

	ann.save(hers, hers)
	bob.save(his, his)
	lab.NoError(t, os.Remove(bob.path("notes", deleted)))
	for _, name := range []string{"a b/new", "deep/[a] */new"} {
		ann.save(name, name)
		bob.awaitFile(name, name)
	}
	bob.save("answer", "answer")
	ann.awaitFile("answer", "answer")
	ann.awaitFile(his, "")
	ann.awaitFile(deleted, deleted)
	bob.awaitFile(hers, "")
	bob.awaitFile(kept, kept)

	ann.at("[a]").press("Sync again…")
	ann.press("Sync again")
	ann.awaitFile(his, his)
	ann.awaitFile(deleted, "")
	ann.awaitFile(kept, kept)
	bob.awaitFile(hers, hers)
	ann.checkPatterns(`[*.raw !best.raw]`)

	bob.excludeTypedPaths()
	ann.b.CheckNoProblems()
}

// excludeTypedPaths tries a folder outside, excludes a hidden one twice, and ends that only rule.
func (o notesOwner) excludeTypedPaths() {
	choose := func(path string) {
		o.press("Exclude a subfolder…")
		o.sees("a b")
		typePath(o.turn(), path)
	}
	awaitRefusal := o.watch("Choose a folder inside {}.")
	choose(o.path("notes") + "/..")
	awaitRefusal()
	for range 2 {
		choose(o.path("notes", "a b", ".cache"))
		o.press("Exclude")
		o.sees("Sync again…")
		o.checkPatterns(`[/a b/.cache/]`)
	}
	o.check("excluded")
	o.pressAll("Sync again…", "Sync again")
	o.misses("Excluded on this computer")
	o.checkPatterns(`[]`)
}

// checkPatterns also checks that the folder has no code.
func (o notesOwner) checkPatterns(want string) {
	o.t.Helper()
	folder := o.peer.RunPlain(o.t, "sync").Events[0]
	patterns, _ := folder["exclude"].([]any)
	if fmt.Sprint(patterns) != want || folder.Text("code") != "" {
		o.t.Errorf("%s has the patterns %v and the code %q, want %s and no code", o.name, patterns, folder.Text("code"), want)
	}
}
