package household

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// An archive is a family in which Ann pins a plain and a sealed folder on two of three servers.
type archive struct {
	*family
	ann     *device
	servers []*device
	pinned  map[string]snapshot // by the word that gets the version
}

func (w *world) foundArchive() *archive {
	a := &archive{family: w.foundFamily("--capacity", roomy), pinned: map[string]snapshot{}}
	a.servers = []*device{a.nas, a.addServer("storage"), a.addServer("storage")}
	a.ann = a.addLaptop("ann", "")
	w.arrange(a.nas, "group", "grant", a.ann.id, "admin") // an admin may leave only if two remain
	for number := range documentsAtFirst {
		w.writeDocument(filepath.Join(a.ann.dir, "Documents", fmt.Sprint(number, ".pdf")), documentSize)
	}
	return a
}

func (a *archive) spendNight() {
	a.sleepUntilEvening()
	for _, d := range a.servers {
		a.wake(d)
	}
	a.wake(a.ann)
	time.Sleep(settleTime)
	a.editAndPin("Documents", "")
	a.editAndPin("Taxes", "--sealed --recovery-file ../paper --reader none")
}

func (a *archive) editAndPin(folder, flags string) {
	a.writeDocument(filepath.Join(a.ann.dir, folder, "diary.txt"), documentSize)
	a.expect(a.ann, exitDone, "pin "+folder+" --replace --replicas 2 --wait "+flags)
	newest := versionPattern.FindString(a.expect(a.ann, exitDone, "pins "+folder))
	a.pinned[newest] = takeSnapshot(filepath.Join(a.ann.dir, folder))
}

// listWords returns the words for the versions of both folders. It begins with the newest version of the plain one.
func (a *archive) listWords() []string {
	return versionPattern.FindAllString(a.expect(a.ann, exitDone, "pins Documents")+a.expect(a.ann, exitDone, "pins Taxes"), -1)
}

// expectWhole downloads versions, and compares them with the folders of their nights.
func (a *archive) expectWhole(words []string) {
	for i, word := range words {
		output := fmt.Sprint("back", i)
		a.expect(a.ann, exitDone, "get "+word+" -o "+output)
		got, want := takeSnapshot(filepath.Join(a.ann.dir, output)), a.pinned[word]
		if !got.equals(want) {
			a.t.Errorf("%s has %s, want %s", word, got.describeBeside(want), want.describeBeside(got))
		}
	}
	for _, fault := range a.story.Faults {
		a.t.Errorf("%s\n%s", fault, fault.command.indentScreen())
	}
}

// findStored returns the paths at which the servers store a content.
func (a *archive) findStored(wanted content) map[*device]string {
	paths := map[*device]string{}
	for _, d := range a.servers {
		store := filepath.Join(d.getenv("P2PSHARE_HOME"), "store")
		for name, stored := range readTree(os.DirFS(store)) {
			if stored == wanted {
				paths[d] = filepath.Join(store, name)
			}
		}
	}
	return paths
}

func (a *archive) countPlainVersions(server *device) (count int) {
	for word, files := range a.pinned {
		if strings.Contains(word, "Documents") && a.findStored(files["diary.txt"].content)[server] != "" {
			count++
		}
	}
	return count
}

// With more servers than copies, each new version may get other holders.
func TestHistoryDoesNotFollowEachNewVersion(t *testing.T) {
	testset.Slow(t)
	tellStory(t, func(w *world) {
		a := w.foundArchive()
		a.spendNight()
		first := a.ann.readFiles()["Documents/diary.txt"]
		pinAgain := func(folder string) map[*device]string {
			a.editAndPin(folder, "")
			time.Sleep(settleTime)
			return a.findStored(first)
		}
		before := pinAgain("Documents")
		for range 4 {
			for _, folder := range []string{"Letters", "Documents"} {
				for server := range pinAgain(folder) {
					if before[server] == "" {
						t.Fatal("the first version was copied, although it had enough copies")
					}
				}
			}
		}
	})
}

func TestVersionsSurviveNewServers(t *testing.T) {
	testset.Slow(t)
	tellStory(t, func(w *world) {
		a := w.foundArchive()
		for range 3 {
			a.spendNight()
		}
		for i, old := range a.servers {
			a.servers[i] = a.replaceServer(old)
		}
		a.expectWhole(slices.Sorted(maps.Keys(a.pinned)))
	})
}

