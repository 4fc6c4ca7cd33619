//go:build linux

package e2e

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// Each action of a transfer's row is pressed beside a twin with the same name, and one with the same bytes. It must change
// only its own record.

// transferTwins is Ann at her web interface, and her neighbor Bob.
type transferTwins struct {
	*testing.T
	ann, bob *owner
	folders  int // number of the last new folder
}

// transferFile is a file whose bytes depend only on the seed.
type transferFile struct{ name, seed string }

var (
	transferPressed   = transferFile{"plan.txt", "first"}
	transferSameName  = transferFile{"plan.txt", "second"}
	transferSameBytes = transferFile{"copy.txt", "first"}
)

// transferStates has the states of records, by the list in the API and the ID. A record that is gone has an empty state.
type transferStates map[string]string

func transferStart(t *testing.T) *transferTwins {
	t.Parallel()
	ann, bob := startPair(t, laptop)
	w := &transferTwins{T: t, ann: ann, bob: bob}
	t.Cleanup(ann.b.CheckNoProblems)
	return w
}

// transferAmongTwins creates a record for each file, and returns the ID of the middle one. A search by name or by bytes finds
// a twin first, from either end of the list.
func transferAmongTwins(create func(transferFile) (id string)) (id string) {
	create(transferSameName)
	create(transferSameBytes)
	id = create(transferPressed)
	create(transferSameName)
	create(transferSameBytes)
	return id
}

func (w *transferTwins) newFolder(o *owner) string {
	w.folders++
	return o.path(fmt.Sprint("folder", w.folders))
}

func (w *transferTwins) write(o *owner, f transferFile, size int64) string {
	path := filepath.Join(w.newFolder(o), f.name)
	lab.WriteRandom(w, path, size, f.seed)
	return path
}

func (w *transferTwins) makeFolder(dir string) string {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		w.Fatal(err)
	}
	return dir
}

// post sends a request to Ann's API, and returns the ID in the answer.
func (w *transferTwins) post(path string, request lab.Event) (id string) {
	body, err := json.Marshal(request)
	if err != nil {
		w.Fatal(err)
	}
	return w.ann.turn().Text(fmt.Sprintf(`import('/ui/api.js').then(api => api.post(%q, %s)).then(answer => answer.id)`, path, body))
}

// download lets Ann download a new share of Bob into dir.
func (w *transferTwins) download(f transferFile, size int64, dir string, more lab.Event) (id string) {
	request := lab.Event{"what": w.bob.peer.Must(w, "add", w.write(w.bob, f, size)).Text("id"), "name": f.name, "dir": dir, "detached": true}
	maps.Copy(request, more)
	return w.post("transfers", request)
}

const transferReadStates = `import('/ui/api.js').then(async api => {
	const states = {}
	for (const list of ['transfers', 'offers', 'inbox', 'activity']) {
		for (const r of await api.all(list)) if (r.id) states[list + ' ' + r.id] = (r.state ?? r.outcome) + (r.uses > 1 ? ' for many' : '')
	}
	return states
})`

func (w *transferTwins) readStates() (states transferStates) {
	if err := w.ann.turn().Eval(transferReadStates, &states); err != nil {
		w.Fatal(err)
	}
	return states
}

func (w *transferTwins) await(want transferStates) {
	w.Helper()
	for key, state := range want {
		w.awaitText(key+" to be "+state, fmt.Sprintf(`%s.then(states => (states[%q] ?? '') === %q ? 'yes' : '')`, transferReadStates, key, state))
	}
}

// awaitText repeats JavaScript until its promise has a text.
func (w *transferTwins) awaitText(what, script string) string {
	w.Helper()
	for deadline := time.Now().Add(lab.BrowserMax); time.Now().Before(deadline); lab.Pause(w.Context(), lab.LookEvery) {
		if text := w.ann.turn().Text(script); text != "" {
			return text
		}
	}
	w.Fatalf("waited in vain for %s; the records are %v, and the page says:\n%s", what, w.readStates(), w.ann.b.Text(`document.body.innerText`))
	return ""
}

// check runs an action, and fails if it changes other records than those in want. It ignores new records.
func (w *transferTwins) check(want transferStates, action func()) {
	w.Helper()
	before := w.readStates()
	action()
	w.await(want)
	w.ann.turn().Await("the end of the action", `!document.querySelector('[aria-busy=true]')`)

	after := w.readStates()
	for key, state := range before {
		if _, mayChange := want[key]; !mayChange && after[key] != state {
			w.Errorf("the action that makes %v also changes %s from %q to %q", want, key, state, after[key])
		}
	}
}

// transferRow returns JavaScript for the row with a key in one of the lists that match a selector.
func transferRow(lists, key string) string {
	return fmt.Sprintf(`[...document.querySelectorAll(%q)].map(list => list.rows?.get(%q)).find(Boolean)?.element`, lists, key)
}

