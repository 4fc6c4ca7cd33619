package e2e

import (
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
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
	memo := filepath.Join(ann.Dir, "memo.txt")
	lab.WriteRandom(t, memo, 1000, "memo")
	ann.Must(t, "add", talk)
	ann.Must(t, "add", plan)
	ann.Must(t, "add", memo)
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

	// The switch changes only its row, but the choice that an earlier release has kept in the browser becomes the setting.
	for _, step := range []struct{ name, script string }{{"plan.txt", ``}, {"memo.txt", `localStorage.setItem('choice-passOn', 'false')`}} {
		b.Run(step.script)
		b.Reload()
		b.Await("the page again", `document.querySelector('#activity li') && !document.querySelector('#down li') && document.getElementById('neighbors').textContent === '1'`)
		receiveOnWeb(b, step.name)
		b.Await(step.name, `/`+step.name+`[^]*Received/.test(document.querySelector('.past')?.textContent)`)
		if r := here.RunPlain(t, "ls"); len(r.Events) != 2 {
			t.Errorf("after %s this is shared: %v, want the photo and the plan", step.name, r.Events)
		}
	}

	// Saving one limit must not reset the other one, which a command has set meanwhile.
	b.Run(`location.hash = 'settings'`)
	b.Await("the setting", `!document.querySelector('#settings-list.loading') && !document.getElementById('set-serve').checked && !localStorage.getItem('choice-passOn')`)
	here.RunPlain(t, "config", "set", "max_down", "7M")
	b.Run(`(up => { up.value = '3'; up.form.requestSubmit() })(document.getElementById('set-max_up'))`)
	b.Await("both limits", `document.getElementById('set-max_down').value === '7' && document.getElementById('set-max_up').value === '3'`)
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
	lab.WriteRandom(t, dropped, 1000, "new") // the name and the size do not make it shared already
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

	useDialogsOfShare(b, here)
	checkLastAudience(b)
	b.CheckNoProblems()
}

// useDialogsOfShare saves the dialogs of a file that a shared folder also has, without a change and with one. Then it stops the share.
func useDialogsOfShare(b *lab.Chromium, here *lab.Peer) {
	b.T.Helper()
	menu := filepath.Join(here.Dir, "paperwork", "menu.txt")
	lab.WriteRandom(b.T, menu, 100, "menu")
	here.Must(b.T, "add", filepath.Dir(menu))
	here.Must(b.T, "add", menu)
	press := func(selector string) {
		b.Await(selector, `document.querySelector('`+selector+`')?.checkVisibility()`)
		b.Run(`document.querySelector('` + selector + `').click()`)
	}
	b.Run(`{ const send = fetch; window.posts = 0; window.fetch = (url, how) => { posts += how?.method === 'POST'; return send(url, how) } }`)

	press(`[aria-label^="Who can see it"][aria-label$="menu.txt"]`)
	press(`dialog[open] button[value=yes]`)
	b.Await("no request", `!document.querySelector('dialog[open]') && posts === 0`)

	press(`[aria-label="Link to menu.txt"]`)
	form := `document.querySelector('dialog[open] #serve')`
	b.Await("the refusal of an unasked link", `/not connected to a local network/.test(document.querySelector('dialog[open]')?.textContent)`)
	b.Run(`{ const f = ` + form + `; f.address.value = '127.0.0.1'; f.expire.value = 86400; f.requestSubmit() }`)
	b.Await("the terms of the open link", form+`.expire.value === '' && `+form+`.address.value === '127.0.0.1' && posts === 2`)
	b.Run(form + `.requestSubmit()`)
	b.Run(`{ const f = ` + form + `; f.receive.checked = true; f.requestSubmit() }`)
	b.Await("one new link with the same end", form+`.receive.defaultChecked && posts === 3 && /^(2\d\sh|1\sd)/.test(`+form+`.expire.selectedOptions[0].text)`)
	b.Run(`document.getElementById('dialog').close()`)

	press(`[aria-label="Stop sharing menu.txt"]`)
	b.Await("a word on seeders", `/Devices that pass on their download/.test(document.querySelector('dialog[open]')?.textContent)`)
	press(`dialog[open] button[value=yes]`)
	b.Await("the folder", `/paperwork$/.test(document.querySelector('dialog[open] li')?.textContent)`)
	b.Run(`document.getElementById('dialog').close()`)
}

// checkLastAudience checks that the peer takes over the choice that release 0.7.0 has kept in the browser.
func checkLastAudience(b *lab.Chromium) {
	b.T.Helper()
	b.Run(`localStorage.setItem('choice-scope', '"lan_only"')`)
	for range 2 {
		b.Reload()
		b.Await("the choice", `document.querySelector('#audience select')?.value === 'lan_only' && localStorage.getItem('choice-scope') === null`)
	}
}
