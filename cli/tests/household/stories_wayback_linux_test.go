package household

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// findCommand returns the printed command that begins with verb, with the recovery file in place of FILE.
func findCommand(screen, verb string) string {
	command := regexp.MustCompile("p2pshare " + verb + " .*").FindString(screen)
	return strings.NewReplacer("p2pshare ", "", "'", "", "FILE", "words").Replace(command)
}

func TestDeletedFileLeadsToItsNewestVersion(t *testing.T) {
	testset.Long(t, "takes much processor time")
	for _, pin := range []string{pinDocs, sealDocs} {
		tellStory(t, func(w *world) {
			ann, nas := w.addServer("ann"), w.addServer("nas")
			w.createGroup(ann, nas)
			w.saveFile(ann, "docs/old/letter", "draft")
			w.pinNight(ann, "1", pin)
			w.saveFile(ann, "docs/old/letter", "final")
			newest := w.pinNight(ann, "2", pin)
			w.must(os.RemoveAll(filepath.Join(ann.dir, "docs/old")))
			without := w.pinNight(ann, "3", pin)
			w.pinNight(ann, "4", pin)

			for _, line := range []string{"ls @office/docs/old", "get @office/docs --path old", "get " + without + "/old"} {
				w.expect(ann, exitNotFound, line, newest+"/old'")
			}
			w.expect(ann, exitDone, findCommand(w.expect(ann, exitNotFound, "get @office/docs/old/letter"), "get"))
			w.expectText(ann, "letter", "final")
			w.refute(w.expect(ann, exitNotFound, "get @office/docs/never"), "have it")
		})
	}
}

func TestNewLaptopIsLedToItsSealedHistory(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		old, laptop := w.addServer("old"), w.addServer("laptop")
		w.createGroup(old, laptop)
		w.pinNight(old, "readable", sealDocs+"--reader "+laptop.id)
		w.saveFile(old, "docs/letter", "lost")
		locked := w.pinNight(old, "locked", sealDocs+"--reader none")
		then := time.Now().Format("2006-01-02T15:04:05")
		const advice = "group restore --sealed --key FILE"
		for line, exit := range map[string]int{"pins": exitDone, "ls @office": exitDone, "pins docs": exitNotFound, "get @office/docs": exitNotFound} {
			w.expect(laptop, exit, line, advice)
		}

		w.copyPhrase(old, laptop)
		w.pinNight(laptop, "new", sealDocs+"--reader none")
		w.expect(old, exitRefused, "get @office/docs -o back", advice)
		restore := findCommand(w.expect(laptop, exitDone, "pins docs", advice), "group")
		same := regexp.QuoteMeta(strings.Replace(restore, "words", "FILE", 1))
		w.expect(laptop, exitRefused, "get -o back "+locked, same)
		w.expect(laptop, exitRefused, "get -o back @office/docs --at "+then, same) // and not the readable one before it
		w.expect(laptop, exitNotFound, "get @office/docs/letter", same)

		fresh := w.addDevice("fresh", w.home) // a simulated machine runs only one peer
		w.copyPhrase(old, fresh)
		w.expect(fresh, exitDone, restore)
		_, dir, _ := strings.Cut(restore, " -o ")
		w.expectText(fresh, dir+"/docs/a.txt", "locked")
	})
}

func TestPinsAreListedByName(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, nas := w.addServer("ann"), w.addServer("nas")
		w.createGroup(ann, nas)
		for _, name := range []string{"Pear", "apple", "fig", "Lime"} {
			w.saveFile(ann, name, name)
			w.expect(ann, exitDone, "pin "+name)
		}
		w.pinNight(ann, "1", sealDocs)
		for _, line := range []string{"pins", "ls @office"} {
			w.expect(ann, exitDone, line, `(?s)apple.*docs.*fig.*Lime.*Pear`)
		}
	})
}

func TestPinExplainsThatItReadsAList(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, nas := w.addServer("ann"), w.addServer("nas")
		w.createGroup(ann, nas)
		for dump, want := range map[string]string{"PGDMP\nrow\n\x00": "0 pinned\n", "BEGIN;\n": "1 failed"} {
			c := w.begin(ann, strings.NewReader(dump), "pin", "-")
			screen := w.awaitEnd(c)
			isExplained := strings.Contains(screen, want) && strings.Contains(screen, "save it as a file")
			if c.exit == exitDone || !isExplained {
				t.Errorf("pin - with %q has exit code %d:\n%s", dump, c.exit, screen)
			}
		}
	})
}

// The repeated pins push the first two entries out of the group's history of the name.
func TestOnlyADeviceThatStillPinsGetsASecondName(t *testing.T) {
	testset.Long(t, "takes much processor time")
	for _, unpins := range []bool{true, false} {
		tellStory(t, func(w *world) {
			ann, cat := w.addServer("ann"), w.addServer("cat")
			w.createGroup(ann, cat)
			w.saveFile(cat, "form.txt", "empty")
			w.expect(cat, exitDone, "pin form.txt --wait")
			if unpins {
				w.expect(cat, exitDone, "unpin form.txt")
			}
			for range 18 {
				time.Sleep(time.Minute)
				w.saveFile(ann, "form.txt", "empty")
				w.expect(ann, exitDone, "pin form.txt --wait")
			}

			w.saveFile(ann, "form.txt", "filled in")
			w.expect(ann, exitDone, "pin form.txt --replace --wait")
			if screen := w.expect(ann, exitDone, "pins"); strings.Contains(screen, ".kept-") == unpins {
				w.t.Errorf("Cat has unpinned: %t, and the pins are:\n%s", unpins, screen)
			}
		})
	}
}
