package e2e

import (
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/cli/e2e/lab"
	"github.com/p2pshare/p2pshare/node/testset"
)

// After sharing, the page must show a link to pass on. It must ask before it shares a file twice, and must
// show that others can download received files from here.
func TestPageSaysWhoCanDownload(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser and some seconds")
	b := lab.StartChromium(t)
	flags, _ := lab.LANFlags(t)
	here, ann := lab.NewPeer(t, flags...), lab.NewPeer(t, flags...)
	serving := ann.Serve(t, "daemon", "--alias", "Ann's laptop")
	talk := filepath.Join(ann.Dir, "talk.txt")
	plan := filepath.Join(ann.Dir, "plan.txt")
	lab.WriteRandom(t, talk, 1000, "talk")
	lab.WriteRandom(t, plan, 1000, "plan")
	ann.Must(t, "add", talk)
	ann.Must(t, "add", plan)
	here.Serve(t, "daemon", "--folder", filepath.Join(here.Dir, "p2pshare"), "--peer", serving.Addr(t)) // a busy neighbor is not always found within a second
	setScreen(b, 1280, 720, false, "light")
	openWeb(t, b, here)
	b.Await("Ann", `document.getElementById('neighbors').textContent === '1'`)

	photo := filepath.Join(here.Dir, "photo.jpg")
	lab.WriteRandom(t, photo, 1000, "photo")
	b.DropFiles(photo)
	b.Await("its link", `/^p2pshare:/.test(document.querySelector('#just-shared input')?.value)`)
	checkAllLooks(b, "just-shared")
	b.DropFiles(photo)
	b.Await("the question", `document.querySelector('dialog[open] h2')?.textContent === 'photo.jpg is already shared. Share it a second time?'`)
	b.Run(`document.getElementById('dialog').close()`)

	// A search with a typo must suggest the right name.
	searchOnWeb(b, "tlak.txt")
	b.Await("the right name", `document.querySelector('#find-state button')?.textContent === 'talk.txt' ||
		(document.getElementById('find-state').textContent.startsWith('Nothing was found.') && !document.querySelector('#down li') && document.getElementById('get').requestSubmit(), false)`) // Ann has a second to answer
	b.Run(`document.querySelector('#find-state button').click()`)
	b.Await("the file", `document.querySelector('#found [aria-label="Receive talk.txt"]')`)
	b.Run(`document.querySelector('#found [aria-label="Receive talk.txt"]').click()`)
	box := `document.querySelector('.past label.check:not([hidden]) input')`
	b.Await("that others can download it", box+`?.checked && `+box+`.parentElement.textContent === 'Others can download this from you too'`)
	b.Run(`document.querySelector('.past .toggle').click()`)
	checkAllLooks(b, "onward")
	for _, shares := range []int{1, 2, 1} {
		b.Run(box + `.click()`)
		b.Await("the answer", `!`+box+`.ariaBusy`)
		if r := here.RunPlain(t, "ls"); len(r.Events) != shares {
			t.Fatalf("want %d shares, got %v", shares, r.Events)
		}
	}

	// The switch must also apply to the next download, even after a reload.
	b.Reload()
	b.Await("the page again", `document.querySelector('#activity li') && !document.querySelector('#down li') && document.getElementById('neighbors').textContent === '1'`)
	receiveOnWeb(b, "plan.txt")
	b.Await("the plan", `/plan.txt[^]*Received/.test(document.querySelector('.past')?.textContent)`)
	if r := here.RunPlain(t, "ls"); len(r.Events) != 1 || r.Events[0].Text("name") != "photo.jpg" {
		t.Errorf("this is shared in the end: %v", r.Events)
	}
	b.CheckNoProblems()
}

func TestPageAsksBeforeItTakesAName(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser and some seconds")
	b := lab.StartChromium(t)
	here := lab.NewPeer(t, lab.Loopback...)
	here.Serve(t, "daemon", "--folder", filepath.Join(here.Dir, "p2pshare"))
	old := filepath.Join(here.Dir, "tax.pdf")
	dropped := filepath.Join(t.TempDir(), "tax.pdf")
	lab.WriteRandom(t, old, 1000, "old")
	lab.WriteRandom(t, dropped, 2000, "new")
	here.Must(t, "add", old)
	openWeb(t, b, here)
	b.Await("the share", `document.querySelector('#shares-list h3')?.checkVisibility()`)
	b.DropFiles(dropped)
	b.Await("the question", `/This name already belongs to your share .*tax.pdf/.test(document.querySelector('dialog[open]')?.textContent)`)
	if r := here.RunPlain(t, "ls"); len(r.Events) != 1 {
		t.Fatalf("before the answer, the shares are %v", r.Events)
	}
	b.Run(`document.querySelector('dialog[open] button.main').click()`)
	b.Await("its link", `/^p2pshare:/.test(document.querySelector('#just-shared input')?.value)`)
}
