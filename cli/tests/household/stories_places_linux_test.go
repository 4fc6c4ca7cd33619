package household

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/tests/synclab"
)

// pointLink makes a symbolic link, or points it elsewhere.
func (w *world) pointLink(d *device, at, target string) {
	os.Remove(filepath.Join(d.dir, at)) // it may not exist
	w.must(os.Symlink(target, filepath.Join(d.dir, at)))
}

func TestLinkThatIsPointedElsewhereKeepsItsRules(t *testing.T) {
	for _, first := range []string{"current/build", "r1/build"} {
		tellStory(t, func(w *world) {
			ann, bob, eve := w.addServer("ann"), w.addServer("bob"), w.addServer("eve")
			w.saveAll(ann, "r1/build/one=1 r1/build/key=k r2/build/two=2 r2/build/key=l")
			w.pointLink(ann, "current", "r1")
			w.expect(ann, exitDone, "add "+first)
			w.expect(ann, exitDone, "add current/build --exclude key --to "+bob.id)
			w.expect(eve, exitNotFound, "get build")

			w.pointLink(ann, "current", "r2")
			w.expect(ann, exitDone, "add current/build")
			w.expect(eve, exitNotFound, "get build")
			w.expectDownload(bob, "build", "build/two")
		})
	}
}

func TestLinkIsASecondNameWithTheSameLimits(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob, eve := w.addServer("ann"), w.addServer("bob"), w.addServer("eve")
		w.saveAll(ann, "v1/app=1")
		w.pointLink(ann, "latest", "v1")
		w.expect(ann, exitDone, "add v1 latest")
		w.expect(eve, exitDone, "ls latest", "app")
		w.expect(ann, exitDone, "rm latest", "still shared as .*v1")
		w.expect(eve, exitDone, "ls v1", "app")

		w.expect(ann, exitDone, "add latest")
		w.expect(ann, exitDone, "add v1 --to "+bob.id, "latest is no longer shared")
		w.expect(eve, exitNotFound, "get latest")

		w.expect(ann, exitDone, "add latest")
		w.expect(eve, exitNotFound, "get latest")
		w.expectDownload(bob, "latest", "latest/app")
	})
}

func TestRulesHoldAfterAPathHasBecomeALink(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.saveAll(ann, "Documents/pay=secret Documents/menu=soup talk=words")
		w.expect(ann, exitDone, "add Documents/pay talk --to "+bob.id)
		w.expect(ann, exitDone, "rm pay")

		w.saveAll(ann, "disk/data/pay=secret disk/data/menu=soup disk/talk=words")
		w.must(os.RemoveAll(filepath.Join(ann.dir, "Documents")))
		w.pointLink(ann, "Documents", "disk/data")
		w.pointLink(ann, "talk", "disk/talk")

		w.awaitEnd(w.launch(ann, "add disk/data"))
		w.expectDownload(bob, "data", "data/menu")
		w.expect(ann, exitDone, "rm disk/talk")
	})
}

func TestMovedShareKeepsItsExclusionAfterItsEnd(t *testing.T) {
	testset.Slow(t)
	const scanned = 11 * time.Minute
	for _, untilEnd := range []time.Duration{0, scanned} {
		tellStory(t, func(w *world) {
			synclab.SilenceNotifications(w.t)
			ann, bob := w.addServer("ann"), w.addServer("bob")
			w.saveAll(ann, "album/beach=1 album/private/scan=2 Public/a=3")
			w.expect(ann, exitDone, "add album --exclude private")
			w.expect(ann, exitDone, "add Public --watch")
			time.Sleep(time.Minute)

			w.moveFile(ann, "album", "Public/album")
			time.Sleep(untilEnd)
			w.expect(ann, exitDone, "rm album")
			time.Sleep(scanned)

			w.saveAll(ann, "album/other=4")
			w.expect(ann, exitDone, "add album")
			w.moveFile(ann, "Public/album", "Public/Rome")
			time.Sleep(scanned)
			w.expectDownload(bob, "Public", "Public/Rome/beach", "Public/a")
		})
	}
}