// press returns an action that presses a control of a row, and then further ones in its menu or dialog.
func (w *transferTwins) press(row, control string, further ...string) func() {
	return func() {
		w.Helper()
		w.ann.click(control, fmt.Sprintf(`[...%s?.querySelectorAll('a, button') ?? []].find(e => e.textContent.startsWith(%q) && e.checkVisibility())`, row, control))
		w.ann.pressAll(further...)
	}
}

// saveIn returns an action that answers the dialog for folders, which open opens.
func (w *transferTwins) saveIn(dir string, open func()) func() {
	return func() {
		open()
		typePath(w.ann.turn(), w.makeFolder(dir))
	}
}

// findSavedRow returns the ID of the row in the activity list that matches a condition about r.
func (w *transferTwins) findSavedRow(condition string) (id string) {
	w.Helper()
	return w.awaitText("the row with "+condition, `import('/ui/api.js').then(api => api.all('activity')).then(rows => rows.find(r => `+condition+`)?.id ?? '')`)
}

const transferSavedLists = "#just-ended, #activity-days ul"

func TestTwinsOfRunningDownloadsStay(t *testing.T) {
	w := transferStart(t)
	w.bob.peer.LimitUploads(t, "32K")
	download := func(f transferFile, more lab.Event) string {
		return w.download(f, 16*lab.MiB, w.makeFolder(w.newFolder(w.ann)), more)
	}

	id := transferAmongTwins(func(f transferFile) string { return download(f, nil) })
	row := transferRow("#down", id)
	w.check(transferStates{"transfers " + id: "paused"}, w.press(row, "Pause"))
	w.check(transferStates{"transfers " + id: "running"}, w.press(row, "Resume"))
	w.check(transferStates{"transfers " + id: ""}, w.press(row, "Cancel", "Stop and delete"))

	var members []string
	for _, batch := range []string{"twin", "pressed"} {
		more := lab.Event{"batch": lab.Event{"id": batch, "count": 2}}
		members = []string{download(transferPressed, more), download(transferSameBytes, more)}
	}
	all := func(state string) transferStates {
		return transferStates{"transfers " + members[0]: state, "transfers " + members[1]: state}
	}
	row = transferRow("#down", "pressed")
	w.check(all("paused"), w.press(row, "Pause"))
	w.check(all("running"), w.press(row, "Resume"))
	w.check(all(""), w.press(row, "Cancel", "Stop and delete"))
}

func TestTwinsOfFailedDownloadsStay(t *testing.T) {
	w := transferStart(t)
	var dirs []string
	fail := func(f transferFile, dir string) (id string) {
		dirs = append(dirs, dir)
		id = w.download(f, 1000, dir, nil)
		w.await(transferStates{"transfers " + id: "failed"})
		return id
	}
	meetFile := func(f transferFile) string {
		return fail(f, filepath.Dir(w.write(w.ann, transferFile{f.name, "in the way"}, 10)))
	}
	savedRowIn := func(dir string) string {
		return "activity " + w.findSavedRow(`r.items[0].target?.startsWith(`+lab.QuoteJS(dir+"/")+`)`)
	}

	id := transferAmongTwins(meetFile)
	w.check(transferStates{"transfers " + id: "", savedRowIn(dirs[2]): ""}, w.press(transferRow("#down", id), "×"))

	id = meetFile(transferPressed)
	w.check(transferStates{"transfers " + id: "done"}, w.press(transferRow("#down", id), "Save as"))

	id = meetFile(transferPressed)
	w.check(transferStates{"transfers " + id: "done", savedRowIn(dirs[len(dirs)-1]): "done"}, func() {
		w.press(transferRow("#down", id), "Replace…")()
		w.ann.click("that confirms", `document.querySelector('dialog[open] .main')`)
	})

	lackFolder := func(f transferFile) string { return fail(f, filepath.Join(w.newFolder(w.ann), "missing")) }
	id = transferAmongTwins(lackFolder)
	w.check(transferStates{"transfers " + id: "done"}, w.saveIn(w.newFolder(w.ann), w.press(transferRow("#down", id), "Save elsewhere…")))

	id = lackFolder(transferPressed)
	for _, dir := range dirs {
		w.makeFolder(dir)
	}
	done := transferStates{"transfers " + id: "done", "activity " + w.findSavedRow("true"): "done"} // the newest row is its own
	w.check(done, w.press(transferRow("#down", id), "Try again"))
}

