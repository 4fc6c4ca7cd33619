package household

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// addTwoWriters returns an admin, and two members that are none.
func (w *world) addTwoWriters() (nas, ann, bob *device) {
	nas, ann, bob = w.addServer("nas"), w.addServer("ann"), w.addServer("bob")
	w.createGroup(nas, ann, bob)
	return nas, ann, bob
}

func TestUnpinRefusesAnotherMembersName(t *testing.T) {
	testset.Slow(t)
	tellStory(t, func(w *world) {
		nas, ann, bob := w.addTwoWriters()
		for _, name := range []string{"photos", "film"} {
			w.saveFile(ann, name, name)
			w.expect(ann, exitDone, "pin --wait "+name)
		}

		id := w.capture(bob, "pins photos --json", `b3:(\w+)`)
		for _, words := range []string{"photos", "photos -q --now", "photos --json", "b3:" + id, "photos#" + id[:8], "photos film"} {
			w.expect(bob, exitRefused, "unpin "+words, "belongs to "+ann.id, "only that device or an admin")
		}

		kept := w.capture(nas, "unpin photos", "last version of "+ann.id+` stays pinned as (\S+)`)
		w.expect(bob, exitRefused, "unpin "+kept, "last version of "+ann.id)
		w.expect(nas, exitDone, "unpin "+kept)

		w.expect(ann, exitDone, "group leave")
		w.expect(bob, exitDone, "unpin film -q")
		w.expect(bob, exitDone, "pins", "nothing is pinned")
	})
}

// The group's state has only the last 16 bindings of a name.
func TestUnpinKeepsFirstAndLastVersionsOfOthers(t *testing.T) {
	testset.Long(t, "takes much processor time")
	for name, x := range map[string]struct {
		nights int
		isByID bool
	}{"short": {nights: 1}, "long": {nights: 17}, "by ID": {nights: 1, isByID: true}} {
		t.Run(name, func(t *testing.T) {
			tellStory(t, func(w *world) {
				nas, ann, bob := w.addTwoWriters()
				for _, text := range []string{"first", "middle", "last"} {
					w.pinNight(ann, text, pinDocs)
				}
				for night := range x.nights {
					w.pinNight(bob, fmt.Sprint(night), pinDocs)
				}
				what := "docs"
				if x.isByID {
					what = w.capture(bob, "pins docs --json", `b3:\w+`)
				}

				w.expect(bob, exitDone, "unpin --now "+what, "first version of "+ann.id, "last version of "+ann.id)
				first := w.capture(bob, "pins", `docs.kept-annfirst-\w+`)
				last := w.capture(bob, "pins", `docs.kept-ann-\w+`)
				w.expect(bob, exitRefused, "unpin "+first, "first version of "+ann.id)

				w.restartAfter(50*time.Hour, nas, ann, bob)
				for text, name := range map[string]string{"first": first, "last": last} {
					w.expect(nas, exitDone, "get @office/"+name+" -o "+text)
					w.expectText(nas, text+"/a.txt", text)
				}
				w.expect(ann, exitDone, "unpin "+first+" "+last)
				w.expectSecondNames(nas, 0)
			})
		})
	}
}

// restartAfter switches the devices off for a while, and lets them delete what has expired.
func (w *world) restartAfter(pause time.Duration, devices ...*device) {
	for _, d := range devices {
		d.switchOff()
	}
	time.Sleep(pause)
	for _, d := range devices {
		w.wake(d)
	}
	time.Sleep(cleaningTime)
}

func TestAdminsUnpinNowTakesVersionsOfOthers(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		nas, ann, bob := w.addTwoWriters()
		w.pinNight(ann, "first", pinDocs)
		w.pinNight(ann, "last", pinDocs)
		w.pinNight(bob, "of Bob", pinDocs)

		w.refute(w.expect(nas, exitDone, "unpin docs --now", "also pinned by .*"+ann.id), "stays pinned")
		w.expect(nas, exitDone, "pins", "nothing is pinned")
		w.waitFor("the deletion", func() bool { return !strings.Contains(w.expect(nas, exitDone, "verify"), "b3:") })
	})
}