func TestLinkToAHiddenFolderStaysOutOfAShare(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.saveAll(ann, "site/.secrets/tls/key=1 site/.annex/scan=2")
		w.pointLink(ann, "site/certs", ".secrets/tls")
		w.pointLink(ann, "site/scan", ".annex/scan")

		const warning = "links to hidden folders are left out: certs;"
		w.expect(ann, exitDone, "add site", warning)
		w.expectDownload(bob, "site", "site/scan")
		w.awaitText(w.launch(ann, "serve-link ./site"), warning)

		w.createGroup(ann, bob)
		w.expect(ann, exitDone, "pin ./site --wait --replicas 2")
		w.expectDownload(bob, "@office/site", "site/certs/key", "site/scan")
		w.expect(ann, exitDone, "add site/certs")
		w.expectDownload(bob, "certs", "certs/key")
		w.refute(w.expect(ann, exitDone, "add site --hidden"), "left out")
	})
}

func TestInnerRuleReachesTheLinksOfTheOuterShare(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.saveAll(ann, "pics/2025/a.raw=1 pics/2025/.cache/b.raw=2 pics/2025/c=3 pics/best/d.raw=4")
		w.pointLink(ann, "pics/best/a", "../2025/a.raw")
		w.pointLink(ann, "pics/best/b", "../2025/.cache/b.raw")
		w.expect(ann, exitDone, "add pics")

		w.expect(ann, exitDone, "add pics/2025 --exclude *.raw", "only 2 of its 5 files")
		w.expectDownload(bob, "pics", "pics/2025/c", "pics/best/d.raw")
	})
}

func TestOuterShareKeepsTheExclusionsOfManyEndedShares(t *testing.T) {
	testset.Slow(t)
	tellStory(t, func(w *world) {
		synclab.SilenceNotifications(w.t)
		ann := w.addServer("ann")
		albums := ""
		for i := range 40 {
			w.saveAll(ann, fmt.Sprintf("pics/a%d/x.jpg=%[1]d pics/a%[1]d/x.raw=r%[1]d", i))
			albums += fmt.Sprint(" pics/a", i)
		}
		w.expect(ann, exitDone, "add pics --watch")
		time.Sleep(time.Minute)
		w.expect(ann, exitDone, "add --exclude *.raw"+albums)
		w.expect(ann, exitDone, "rm"+albums)

		for _, name := range []string{"first", "second"} {
			w.saveFile(ann, "pics/"+name, name)
			time.Sleep(11 * time.Minute)
			w.refute(w.expect(ann, exitDone, "ls pics", name, "a39/x.jpg"), ".raw")
		}
	})
}

func TestEarlierTargetOfALinkStaysRestricted(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.saveAll(ann, "app/v1/one=1 app/v2/two=2 app/notes=3")
		for _, version := range []string{"app/v1", "app/v2"} {
			w.pointLink(ann, "current", version)
			w.expect(ann, exitDone, "add current --to "+bob.id)
		}

		w.awaitEnd(w.launch(ann, "add app"))
		w.expectDownload(bob, "app", "app/notes")
	})
}

func TestWatchedShareLosesACopyThatBecomesARestrictedShare(t *testing.T) {
	tellStory(t, func(w *world) {
		synclab.SilenceNotifications(w.t)
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.saveAll(ann, "taxes/pay=secret disk/taxes/pay=secret disk/menu=soup")
		w.expect(ann, exitDone, "add taxes --to "+bob.id)
		w.expect(ann, exitDone, "add disk --watch")

		w.must(os.RemoveAll(filepath.Join(ann.dir, "taxes")))
		w.pointLink(ann, "taxes", "disk/taxes")
		time.Sleep(11 * time.Minute)
		w.expectDownload(bob, "disk", "disk/menu")
	})
}