func TestTwinsOfSavedRowsStay(t *testing.T) {
	w := transferStart(t)
	b := w.ann.turn()
	path := transferAmongTwins(func(f transferFile) string {
		dir := w.makeFolder(w.newFolder(w.ann))
		w.await(transferStates{"transfers " + w.download(f, 1000, dir, nil): "done"})
		return filepath.Join(dir, f.name)
	})
	id := w.findSavedRow(`r.items[0].path === ` + lab.QuoteJS(path))
	row := transferRow(transferSavedLists, id)

	b.Run(`document.body.classList.add('desktop') // no file manager or tab opens, and the page notes what they would show
		window.open = address => { window.opened = new URL(address).searchParams.get('path') }
		const send = fetch
		window.fetch = (address, options) => {
			if (!String(address).endsWith('/show')) return send(address, options)
			window.shown = JSON.parse(options.body).path
			return Promise.resolve(new Response('{}\n'))
		}`)
	w.check(nil, w.press(row, "Open"))
	b.Await("the opened file", `window.opened === `+lab.QuoteJS(path))
	w.check(nil, w.press(row, "⋯", "Show in folder"))
	b.Await("the shown file", `window.shown === `+lab.QuoteJS(path))
	w.check(nil, w.press(row, "⋯", "Send…"))
	w.awaitDraft("", path)
	w.check(transferStates{"activity " + id: ""}, w.press(row, "⋯", "Remove from the list"))
}

// awaitDraft waits until the next click would send exactly this message and these files.
func (w *transferTwins) awaitDraft(text string, paths ...string) {
	w.Helper()
	want, _ := json.Marshal(append([]string{text}, paths...)) // strings always have an encoding
	w.ann.turn().Await("the draft "+string(want), `JSON.stringify([document.getElementById('send-text').value,
		...[...document.querySelectorAll('#chosen .meta')].map(e => e.textContent)]) === JSON.stringify(`+string(want)+`)`)
}

func TestTwinsOfSentOffersStay(t *testing.T) {
	w := transferStart(t)
	paths := map[string]string{}
	var last string
	id := transferAmongTwins(func(f transferFile) string {
		path := w.write(w.ann, f, 1000)
		last = w.post("send", lab.Event{"paths": []string{path}, "text": "about " + f.name, "receivers": 1, "detached": true})
		paths[last] = path
		return last
	})

	row := transferRow("#offers", id)
	w.ann.turn().Await("the row", row)
	w.ann.turn().Await("the newest row, which closes the one before it", transferRow("#offers", last))
	w.ann.b.Run(row + `.querySelector('.toggle[aria-expanded=false]')?.click()`)
	w.check(transferStates{"offers " + id: "waiting for many"}, w.press(row, "Let several people"))
	w.check(transferStates{"offers " + id: "ended"}, w.press(row, "Cancel"))
	w.check(transferStates{"offers " + last: "ended"}, w.press(transferRow("#offers", last), "Cancel"))

	// Send again replaces only what it has added itself.
	saved := w.findSavedRow(`r.offer === ` + lab.QuoteJS(id))
	row = transferRow(transferSavedLists, saved)
	twin := transferRow(transferSavedLists, w.findSavedRow(`r.offer === `+lab.QuoteJS(last)))
	w.check(nil, w.press(row, "⋯", "Send again"))
	w.awaitDraft("about plan.txt", paths[id])
	w.check(nil, w.press(twin, "⋯", "Send again"))
	w.awaitDraft("about copy.txt", paths[last])
	w.ann.fill("Or write a message", "Dear Bob")
	w.check(nil, w.press(row, "⋯", "Send again"))
	w.awaitDraft("Dear Bob\nabout plan.txt", paths[id])

	w.check(transferStates{"activity " + saved: ""}, w.press(row, "⋯", "Remove from the list"))
}

func TestTwinsOfReceivedOffersStay(t *testing.T) {
	w := transferStart(t)
	send := func(f transferFile) (id string) {
		id = w.bob.peer.Must(t, "send", w.write(w.bob, f, 1000), "--background", "--to", w.ann.daemon.ID()).Text("id")
		w.await(transferStates{"inbox " + id: "waiting"})
		return id
	}

	id := transferAmongTwins(send)
	w.check(transferStates{"inbox " + id: "declined"}, w.press(transferRow("#inbox-list", id), "Decline"))
	row := transferRow(transferSavedLists, w.findSavedRow(`r.offer === `+lab.QuoteJS(id)))
	w.ann.turn().Await("the row of the declined offer", row+`?.innerText.includes('Declined')`)

	id = send(transferPressed)
	w.check(transferStates{"inbox " + id: "delivered"}, w.press(transferRow("#inbox-list", id), "Accept"))

	id = send(transferPressed)
	dir := w.newFolder(w.ann)
	w.check(transferStates{"inbox " + id: "delivered"}, w.saveIn(dir, w.press(transferRow("#inbox-list", id), "⋯", "Save elsewhere…")))
	lab.CheckSameFile(t, w.ann.path("p2pshare", "plan.txt"), filepath.Join(dir, "plan.txt"))
}
