package household

import (
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/tests/synclab"
)

// These stories give a command the paths that a shell makes of a wildcard.

const includeQuestion = `Include (it|them) all the same\? \[y/N\]`

func (w *world) saveFiles(d *device, paths string) {
	for _, path := range strings.Fields(paths) {
		w.saveFile(d, path, path)
	}
}

func TestUnquotedExcludeStaysOutOfAWatchedFolder(t *testing.T) {
	tellStory(t, func(w *world) {
		synclab.SilenceNotifications(w.t)
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.saveFiles(ann, "pics/a.jpg pics/1.raw pics/[2].raw pics/diary/may.txt")

		w.answerOnce(ann, "add --watch pics --exclude pics/1.raw pics/[2].raw pics/diary", includeQuestion, "", exitDone)
		w.refute(w.expect(ann, exitDone, "ls"), "diary")
		w.expectDownload(bob, "pics", "pics/a.jpg")

		w.saveFiles(ann, "pics/b.jpg pics/3.raw pics/[2].raw pics/diary/june.txt")
		time.Sleep(11 * time.Minute)
		w.expectDownload(bob, ann.id+"/pics", "pics/a.jpg", "pics/b.jpg")
	})
}

func TestUnquotedExcludeReachesSubfolders(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.saveFiles(ann, "1.raw 2.raw pics/a.jpg pics/3.raw")

		w.answerOnce(ann, "add 1.raw 2.raw pics --exclude 1.raw 2.raw", includeQuestion, "", exitDone)
		w.expectDownload(bob, "pics", "pics/a.jpg")
	})
}

func TestIgnoreFileReachesIntoSeveralWatchedFolders(t *testing.T) {
	tellStory(t, func(w *world) {
		synclab.SilenceNotifications(w.t)
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.saveFiles(ann, "docs/a.txt site/index.html site/tls.pem site/ca.pem site/drafts/1.txt")
		w.saveFile(ann, ".p2pignore", "*.pem\n!ca.pem\n/site/drafts/\n")

		w.expect(ann, exitDone, "add --watch docs site", "left out by .*: drafts/, tls.pem")
		w.expectDownload(bob, "site", "site/ca.pem", "site/index.html")

		w.saveFiles(ann, "docs/b.txt docs/new.pem")
		time.Sleep(11 * time.Minute)
		w.expectDownload(bob, "docs", "docs/a.txt", "docs/b.txt")

		w.saveFile(ann, ".p2pignore", "*.pem\n*.key\n")
		w.saveFiles(ann, "docs/c.txt docs/new.key")
		time.Sleep(11 * time.Minute)
		w.expectDownload(bob, "docs", "docs/a.txt", "docs/b.txt", "docs/c.txt")
	})
}

func TestSeveralPathsDoNotOverruleTheShareAboveThem(t *testing.T) {
	for name, c := range map[string]struct{ dir, command, moved, to string }{
		"present":           {dir: "pics/2026"},
		"removed":           {dir: "pics/2026", command: "rm pics"},
		"renamed":           {dir: "old/2026", moved: "pics", to: "old"},
		"subfolder renamed": {dir: "pics/old", moved: "pics/2026", to: "pics/old"},
	} {
		t.Run(name, func(t *testing.T) {
			tellStory(t, func(w *world) {
				ann, bob := w.addServer("ann"), w.addServer("bob")
				w.saveFiles(ann, "pics/2026/tax pics/2026/1.raw pics/2026/may/a.jpg pics/2026/may/2.raw")
				w.expect(ann, exitDone, "add pics --exclude pics/2026/tax --exclude *.raw")
				if c.command != "" {
					w.expect(ann, exitDone, c.command)
				}
				if c.moved != "" {
					w.moveFile(ann, c.moved, c.to)
				}

				w.answerOnce(ann, strings.ReplaceAll("add D/1.raw D/may D/tax", "D", c.dir), includeQuestion, "", exitDone)
				shares := w.expect(ann, exitDone, "ls")
				w.refute(shares, "tax")
				w.refute(shares, "1.raw")
				w.expectDownload(bob, "may", "may/a.jpg")

				w.refute(w.expect(ann, exitDone, "add "+c.dir+"/tax"), "warning")
			})
		})
	}
}