func TestUnpinOfSharedContentLeavesTheOthersNames(t *testing.T) {
	tellStory(t, func(w *world) {
		_, ann, bob := w.addTwoWriters()
		for _, name := range []string{"film", "movie"} {
			w.saveFile(ann, name, "film")
			w.expect(ann, exitDone, "pin --wait "+name)
		}
		w.saveFile(bob, "film", "film")
		id := w.capture(bob, "pin --wait film", `b3:\w+`)

		w.refute(w.expect(bob, exitDone, "unpin --now "+id, "stays pinned as film.kept-"), "pin it again")
		w.refute(w.expect(bob, exitDone, "pins", "  movie", "  film.kept-"), "  film ")
		w.expect(bob, exitRefused, "unpin "+id)
	})
}

func TestUnpinKeepsSealedVersionsOfOthers(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		_, ann, bob := w.addTwoWriters()
		w.pinNight(ann, "first", sealDocs)
		w.pinNight(ann, "last", sealDocs)
		w.copyPhrase(ann, bob)
		w.pinNight(bob, "of Bob", sealDocs+"--reader none")

		first := w.capture(bob, "unpin docs", `first version of \S+ stays pinned as (\S+)`)
		w.expect(ann, exitDone, "get -o back @office/"+first)
		w.expectText(ann, "back/a.txt", "first")
		w.expect(ann, exitDone, "pins", "docs.kept-annfirst-", "docs.kept-ann-")
	})
}

// A device's next version ends its second name, which here is all that is left of its first version.
func TestOnlyVersionOutlastsAnUnpinAndTheNextPin(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		nas, ann, bob := w.addTwoWriters()
		w.pinNight(ann, "first", pinDocs)
		w.pinNight(bob, "of Bob", pinDocs)
		w.expect(bob, exitDone, "unpin docs")

		w.restartAfter(50*time.Hour, nas, ann, bob)
		w.pinNight(ann, "new", pinDocs)
		w.waitFor("the end of the second name", func() bool { return !strings.Contains(w.expect(nas, exitDone, "pins"), "kept-ann-") })
		w.expect(nas, exitDone, "get -o back @office/"+w.capture(nas, "pins", `docs.kept-annfirst-\w+`))
		w.expectText(nas, "back/a.txt", "first")
	})
}

const pinDocsOnce = pinDocs + "--replicas 1 "

// addLoneStorer returns two members that store nothing, and the one that stores, which has no vote.
func (w *world) addLoneStorer() (ann, bob, storer *device) {
	ann, bob, storer = w.addServer("ann"), w.addServer("bob"), w.addServer("storer")
	w.expect(ann, exitDone, "group create office --no-store")
	w.expect(bob, exitDone, "group join --no-store "+w.invite(ann, "--role writer"))
	w.expect(storer, exitDone, "group join "+w.invite(ann, "--role storage"))
	return ann, bob, storer
}

func TestUnpinWaitsOnlyForAMemberWithAnothersVersion(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		ann, bob, storer := w.addLoneStorer()
		w.pinNight(ann, "first", pinDocsOnce)
		w.pinNight(ann, "last", pinDocsOnce)
		w.pinNight(bob, "of Bob", pinDocsOnce)
		for _, text := range []string{"old", "new"} {
			w.saveFile(bob, "own", text)
			w.expect(bob, exitDone, "pin --replace --wait --replicas 1 own")
		}

		storer.switchOff()
		w.expect(bob, exitDone, "unpin own")
		w.expect(bob, exitRefused, "unpin docs", "may be only on "+storer.id)

		w.wake(storer)
		time.Sleep(settleTime)
		w.expect(bob, exitDone, "unpin docs", "first version of "+ann.id)
	})
}
