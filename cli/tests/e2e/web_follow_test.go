package e2e

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// TestPageKeepsFolderUpToDate follows a neighbor's folder by keyboard. Changes must arrive, the page must ask
// before it deletes most of the files, and the files must stay when the user stops.
func TestPageKeepsFolderUpToDate(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser and some seconds")
	b := lab.StartChromium(t)
	flags, _ := lab.LANFlags(t)
	here, ann := lab.NewPeer(t, flags...), lab.NewPeer(t, flags...)
	photos := filepath.Join(ann.Dir, "photos")
	mine := filepath.Join(here.Dir, "p2pshare", "photos", "mine.jpg")
	for _, name := range []string{"a.jpg", "b.jpg", "c.jpg", "e.jpg", "f.jpg"} {
		lab.WriteRandom(t, filepath.Join(photos, name), 1000, name)
	}
	lab.WriteRandom(t, mine, 1000, "mine")
	ann.Serve(t, "daemon", "--alias", "Ann's laptop")
	ann.Must(t, "add", "--watch", photos)
	here.Serve(t, "daemon", "--folder", filepath.Join(here.Dir, "p2pshare"))
	setScreen(b, 1280, 720, false, "light")
	openWeb(t, b, here)
	row := `document.querySelector('#followed-list > li')`
	shows := func(state, text string) {
		t.Helper()
		b.Await(text+", "+state, row+`?.querySelector('.tag').textContent === `+lab.QuoteJS(state)+` && `+row+`.textContent.includes(`+lab.QuoteJS(text)+`)`)
	}

	// Ann also passes on a folder that she has downloaded from here.
	trip := filepath.Join(here.Dir, "trip")
	lab.WriteRandom(t, filepath.Join(trip, "map.pdf"), 1000, "map")
	here.Must(t, "add", trip)
	ann.Must(t, "get", "--serve", "1s", "trip")
	b.Run(`location.hash = 'lan'`)
	openShares(b, "Ann's laptop", 2)
	openFolder(b, "trip")
	if b.Text(`String(document.querySelector('[aria-label^="Keep up to date"]'))`) != "null" {
		t.Error("the user could follow his own folder")
	}
	leaveFolder(b)
	openFolder(b, "photos")
	b.Enter(`#dialog [aria-label="Keep up to date: photos"]`)
	shows("up to date", "shared by Ann's laptop · 5 files · 4.9 KiB")
	followed := filepath.Join(here.Dir, "p2pshare", "photos (2)")
	lab.CheckSameFile(t, filepath.Join(photos, "a.jpg"), filepath.Join(followed, "a.jpg"))
	checkAllLooks(b, "followed")

	lab.WriteRandom(t, filepath.Join(photos, "a.jpg"), 2000, "another")
	lab.WriteRandom(t, filepath.Join(photos, "d.jpg"), 1000, "d.jpg")
	shows("up to date", " · 6 files · 6.8 KiB")
	lab.CheckSameFile(t, filepath.Join(photos, "a.jpg"), filepath.Join(followed, "a.jpg"))

	if err := os.Remove(filepath.Join(followed, "b.jpg")); err != nil {
		t.Fatal(err)
	}
	shows("incomplete", "b.jpg is missing here.")
	b.Enter(`#followed [aria-label="Get the missing files: photos"]`)
	shows("up to date", " · 6 files · 6.8 KiB")
	lab.CheckSameFile(t, filepath.Join(photos, "b.jpg"), filepath.Join(followed, "b.jpg"))

	searchOnWeb(b, `"photos"`)
	b.Enter(`#found [aria-label="Keep up to date: photos"]`)
	b.Await("the same row", `!document.getElementById('followed').hidden && document.querySelectorAll('#followed-list > li').length === 1`)

	for _, name := range []string{"a.jpg", "b.jpg", "c.jpg", "e.jpg", "f.jpg"} {
		if err := os.Remove(filepath.Join(photos, name)); err != nil {
			t.Fatal(err)
		}
	}
	shows("your decision", "More than half of the files were deleted on the other device.")
	b.Await("the question in the title", `document.title === '(1) The folder photos needs your decision'`)
	checkAllLooks(b, "follow-question")
	b.Enter(`#followed [aria-label="Allow: photos"]`)
	shows("up to date", " · 1 file · 1000 B")
	if lab.Exists(filepath.Join(followed, "a.jpg")) {
		t.Error("a file is still there after its deletion was allowed")
	}
	b.Await("the focus to stay in the row", row+`.contains(document.activeElement)`)
	b.Enter(`#followed [aria-label="Stop: photos"]`)
	b.Await("an empty list", `document.querySelector('#followed .none')`)
	lab.CheckSameFile(t, filepath.Join(photos, "d.jpg"), filepath.Join(followed, "d.jpg"))
	if entries, err := os.ReadDir(filepath.Dir(mine)); err != nil || len(entries) != 1 {
		t.Errorf("the user's own folder of that name has %v, %v", entries, err)
	}

	// A search also finds a file inside the folder.
	searchOnWeb(b, `"d.jpg"`)
	b.Await("its folder", `/photos · shared by Ann's laptop/.test(document.querySelector('#found .meta')?.textContent)`)
	b.Await("the end of the search", `/^1 result in/.test(document.getElementById('find-state').textContent)`)
	b.Run(`document.querySelector('#found [aria-label="Receive d.jpg"]').click()`)
	b.Await("the download", `[...document.querySelectorAll('.past')].some(row => row.textContent.trim().startsWith('d.jpg'))`)
	lab.CheckSameFile(t, filepath.Join(photos, "d.jpg"), filepath.Join(here.Dir, "p2pshare", "d.jpg"))
	b.CheckNoProblems()
}
