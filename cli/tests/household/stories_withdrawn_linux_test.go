package household

import (
	"testing"
	"time"
)

// withdrawalTakes is the time in which a withdrawal must reach a connected seeder.
const withdrawalTakes = 3 * time.Second

// slipKinds has the path of the one file, for a share that is a file and for one that is a folder.
var slipKinds = map[string]string{"file": "slip", "folder": "slip/may"}

// seeding has three devices: ann publishes a share, bob seeds it, and cat is a stranger.
type seeding struct {
	*world
	ann, bob, cat *device
	file, id      string
}

func tellSeeding(t *testing.T, steps func(s *seeding)) {
	for kind, file := range slipKinds {
		t.Run(kind, func(t *testing.T) {
			tellStory(t, func(w *world) {
				s := &seeding{world: w, ann: w.addServer("ann"), bob: w.addServer("bob"), cat: w.addServer("cat"), file: file}
				s.id = s.addVersion("first")
				w.expect(s.bob, exitDone, "get slip")
				steps(s)
			})
		})
	}
}

func (s *seeding) addVersion(text string) (id string) {
	s.saveFile(s.ann, s.file, text)
	return s.capture(s.ann, "add slip --json", `"id":"(b3:\w+)"`)
}

// expectSeeding checks after withdrawalTakes whether bob still has the download in his list.
func (s *seeding) expectSeeding(want bool) {
	s.t.Helper()
	time.Sleep(withdrawalTakes)
	if want {
		s.expect(s.bob, exitDone, "ls -v", "slip")
	} else {
		s.refute(s.expect(s.bob, exitDone, "ls -v"), "slip")
	}
	s.expectText(s.bob, s.file, "first")
}

func TestRmReachesSeedersOfEarlierVersions(t *testing.T) {
	tellSeeding(t, func(s *seeding) {
		s.addVersion("second")
		s.expectSeeding(true)

		s.expect(s.ann, exitDone, "rm slip")
		s.expectSeeding(false)
		s.expect(s.cat, exitNotFound, "get slip")
		s.expect(s.cat, exitNotFound, "get "+s.id)
		s.expect(s.bob, exitNotFound, "get slip", "withdrawn")
	})
}

func TestRmWithoutDaemonReachesSeedersAtTheNextMeeting(t *testing.T) {
	tellSeeding(t, func(s *seeding) {
		s.ann.switchOff()
		s.expect(s.ann, exitDone, "rm slip")
		s.expectSeeding(true)

		s.wake(s.ann)
		s.expectSeeding(false)
	})
}

func TestRmReachesASeederThatWasOff(t *testing.T) {
	tellSeeding(t, func(s *seeding) {
		s.bob.switchOff()
		s.expect(s.ann, exitDone, "rm slip")
		s.addVersion("the right one")

		s.wake(s.bob)
		s.expectSeeding(false)
	})
}

func TestRestrictionReachesSeeders(t *testing.T) {
	tellSeeding(t, func(s *seeding) {
		s.expect(s.ann, exitDone, "add slip --unlisted --expire 1h")
		s.expectSeeding(true)
		s.expect(s.bob, exitDone, "ls -v --json", `"unlisted":true`, `"until"`)

		s.expect(s.ann, exitDone, "add slip --to "+s.addServer("dan").id)
		s.expectSeeding(false)
		s.expect(s.cat, exitNotFound, "get "+s.id)

		s.loseDevice(s.ann)
		s.expect(s.bob, exitNotFound, "get slip", "withdrawn")
		s.expect(s.bob, exitNotFound, "get "+s.ann.id+"/slip", "withdrawn")
	})
}

func TestRestrictionOfALaterVersionReachesABlockedSeeder(t *testing.T) {
	tellSeeding(t, func(s *seeding) {
		s.expect(s.ann, exitDone, "block "+s.bob.id)
		s.saveFile(s.ann, s.file, "second")
		s.expect(s.ann, exitDone, "add slip --unlisted")
		s.expectSeeding(false)
	})
}

func TestCtrlCWithdrawsNothingUntilRm(t *testing.T) {
	tellStory(t, func(w *world) {
		s := &seeding{world: w, ann: w.addDevice("ann", w.home), bob: w.addServer("bob"), file: "slip"}
		w.saveFile(s.ann, "slip", "first")
		addForAWhile := func(name string) *command {
			add := w.launch(s.ann, "add --json "+name)
			w.awaitText(add, `"added"`)
			return add
		}

		add := addForAWhile("slip")
		w.expect(s.bob, exitDone, "get slip")
		add.pressCtrlC()
		w.awaitEnd(add)

		w.saveFile(s.ann, "other", "other")
		addForAWhile("other")
		s.expectSeeding(true)
		w.expect(s.ann, exitDone, "rm slip")
		s.expectSeeding(false)
	})
}

