package e2e

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/node/testset"
)

// TestPageKeepsFolderUpToDate follows a neighbor's folder by keyboard. Changes must arrive, the page must ask
// before it deletes most of the files, and the files must stay when the user stops.
func TestPageKeepsFolderUpToDate(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser and some seconds")
	b := startBrowser(t)
	flags, _ := lanFlags(t)
	here, ann := newPeer(t, flags...), newPeer(t, flags...)
	photos, mine := filepath.Join(ann.dir, "photos"), filepath.Join(here.dir, "p2pshare", "photos", "mine.jpg")
	for _, name := range []string{"a.jpg", "b.jpg", "c.jpg"} {
		writeRandom(t, filepath.Join(photos, name), 1000, name)
	}
	writeRandom(t, mine, 1000, "mine")
	ann.serve(t, "daemon", "--alias", "Ann's laptop")
	ann.must(t, "add", "--watch", photos)
	here.serve(t, "daemon", "--folder", filepath.Join(here.dir, "p2pshare"))
	b.screen(1280, 720, false, "light")
	openPage(t, b, here)
	row := `document.querySelector('#followed-list > li')`
	shows := func(state, text string) {
		t.Helper()
		b.await(text+", "+state, row+`?.querySelector('.tag').textContent === `+quoteJS(state)+` && `+row+`.textContent.includes(`+quoteJS(text)+`)`)
	}

	// Ann also shares a folder that she has downloaded from here.
	trip := filepath.Join(here.dir, "trip")
	writeRandom(t, filepath.Join(trip, "map.pdf"), 1000, "map")
	here.must(t, "add", trip)
	ann.must(t, "get", "trip")
	b.run(`location.hash = 'lan'`)
	b.await("her copy", `document.querySelector('#people-list [aria-label="Receive trip from Ann\'s laptop"]')`)
	if b.text(`String(document.querySelector('#people-list [aria-label="Keep up to date: trip"]'))`) != "null" {
		t.Error("the user could follow his own folder")
	}
	b.enter(`#people-list [aria-label="Keep up to date: photos"]`)
	shows("up to date", "shared by Ann's laptop · 3 files · 3.0 kB")
	followed := filepath.Join(here.dir, "p2pshare", "photos (2)")
	sameFile(t, filepath.Join(photos, "a.jpg"), filepath.Join(followed, "a.jpg"))
	b.shot("followed")

	writeRandom(t, filepath.Join(photos, "a.jpg"), 2000, "another")
	writeRandom(t, filepath.Join(photos, "d.jpg"), 1000, "d.jpg")
	shows("up to date", " · 4 files · 5.0 kB")
	sameFile(t, filepath.Join(photos, "a.jpg"), filepath.Join(followed, "a.jpg"))

	b.search("photos")
	b.enter(`#found [aria-label="Keep up to date: photos"]`)
	b.await("the same row", `!document.getElementById('followed').hidden && document.querySelectorAll('#followed-list > li').length === 1`)

	for _, name := range []string{"a.jpg", "b.jpg", "c.jpg"} {
		if err := os.Remove(filepath.Join(photos, name)); err != nil {
			t.Fatal(err)
		}
	}
	shows("your decision", "More than half of the files were deleted on the other device.")
	b.await("the question in the title", `document.title === '(1) The folder photos needs your decision'`)
	b.shot("follow-question")
	b.enter(`#followed [aria-label="Allow: photos"]`)
	shows("up to date", " · 1 file · 1.0 kB")
	if exists(filepath.Join(followed, "a.jpg")) {
		t.Error("a file is still there after its deletion was allowed")
	}
	b.await("the focus to stay in the row", row+`.contains(document.activeElement)`)
	b.enter(`#followed [aria-label="Stop: photos"]`)
	b.await("an empty list", `document.querySelector('#followed .none')`)
	sameFile(t, filepath.Join(photos, "d.jpg"), filepath.Join(followed, "d.jpg"))
	if entries, err := os.ReadDir(filepath.Dir(mine)); err != nil || len(entries) != 1 {
		t.Errorf("the user's own folder of that name has %v, %v", entries, err)
	}
	b.checkNoProblems()
}
