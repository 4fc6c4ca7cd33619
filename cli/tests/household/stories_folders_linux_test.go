package household

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// These stories are about downloads to a place that is not empty, and about scripts that run each night.

// saveAll writes the files of a text such as "album/a=1 album/b=2".
func (w *world) saveAll(d *device, files string) {
	time.Sleep(time.Second) // each version has its own time
	for file := range strings.FieldsSeq(files) {
		name, text, _ := strings.Cut(file, "=")
		w.saveFile(d, name, text)
	}
}

func TestGetCompletesAFolderInWhichItReplacesNothing(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.saveAll(ann, "Series/e1=one Series/e2=two Series/empty=")
		w.expect(ann, exitDone, "add Series")
		w.saveAll(bob, "stick/Series/e1=one stick/Series/e1.srt=mine git/Series/.gitkeep= git/Series/.git/HEAD=main shared/Series/e1=one")
		w.expect(bob, exitDone, "add shared/Series --name mine")
		for _, dir := range []string{"stick", "git", "shared"} {
			w.expect(bob, exitDone, "get Series -o "+dir)
			w.expectText(bob, dir+"/Series/e2", "two")
		}
		w.expectText(bob, "stick/Series/e1.srt", "mine")

		w.saveAll(bob, "own/Series/.a= own/Series/film=mine own/Series/empty= other/Series/e1=one other/Series/e2=mine")
		w.expect(bob, exitRefused, "get Series -o own", "it has film")
		w.expect(bob, exitRefused, "get Series -o other", "it has another e2")
	})
}

func TestMirrorWorksEachNight(t *testing.T) {
	for name, x := range map[string]struct{ get, add, copy string }{
		"file in a share":   {"iso --force", "pub", "pub/iso"},
		"shared file":       {"iso --force", "pub/iso", "pub/iso"},
		"file of a folder":  {"dist/iso --force", "pub", "pub/iso"},
		"folder in a share": {"dist", "pub", "pub/dist/iso"},
		"shared folder":     {"dist --force", "pub/dist", "pub/dist/iso"},
		"share in a folder": {"dist", "pub/dist/iso", "pub/dist/iso"},
	} {
		t.Run(name, func(t *testing.T) {
			tellStory(t, func(w *world) {
				ann, bob := w.addServer("ann"), w.addServer("bob")
				for _, night := range []string{"first", "second"} {
					w.saveAll(ann, "dist/readme=same dist/iso="+night)
					w.expect(ann, exitDone, "add dist dist/iso")
					w.expect(bob, exitDone, "get -o pub/ "+x.get)
					w.expectText(bob, x.copy, night)
					w.expect(bob, exitDone, "add --name mirror "+x.add)
				}
				w.saveAll(ann, "dist/iso=third")
				w.expect(ann, exitDone, "add dist dist/iso")
				w.saveAll(bob, x.copy+"=edited")
				w.expect(bob, exitRefused, "get --force -o pub/ "+x.get, "would change your share")
				w.expectText(bob, x.copy, "edited")
			})
		})
	}
}

func TestUnconfirmedNameIsNoSilentSuccess(t *testing.T) {
	testset.Slow(t)
	for _, get := range []string{"get prices", "get prices --no-serve", "get ann/prices"} {
		tellStory(t, func(w *world) {
			ann, bob := w.addServer("ann"), w.addServer("bob")
			w.saveAll(ann, "prices=old")
			id := w.capture(ann, "add prices", `b3:(\w{8})`)
			w.expect(bob, exitDone, "trust "+ann.id+" --as ann")
			for range 2 {
				w.refute(w.expect(bob, exitDone, get+" --force -q"), "confirmed")
			}
			w.refute(w.expect(ann, exitDone, "get prices --force -q"), "confirmed")
			w.loseDevice(ann)
			for _, flags := range []string{"", " -q", " -q --json", " --force -q"} {
				w.expect(bob, int(fault.Unreachable), get+flags, "publisher has not confirmed")
			}
			w.expect(bob, exitDone, "get --force prices#"+id)
		})
	}
}