func TestRmOfAnUnlistedShareIsRemembered(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.saveFile(ann, "slip", "first")
		w.expect(ann, exitDone, "add slip --unlisted")
		w.expect(bob, exitDone, "get slip")

		w.expect(ann, exitDone, "rm slip")
		time.Sleep(withdrawalTakes)
		w.loseDevice(ann)
		w.expect(bob, exitNotFound, "get slip", "withdrawn")
	})
}

func TestRmSparesOtherShares(t *testing.T) {
	tellSeeding(t, func(s *seeding) {
		s.saveFile(s.ann, "other/"+s.file, "another share of this name")
		s.expect(s.ann, exitDone, "add other/slip")
		s.expect(s.ann, exitDone, "rm other/slip")
		s.expectSeeding(true)

		s.expect(s.bob, exitDone, "add slip")
		s.expect(s.ann, exitDone, "rm slip")
		s.expectSeeding(true)
		s.expect(s.cat, exitDone, "get slip")
	})
}

func TestFollowerSeedsAgainWhenItsPublisherSharesAgain(t *testing.T) {
	tellStory(t, func(w *world) {
		s := &seeding{world: w, ann: w.addServer("ann"), bob: w.addServer("bob"), cat: w.addServer("cat"), file: "slip/may"}
		s.id = s.addVersion("first")
		w.expect(s.bob, exitDone, "follow "+s.ann.id+"/slip slip")

		w.expect(s.ann, exitDone, "rm slip")
		time.Sleep(withdrawalTakes)
		w.expect(s.cat, exitNotFound, "get "+s.id)

		s.addVersion("first")
		time.Sleep(time.Minute)
		w.loseDevice(s.ann)
		w.expect(s.cat, exitDone, "get "+s.id)
	})
}

func TestSeederConfirmsNoName(t *testing.T) {
	tellSeeding(t, func(s *seeding) {
		s.expect(s.cat, exitDone, "get slip")
		s.expect(s.bob, exitDone, "get slip")
		s.addVersion("second")
		s.loseDevice(s.ann)

		for _, get := range []string{"get slip", "get slip -q", "get slip --force", "get " + s.ann.id + "/slip"} {
			s.expect(s.bob, exitUnreachable, get, "publisher has not confirmed")
		}
		s.expect(s.bob, exitDone, "get slip -o second", "publisher has not confirmed")
		s.expect(s.bob, exitDone, "get "+s.id+" -o slip")
		s.refute(s.expect(s.addServer("dan"), exitDone, "get slip"), "confirmed")
	})
}

func TestSeederMayBringANewerVersion(t *testing.T) {
	tellSeeding(t, func(s *seeding) {
		s.addVersion("second")
		s.expect(s.cat, exitDone, "get slip")
		s.loseDevice(s.ann)

		s.expect(s.bob, exitDone, "get slip --force")
		s.expectText(s.bob, s.file, "second")
		s.expect(s.bob, exitUnreachable, "get slip --force")
	})
}

func TestEditedCopyAndPartOfAFolderNeedTheirPublisher(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob, cat := w.addServer("ann"), w.addServer("bob"), w.addServer("cat")
		w.saveAll(ann, "site/a=one site/b=two")
		w.expect(ann, exitDone, "add site")
		w.expect(cat, exitDone, "get site")
		w.expect(bob, exitDone, "get site")
		w.expect(bob, exitDone, "get site/a")
		w.saveAll(bob, "site/b=edited")

		w.loseDevice(ann)
		w.expect(bob, exitUnreachable, "get site")
		w.expect(bob, exitUnreachable, "get site/a")
	})
}

func TestGroupWithoutQuorumConfirmsNoName(t *testing.T) {
	tellStory(t, func(w *world) {
		nas, ann := w.addServer("nas"), w.addServer("ann")
		w.createGroup(nas, ann)
		w.saveFile(nas, "slip", "first")
		w.expect(nas, exitDone, "pin slip --wait")
		w.expect(ann, exitDone, "get slip")
		w.expect(ann, exitDone, "get slip")

		w.loseDevice(nas)
		w.expect(ann, exitUnreachable, "get slip", "group can't be asked")
		w.expect(ann, exitDone, "get slip -o restored")
	})
}
