package e2e

import (
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/node/testset"
)

// After sharing, the page must show a link to pass on. It must ask before it shares a file twice, and must
// show that others can download received files from here.
func TestPageSaysWhoCanDownload(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser and some seconds")
	b := startBrowser(t)
	flags, _ := lanFlags(t)
	here, ann := newPeer(t, flags...), newPeer(t, flags...)
	serving := ann.serve(t, "daemon", "--alias", "Ann's laptop")
	talk, plan := filepath.Join(ann.dir, "talk.txt"), filepath.Join(ann.dir, "plan.txt")
	writeRandom(t, talk, 1000, "talk")
	writeRandom(t, plan, 1000, "plan")
	ann.must(t, "add", talk)
	ann.must(t, "add", plan)
	here.serve(t, "daemon", "--folder", filepath.Join(here.dir, "p2pshare"), "--peer", serving.addr(t)) // a busy neighbor is not always found within a second
	b.screen(1280, 720, false, "light")
	openPage(t, b, here)
	b.await("Ann", `document.getElementById('neighbors').textContent === '1'`)

	photo := filepath.Join(here.dir, "photo.jpg")
	writeRandom(t, photo, 1000, "photo")
	b.dropFiles(photo)
	b.await("its link", `/^p2pshare:/.test(document.querySelector('#just-shared input')?.value)`)
	b.shot("just-shared")
	b.dropFiles(photo)
	b.await("the question", `document.querySelector('dialog[open] h2')?.textContent === 'photo.jpg is already shared. Share it a second time?'`)
	b.run(`document.getElementById('dialog').close()`)

	// A search with a typo must suggest the right name.
	b.search("tlak.txt")
	b.await("the right name", `document.querySelector('#find-state button')?.textContent === 'talk.txt' ||
		(document.getElementById('find-state').textContent === 'Nothing was found.' && document.getElementById('search').click(), false)`) // Ann has a second to answer
	b.run(`document.querySelector('#find-state button').click()`)
	b.await("the file", `document.querySelector('#found [aria-label="Receive talk.txt"]')`)
	b.run(`document.querySelector('#found [aria-label="Receive talk.txt"]').click()`)
	box := `document.querySelector('#down label.check:not([hidden]) input')`
	b.await("that others can download it", box+`?.checked && `+box+`.parentElement.textContent === 'Others can download this from you too'`)
	b.shot("onward")
	for _, shares := range []int{1, 2, 1} {
		b.run(box + `.click()`)
		b.await("the answer", `!`+box+`.ariaBusy`)
		if r := here.runPlain(t, "ls"); len(r.events) != shares {
			t.Fatalf("want %d shares, got %v", shares, r.events)
		}
	}

	// The switch must also apply to the next download, even after a reload.
	b.must("Page.reload", nil, nil)
	b.await("the page again", `document.querySelector('#down-earlier li')`)
	b.receive("plan.txt")
	b.await("the plan", `/saved as/.test(document.querySelector('#down li:has([aria-label="Clear: plan.txt"]) .meta')?.textContent)`)
	if r := here.runPlain(t, "ls"); len(r.events) != 1 || r.events[0].text("name") != "photo.jpg" {
		t.Errorf("this is shared in the end: %v", r.events)
	}
	b.checkNoProblems()
}
