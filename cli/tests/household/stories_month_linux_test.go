package household

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

var weekdayPattern = regexp.MustCompile(`(?m)^(\w{3}) \d`)

// Ann edits one file a day, and pins her folder each night. Bob's laptop is on in every fourth night. The first night is a
// Friday, so the last one is a Saturday.
func TestThirtyNights(t *testing.T) {
	testset.Long(t, "takes much processor time")
	const firstSunday, lastTuesday, lastFriday, nights = 3, 26, 29, 30
	const filesInSoak, fileSize, growthMax = 1000, 19 << 20 / 1000, 1.25
	fileCount := testset.Count(0, 100, filesInSoak)
	tellStory(t, func(w *world) {
		w.moveTo(time.UTC)
		for time.Now().Weekday() != time.Wednesday || time.Now().Add(day).Day() != 1 { // no month ends before the last week
			time.Sleep(day)
		}
		f := w.foundFamily()
		bob := f.addLaptop("bob", "1G")
		ann := &owner{name: "ann", laptop: f.addLaptop("ann", ""), folder: "Documents"}
		f.owners = []*owner{ann}
		saveDocument := func(number int) {
			w.writeDocument(filepath.Join(ann.folderPath(), fmt.Sprintf("%d/%d.pdf", number%20, number)), fileSize)
		}
		for number := range fileCount {
			saveDocument(number)
		}
		if fileCount < filesInSoak { // one file takes less time than the many that it stands for
			w.writeDocument(filepath.Join(ann.folderPath(), "archive.zip"), (filesInSoak-fileCount)*fileSize)
		}
		for time.Now().Weekday() != time.Thursday {
			f.sleepUntilEvening()
		}

		data := f.nas.getenv("P2PSHARE_HOME")
		store := filepath.Join(data, "store")
		var storeOfOne, dataOfOne float64
		pinned := map[int]snapshot{} // by night
		for night := 1; night < nights; night++ {
			f.sleepUntilEvening()
			f.wake(ann.laptop)
			copies := 1
			if night%4 == 0 {
				f.wake(bob)
				copies = 2
			}
			saveDocument(w.random.IntN(fileCount))
			w.expect(ann.laptop, exitDone, fmt.Sprint("pin Documents --replace --copies ", copies), "they match")
			switch night {
			case 1:
				storeOfOne, dataOfOne = w.measureDisk(store), w.measureDisk(data)
			case firstSunday, lastTuesday, lastFriday:
				pinned[night] = takeSnapshot(ann.folderPath())
			}
		}

		f.sleepUntilEvening()
		f.wake(ann.laptop)
		f.slowDown(ann.laptop)
		w.writeDocument(filepath.Join(ann.folderPath(), "film.mp4"), 1<<20)
		w.awaitText(w.launch(ann.laptop, "pin Documents --replace --copies 1"), `copying [1-9]`)
		w.loseDevice(ann.laptop)

		f.sleepUntilEvening()
		f.letNASClean()
		f.replaceLaptop(ann)
		restore := func(want snapshot, output, flags, note string) {
			w.expect(ann.laptop, exitDone, "get @family/Documents -o "+output+" "+flags, note)
			if got := takeSnapshot(filepath.Join(ann.laptop.dir, output)); !got.equals(want) {
				t.Errorf("%s has %.500s, want %.500s", output, got.describeBeside(want), want.describeBeside(got))
			}
		}
		restore(pinned[lastFriday], "newest", "", "version of Friday.* the newer one of Saturday.* is incomplete")
		restore(pinned[lastTuesday], "tuesday", "--at tuesday", "version of Tuesday")
		restore(pinned[firstSunday], "first-week", "--at 27d", "version of Sunday")
		days := findAll(weekdayPattern, w.expect(ann.laptop, exitDone, "pins Documents"))
		if got, want := strings.Join(days, " "), "Sat Fri Thu Wed Tue Mon Sun Sat Fri Sun Sun Sun Fri"; got != want {
			t.Errorf("the versions are of %s, want %s", got, want)
		}

		growth := w.measureDisk(store) / storeOfOne
		t.Logf("the store has grown from %.1f MiB by a factor of %.3f, the data directory from %.1f MiB by %.3f", storeOfOne, growth, dataOfOne, w.measureDisk(data)/dataOfOne)
		if growth > growthMax {
			t.Errorf("the kept versions need %.2f times the disk of one, want at most %.2f", growth, growthMax)
		}
		for _, fault := range w.story.Faults {
			t.Errorf("%s\n%s", fault, fault.command.indentScreen())
		}
	})
}

// measureDisk returns the MiB that the file system has allocated below a directory.
func (w *world) measureDisk(dir string) float64 {
	var blocks int64
	w.must(filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		var stat syscall.Stat_t
		if syscall.Lstat(path, &stat) == nil { // the daemon may have deleted it meanwhile
			blocks += stat.Blocks
		}
		return err
	}))
	return float64(blocks*512) / (1 << 20)
}