func TestNoDoubtAboutEntriesThatAShareAboveLeavesOut(t *testing.T) {
	tellStory(t, func(w *world) {
		synclab.SilenceNotifications(w.t)
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.saveFiles(ann, "work/a.txt work/site/index.html work/site/tls.pem")
		w.saveFile(ann, "work/.p2pignore", "*.pem\n")
		w.expect(ann, exitDone, "add work")

		w.refute(w.expect(ann, exitDone, "add --watch work/a.txt work/site"), "although")
		w.expectDownload(bob, "site", "site/index.html")
	})
}

func TestListForPinLeavesIgnoredFilesOut(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, nas := w.addServer("ann"), w.addServer("nas")
		w.createGroup(ann, nas)
		w.saveFiles(ann, "a.txt key.pem tls.pem")
		w.saveFile(ann, ".p2pignore", "*.pem\n")

		screen := w.awaitEnd(w.begin(ann, strings.NewReader("a.txt\nkey.pem\ntls.pem\n"), "pin", "-", "--replicas", "2"))
		if count := strings.Count(screen, "left out 2 paths, because a .p2pignore file covers key.pem, tls.pem"); count != 1 {
			w.t.Errorf("there are %d notes, want 1:\n%s", count, screen)
		}
		w.refute(w.expect(ann, exitDone, "pins", "a.txt"), ".pem")

		w.expectOfList(ann, exitRefused, "pin -", "key.pem\ntls.pem\n", "left out 2 paths")
	})
}

func TestUnquotedExcludeBesideOnlyFilesIsQuestioned(t *testing.T) {
	tellStory(t, func(w *world) {
		ann := w.addServer("ann")
		w.saveFiles(ann, "a.jpg b.jpg 1.raw 2.raw")

		w.answerOnce(ann, "add a.jpg --exclude 1.raw 2.raw", `Continue all the same\?`, "", exitRefused)
		w.refute(w.expect(ann, exitDone, "ls"), "raw")
		w.refute(w.expect(ann, exitDone, "add a.jpg b.jpg --exclude *.raw"), "warning")
	})
}

func TestSendAsksOnceAboutIgnoredAndRepeatedPaths(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.saveFiles(ann, "a.jpg 1.raw 2.raw key.pem site/index.html site/tls.pem")
		w.saveFile(ann, ".p2pignore", "*.pem\n")
		const line = "send a.jpg 1.raw 2.raw key.pem site site/tls.pem --exclude 1.raw 2.raw"

		for answer, want := range map[string]string{
			"":  "a.jpg site/index.html",
			"y": "2.raw a.jpg key.pem site/index.html site/tls.pem tls.pem",
		} {
			typed := line
			if answer == "y" {
				typed = strings.Replace(line, " 2.raw", "", 1) // an offer can't have a name twice
			}

			c := w.begin(ann, nil, strings.Fields(typed)...)
			w.awaitText(c, includeQuestion)
			c.typeLine(answer)
			w.expectDownload(bob, w.awaitText(c, `get it +p2pshare get (\S+)\s`), strings.Fields(want)...)
		}
	})
}

func TestPinAsksAboutIgnoredPaths(t *testing.T) {
	testset.Slow(t)
	for _, flags := range []string{"", " --sealed --recovery-file words"} {
		tellStory(t, func(w *world) {
			ann, nas := w.addServer("ann"), w.addServer("nas")
			w.createGroup(ann, nas)
			w.saveFiles(ann, "a.txt key.pem site/index.html site/tls.pem")
			w.saveFile(ann, ".p2pignore", "*.pem\n")

			// The pin of site would have tls.pem, because the ignore file is above that folder.
			w.answerOnce(ann, "pin a.txt key.pem site site/tls.pem --replicas 2"+flags, includeQuestion, "", exitDone)
			pins := w.expect(ann, exitDone, "pins", "a.txt")
			w.refute(pins, ".pem")
			w.refute(pins, "site")
		})
	}
}

func TestScriptLeavesDoubtfulPathsOutWithOneLine(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.saveFiles(ann, "pics/a.jpg pics/1.raw pics/2.raw key.pem")
		w.saveFile(ann, ".p2pignore", "*.pem\n")

		screen := w.expect(ann, exitDone, "add key.pem pics --exclude pics/1.raw pics/2.raw -q", "^note: left out .*key.pem.*pics/2.raw")
		if count := strings.Count(screen, "\n"); count != 1 {
			w.t.Errorf("there are %d lines, want 1:\n%s", count, screen)
		}

		w.expectDownload(bob, "pics", "pics/a.jpg")
		w.expect(bob, exitNotFound, "get key.pem")
	})
}