// A file that only the first Sunday's version has rots on one server. Later, the other server with that file is lost.
func TestThirtyNightsOnChangingServers(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		a := w.foundArchive()
		for time.Now().Weekday() != time.Thursday {
			a.sleepUntilEvening()
		}
		var promised []string // the plain versions of the Sundays and of the last week
		var doomed *device
		common := a.ann.readFiles()["Documents/0.pdf"]
		for night := 1; night <= 30; night++ {
			a.spendNight()
			if time.Now().Weekday() == time.Sunday || night > 23 {
				promised = append(promised, a.listWords()[0])
			}
			switch night {
			case 6, 12, 24:
				i := night / 12
				a.servers[i] = a.replaceServer(a.servers[i])
			case 14:
				doomed = a.rotOneCopy(a.pinned[promised[0]]["diary.txt"].content)
				a.rotOneCopy(common)
			case 21:
				time.Sleep(2 * time.Minute) // on other nights the servers run for seconds, which may not suffice for a repair
			case 22:
				if copies := len(a.findStored(common)); copies < 2 {
					t.Errorf("a file of all versions has %d intact copies a week after one has rotted", copies)
				}
				w.loseDevice(doomed)
				w.arrange(a.nas, "group", "remove", doomed.id, "--force")
				a.servers[slices.Index(a.servers, doomed)] = a.addServer("storage")
				time.Sleep(time.Minute)
			}
		}
		time.Sleep(cleaningTime)
		listed := a.listWords()
		for _, server := range a.servers { // each thins its own versions, so together they may list more
			if stored := a.countPlainVersions(server); stored > 8+5+2 { // days, weeks and months
				t.Errorf("a server stores %d versions, so thinned ones have come back", stored)
			}
		}
		for _, word := range promised {
			copies := len(a.findStored(a.pinned[word]["diary.txt"].content))
			if !slices.Contains(listed, word) || copies < 2 {
				t.Errorf("%s has %d copies, want 2 and a place among %v", word, copies, listed)
			}
		}
		if sealed := strings.Count(fmt.Sprint(listed), "Taxes"); sealed < len(promised) {
			t.Errorf("%d sealed versions are listed, want at least %d", sealed, len(promised))
		}
		a.expectWhole(listed)
		t.Logf("%d versions came back", len(listed))
	})
}

// rotOneCopy damages a stored file on one server. It returns another server that has the file, and is not the NAS.
func (a *archive) rotOneCopy(file content) (other *device) {
	paths := a.findStored(file)
	holders := slices.DeleteFunc(slices.Clone(a.servers), func(d *device) bool { return paths[d] == "" })
	if len(holders) < 2 {
		a.t.Fatalf("the file is stored at %v, want two places", paths)
	}
	a.must(os.WriteFile(paths[holders[0]], bytes.Repeat([]byte{'?'}, len(file)), 0o600))
	return holders[1]
}

func TestLastCopyOfAVersionIsNotGivenUp(t *testing.T) {
	testset.Slow(t)
	tellStory(t, func(w *world) {
		f := w.foundFamily("--no-store")
		old := f.addServer("storage")
		for range 2 {
			w.writeDocument(filepath.Join(f.nas.dir, "film.mp4"), 600<<10)
			w.expect(f.nas, exitDone, "pin film.mp4 --replace --replicas 1 --wait")
		}
		small := f.addLaptop("small", "1M")
		w.expect(old, exitDone, "group set --no-store")
		time.Sleep(time.Minute)
		w.expect(f.nas, exitDone, "group plan remove "+old.id, "^versions .*1 earlier version", "^unsafe .*1 earlier version")
		w.expect(old, exitRefused, "group leave", `1 earlier version \(film.mp4\)`)
		if screen := w.awaitEnd(w.launch(old, "group leave --drain")); !strings.Contains(screen, "has not left the group: 1 earlier version") {
			t.Fatalf("the drain has printed:\n%s", screen)
		}
		w.expect(small, exitDone, "group set --capacity 2M")
		w.expect(old, exitDone, "group leave --drain", "have all copies")
		w.expect(f.nas, exitDone, "pins film.mp4", `(?s)#.*#`)
	})
}

func TestNameWithoutRoomForHistoryIsReported(t *testing.T) {
	testset.Slow(t)
	const warning = "to make room for this version"
	const finding = "earlier versions of Photos were deleted"
	tellStory(t, func(w *world) {
		f := w.foundFamily("--capacity", "1M")
		ann := f.addLaptop("ann", "")
		overwrite := func(count int) (warns bool) {
			for i := range count {
				w.writeDocument(filepath.Join(ann.dir, "Photos", fmt.Sprint(i, ".jpg")), 100<<10)
			}
			return strings.Contains(w.expect(ann, exitDone, "pin Photos --replace --replicas 1 --wait"), warning)
		}
		isFinding := func() bool { return strings.Contains(w.awaitEnd(w.launch(ann, "doctor")), finding) }
		if overwrite(1) || overwrite(6) || overwrite(2) || isFinding() {
			t.Error("there is a warning, although all versions fit")
		}
		if !overwrite(6) {
			t.Error("pin does not say that the earlier versions go")
		}
		time.Sleep(time.Minute)
		f.sleepUntilEvening()
		f.wake(ann)
		time.Sleep(settleTime)
		if !isFinding() {
			t.Error("doctor does not report the loss on the next day")
		}
		w.expect(f.nas, exitDone, "group set --capacity 2M")
		if isFinding() {
			t.Error("the finding stays after its remedy")
		}
	})
}