func TestIgnoredPathThroughALinkStaysOutAtItsRealPlace(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.createGroup(ann, bob)
		w.saveAll(ann, "site/v1/SECRET=1 site/v1/page=2")
		w.pointLink(ann, "site/cur", "v1")
		w.saveFile(ann, "site/.p2pignore", "/cur\n/cur/SECRET\n!/v1/SECRET\n")

		w.expectDownload(bob, w.sendAndShow(ann, "site", "sends"), "site/v1/page")
		got, err := w.downloadAsGuest(w.home, w.awaitText(w.launch(ann, "serve-link ./site"), `(http://\S+)\s`), "")
		if err != nil || len(got) != 1 || got.has("1") {
			w.t.Errorf("the guest gets %q, %v; want only the page", got, err)
		}

		w.expect(ann, exitDone, "pin ./site --wait --replicas 2")
		w.expectDownload(bob, "@office/site", "site/v1/page")
		w.expect(ann, exitDone, "add site")
		w.expectDownload(bob, "site", "site/v1/page")

		code := w.sendAndShow(ann, "site/v1", `left out by .*site/.p2pignore: SECRET;`)
		w.expectDownload(bob, code, "v1/page")
	})
}

func TestExclusionsFollowALinkInAWatchedShare(t *testing.T) {
	testset.Slow(t)
	for _, how := range []struct{ lines, flags string }{{lines: "/cur/SECRET\n"}, {flags: " --exclude cur/SECRET"}} {
		tellStory(t, func(w *world) {
			synclab.SilenceNotifications(w.t)
			ann, bob := w.addServer("ann"), w.addServer("bob")
			w.saveAll(ann, "site/v1/SECRET=1 site/v1/page=2")
			w.pointLink(ann, "site/cur", "v1")
			w.saveFile(ann, "site/.p2pignore", "/cur\n"+how.lines)
			w.expect(ann, exitDone, "add site --watch"+how.flags)
			w.expectDownload(bob, "site", "site/v1/page")

			w.must(os.RemoveAll(filepath.Join(ann.dir, "site/v1")))
			w.saveAll(ann, "site/v2/SECRET=3 site/v2/page=4")
			w.pointLink(ann, "site/cur", "v2")
			time.Sleep(11 * time.Minute)
			w.expectDownload(bob, "site", "site/v2/page")
			w.expectDownload(bob, w.sendAndShow(ann, "site/v2", "left out.*: SECRET;"), "v2/page")
		})
	}
}

func TestInnerRuleReachesWhereItsLinkLeads(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.saveAll(ann, "code/common/key=1 code/common/lib=2 code/web/page=3")
		w.pointLink(ann, "code/web/conf", "../common")
		w.expect(ann, exitDone, "add code --exclude /web/conf")

		w.saveFile(ann, "code/web/.p2pignore", "/conf\n/conf/key\n")
		w.expect(ann, exitDone, "add code/web", "only 2 of its 3 files")
		w.expectDownload(bob, "code", "code/common/lib", "code/web/page")
	})
}

func TestSharedFileIsFoundAfterItWasMovedAndLinkedBack(t *testing.T) {
	moves := map[string]func(w *world, d *device){
		"renamed":           func(w *world, d *device) { w.moveFile(d, "talk", "disk/speech") },
		"copied and edited": func(w *world, d *device) { w.saveFile(d, "disk/speech", "more words") },
	}
	for name, move := range moves {
		begin := func(w *world) (ann, bob *device) {
			ann, bob = w.addServer("ann"), w.addServer("bob")
			w.saveAll(ann, "talk=words disk/other=1")
			w.expect(ann, exitDone, "add talk")
			move(w, ann)
			w.pointLink(ann, "talk", "disk/speech")
			return ann, bob
		}

		t.Run(name+", get", func(t *testing.T) {
			tellStory(t, func(w *world) {
				ann, bob := begin(w)
				w.expect(bob, exitDone, "add "+w.saveFile(bob, "song", "tune"))
				w.awaitText(w.launch(ann, "get song --force -o disk/speech"), "would change your share .*talk")
			})
		})
		t.Run(name+", add", func(t *testing.T) {
			tellStory(t, func(w *world) {
				ann, bob := begin(w)
				w.expect(ann, exitDone, "add disk/speech --to "+bob.id, "talk is no longer shared")
				w.expect(w.addServer("eve"), exitNotFound, "get talk")
			})
		})
	}
}
