package household

import (
	"regexp"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// expectChanges checks the words with which pins NAME/PATH lists its versions, and returns the arguments of the printed commands.
func (w *world) expectChanges(d *device, what, want string) (commands []string) {
	w.t.Helper()
	screen := w.expect(d, exitDone, "pins "+what)
	var changes []string
	for _, row := range regexp.MustCompile(`(?m)  (oldest|added|changed|removed|unknown) +(?:p2pshare (get .*))?`).FindAllStringSubmatch(screen, -1) {
		changes = append(changes, row[1])
		if row[2] != "" {
			commands = append(commands, strings.ReplaceAll(row[2], "'", ""))
		}
	}
	if got := strings.Join(changes, " "); got != want {
		w.t.Fatalf("pins %s lists %q, want %q:\n%s", what, got, want, screen)
	}
	return commands
}

func TestPinsListsTheChangesOfOnePath(t *testing.T) {
	testset.Long(t, "takes much processor time")
	for name, pin := range map[string]string{"plain": pinDocsOnce, "sealed": sealDocs} {
		t.Run(name, func(t *testing.T) {
			tellStory(t, func(w *world) {
				ann, _, _ := w.addLoneStorer()
				w.pinNight(ann, "0", pin)
				w.saveFile(ann, "docs/tax/form", "one")
				w.pinNight(ann, "1", pin)
				w.saveFile(ann, "docs/tax/receipt", "paid")
				w.pinNight(ann, "1", pin)
				w.saveFile(ann, "docs/tax/form", "two")
				w.pinNight(ann, "1", pin)
				w.deleteFile(ann, "docs/tax/form")
				w.pinNight(ann, "1", pin)
				w.pinNight(ann, "2", pin)

				w.expectChanges(ann, "@office/docs/a.txt", "changed changed oldest")
				commands := w.expectChanges(ann, "docs/tax/form", "removed changed added")
				w.expect(ann, exitDone, commands[1])
				w.expectText(ann, "form", "one")

				commands = w.expectChanges(ann, "docs/tax/form", "removed changed added")
				w.expect(ann, exitDone, commands[0])
				_, beside, _ := strings.Cut(commands[0], " -o ")
				w.expectText(ann, beside, "two")
				w.expectText(ann, "form", "one")

				commands = w.expectChanges(ann, "docs/tax/", "changed changed changed added")
				w.expect(ann, exitDone, commands[1])
				w.expectText(ann, "tax/form", "two")

				w.expect(ann, exitDone, "pins docs/tax/form --json", `"path":\{"change":"added","what":"@office/docs#\w+/tax/form","kind":"file","id":"b3:\w+","size":3\}`)
				w.expect(ann, exitNotFound, "pins docs/nothing", "is in no version of docs")
				w.expect(ann, exitUsage, "pins docs/../a.txt")
			})
		})
	}
}

func TestPinsOfAPathNamesVersionsOfOfflineMembers(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, _, storer := w.addLoneStorer()
		w.pinNight(ann, "0", pinDocsOnce)
		w.pinNight(ann, "1", pinDocsOnce)
		w.expectChanges(ann, "docs/a.txt", "changed oldest")

		storer.switchOff()
		w.expectChanges(ann, "docs/a.txt", "unknown unknown")
	})
}