func TestForceUpdatesACopyThatIsNotRecorded(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.saveAll(ann, "dist/index=new dist/img/a=logo")
		w.expect(ann, exitDone, "add dist")
		w.saveAll(bob, "site/index=old site/img/a=logo site/.p2pshare-old/yours/index=older work/index=mine work/plan=mine art/img/b=mine")
		for target, index := range map[string]string{"site": "site/index", "work": "work/dist/index", "art": "art/dist/index"} {
			w.expect(bob, exitDone, "get dist --force -o "+target)
			w.expectText(bob, index, "new")
		}
	})
}

func TestMovedShareIsAddedWithoutAQuestion(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.saveAll(ann, "old/Music/a=song")
		w.expect(ann, exitDone, "add old/Music")
		w.moveEntry(ann, "old", "new")
		w.awaitEnd(w.begin(ann, nil, "add", "new/Music"))
		w.expect(bob, exitDone, "get Music")
	})
}

func TestRmNamesTheSharesThatStayInAFolder(t *testing.T) {
	tellStory(t, func(w *world) {
		ann := w.addServer("ann")
		w.saveAll(ann, "Music/New/a=song Music2/b=other")
		w.expect(ann, exitDone, "add Music Music/New Music2")
		w.refute(w.expect(ann, exitDone, "rm Music", "still shared.*p2pshare rm .*Music/New"), "Music2")
		w.expect(ann, exitDone, "add Music")
		w.refute(w.expect(ann, exitDone, "rm Music Music/New"), "still shared")
	})
}

func TestDeletedFileOfAShareIsNotWorthARetry(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.saveAll(ann, "Album/a=one Album/b=two")
		w.expect(ann, exitDone, "add Album")
		w.must(os.Remove(filepath.Join(ann.dir, "Album/b")))
		w.refute(w.expect(bob, exitPartial, "get Album", "or deleted"), "retry")
	})
}

func TestSingleProgramStaysExecutable(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.saveAll(ann, "tool=program text=words")
		w.expect(ann, exitDone, "add tool text")
		w.must(os.Chmod(filepath.Join(ann.dir, "tool"), 0o755))
		w.must(os.Chmod(w.saveFile(ann, "sent", "private program"), 0o700))
		link := w.capture(ann, "add tool --json", `"link":"([^"]+)"`)
		w.expect(bob, exitDone, "get -o linked "+link)
		w.expect(bob, exitDone, "get tool")
		w.expect(bob, exitDone, "get text")
		w.expect(bob, exitDone, "get "+w.awaitText(w.launch(ann, "send sent --no-link --json"), `"code":"([^"]+)"`))
		for name, want := range map[string]os.FileMode{"tool": 0o700, "linked": 0o700, "sent": 0o700, "text": 0o600} {
			info, err := os.Stat(filepath.Join(bob.dir, name))
			w.must(err)
			if got := info.Mode() & 0o700; got != want {
				t.Errorf("the owner's rights to %s are %s, want %s", name, got, want)
			}
		}
	})
}

func TestLongIDOfAPinnedNameMayMeanAStrangersFile(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, cat := w.addServer("ann"), w.addServer("cat")
		w.createGroup(ann)
		w.expect(ann, exitDone, "pin --wait --replicas 1 "+w.saveFile(ann, "plan", "ours"))
		id := w.capture(cat, "add --json "+w.saveFile(cat, "plan", "theirs"), `b3:(\w{32})`)
		w.expect(ann, exitNotFound, "get -o other plan#"+id[:8])
		w.expect(ann, exitDone, "get -o other plan#"+id)
	})
}

func TestGraceOfZeroIsIgnoredWithANote(t *testing.T) {
	tellStory(t, func(w *world) {
		w.expect(w.addServer("ann"), exitDone, "group create club --grace 0", "--grace 0 has no effect")
	})
}
