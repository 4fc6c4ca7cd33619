package e2e

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// Each action of a row is pressed beside a twin with the same name, and one with the same bytes. It must change only its own
// record. The rows of transfers are in web_twins_transfers_test.go.

// twins is Ann at her web interface, and her neighbor Bob.
type twins struct {
	*testing.T
	ann, bob *owner
}

func startTwins(t *testing.T) twins {
	t.Parallel()
	ann, bob := startPair(t, laptop)
	t.Cleanup(ann.b.CheckNoProblems)
	return twins{t, ann, bob}
}

// writeTwins returns a path between its twins, so that a search from either end of a list finds a twin first. They are
// files, or folders with the file inner.
func (w twins) writeTwins(inner string) (pressed string, all []string) {
	for i, twin := range []struct{ name, seed string }{{"docs", "other"}, {"copy", "same"}, {"docs", "same"}, {"docs", "third"}, {"again", "same"}} {
		path := w.ann.path(fmt.Sprint("place", i), twin.name)
		lab.WriteRandom(w, filepath.Join(path, inner), 1000, twin.seed)
		all = append(all, path)
	}
	return all[2], all
}

// readRecords is JavaScript for all that a person has chosen about each record of the peer.
const readRecords = `import('/ui/api.js').then(async ({ all }) => {
	const records = {}, put = (key, ...facts) => { records[key] = JSON.stringify(facts) }
	for (const s of await all('shares')) if (s.own) put('share ' + s.path, s.name, s.id, s.scope)
	for (const l of await all('serve-link')) put('link ' + l.share, l.url, l.name)
	for (const f of await all('follow')) put('follow ' + f.dir, f.publisher, f.name)
	for (const s of await all('sync')) put('sync ' + s.dir, s.paused, s.code, s.devices?.map(device => device.peer))
	for (const n of await all('names')) if (n.kind === 'petname' || n.kind === 'block') put(n.kind + ' ' + n.peer, n.petname, n.accept)
	for (const g of await all('groups')) {
		for (const m of await all('groups/members', { group: g.id })) put('member ' + g.group + ' ' + m.peer, m.roles)
		for (const p of await all('pins', { group: g.id })) put('pin ' + g.group + ' ' + p.name, p.id)
	}
	return records
})`

func (w twins) readRecords() (records map[string]string) {
	w.Helper()
	lab.NoError(w, w.ann.turn().Eval(readRecords, &records))
	return records
}

func (w twins) listChangesSince(before map[string]string) []string {
	w.Helper()
	now := w.readRecords()
	both := maps.Clone(before)
	maps.Copy(both, now)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(both)), func(key string) bool { return now[key] == before[key] })
}

// check runs an action, which must change exactly these records.
func (w twins) check(action func(), want ...string) {
	w.Helper()
	slices.Sort(want)
	before := w.readRecords()
	action()

	deadline := time.Now().Add(lab.BrowserMax)
	for len(w.listChangesSince(before)) < len(want) && time.Now().Before(deadline) {
		lab.Pause(w.Context(), lab.LookEvery)
	}
	w.ann.b.Run(`document.getElementById('dialog').close()`)
	w.ann.b.Await("the end of the action", `!document.querySelector('[aria-busy=true]')`)

	if got := w.listChangesSince(before); !slices.Equal(got, want) {
		w.Fatalf("the action has changed %q, want %q; the page says:\n%s", got, want, w.ann.b.Text(`document.body.innerText`))
	}
}

// rowWithText returns JavaScript for the row of a list that contains a text.
func rowWithText(list, text string) string {
	return fmt.Sprintf(`[...document.querySelectorAll(%q)].find(row => row.textContent.includes(%q))`, list+" > li", text)
}

// rowWithKey returns JavaScript for the row of a device, in the first of the lists that has one.
func rowWithKey(lists, peer string) string {
	return fmt.Sprintf(`[...document.querySelectorAll(%q)].map(list => list.rows?.get(%q)).find(Boolean)?.element`, lists, peer)
}

// press returns an action that presses a control of a row, and then further ones in its menu or dialog.
func (w twins) press(row, control string, further ...string) func() {
	return func() {
		w.Helper()
		w.ann.click(control, fmt.Sprintf(`[...%s?.querySelectorAll('a, button, label') ?? []].find(e => e.textContent === %q && e.checkVisibility())`, row, control))
		w.ann.pressAll(further...)
	}
}

// post sends a request to Ann's API.
func (w twins) post(path, body string) {
	w.Helper()
	w.ann.turn().Run(fmt.Sprintf(`import('/ui/api.js').then(api => api.post(%q, %s))`, path, body))
}

func TestTwinsOfAShareStay(t *testing.T) {
	t.Parallel()
	ns := lab.NewNetwork(t).LAN(1)[0] // a link needs a local network
	w := twins{T: t, ann: newOwner(t, lab.StartChromiumIn(t, ns), habit{"en", laptop}, lab.NewLANPeer(t, ns), "ann-laptop")}
	path, all := w.writeTwins("")
	for _, file := range all {
		w.ann.peer.Must(t, "add", file)
		if file != path {
			w.post("serve-link", fmt.Sprintf(`{ share: %q, detached: true }`, file))
		}
	}
	w.ann.press("Sharing")
	row, share, link := rowWithText("#shares-list", path), "share "+path, "link "+path

	w.check(w.press(row, "Link"), link)
	w.check(w.press(row, "Close link"), link)
	w.check(w.press(row, "Link"), link)
	w.check(w.press(row, "Who can see it…", "Save"))
	w.check(func() {
		w.press(row, "Who can see it…")()
		w.ann.pick("Who can see and download it", "only people with the link")
		w.ann.press("Save")
	}, share, link)

	lab.WriteRandom(t, path, 2000, "edited")
	w.ann.pressAll("People", "Sharing") // the files of shares are looked at when the list is opened
	w.check(w.press(row, "Share again…", "Share"), share)

	moved := w.ann.path("moved")
	lab.NoError(t, os.Rename(path, moved))
	w.ann.pressAll("People", "Sharing")
	w.check(func() {
		w.press(row, "Find it…")()
		typePath(w.ann.turn(), moved)
	}, share, "share "+moved)

	w.check(w.press(rowWithText("#shares-list", all[1]), "Stop sharing", "Stop sharing"), "share "+all[1], "link "+all[1])
	w.check(w.press(rowWithText("#shares-list", all[3]), "Stop sharing", "Stop sharing"), "share "+all[3], "link "+all[3])
}

func TestTwinsOfAFollowedFolderStay(t *testing.T) {
	w := startTwins(t)
	for _, name := range []string{"docs", "copy"} {
		lab.WriteRandom(t, w.bob.path(name, "plan.txt"), 1000, "same")
		lab.WriteRandom(t, w.bob.path(name, "list.txt"), 1000, "list")
		w.bob.peer.Must(t, "add", "--watch", w.bob.path(name))
	}
	var all []string
	for i, name := range []string{"docs", "copy", "docs", "docs", "copy"} {
		all = append(all, w.ann.path(fmt.Sprint("place", i)))
		w.ann.peer.Must(t, "follow", w.bob.daemon.ID()+"/"+name, all[i])
	}
	path := all[2]
	w.ann.pressAll("Sharing", "Kept up to date")
	row := rowWithText("#followed-list", path)
	w.ann.b.Await("all copies", `document.querySelectorAll('#followed-list .tag.ok').length === 5`)

	for _, folder := range all {
		lab.NoError(t, os.Remove(filepath.Join(folder, "plan.txt")))
	}
	w.check(w.press(row, "Get the missing files"))
	w.ann.b.Await("the file", row+`.querySelector('.tag.ok')`)
	for _, folder := range all {
		if got := lab.Exists(filepath.Join(folder, "plan.txt")); got != (folder == path) {
			t.Errorf("%s has its file: %v", folder, got)
		}
	}

	w.check(w.press(row, "Stop"), "follow "+path)
}

func TestTwinsOfASyncedFolderStay(t *testing.T) {
	w := startTwins(t)
	path, all := w.writeTwins("plan.txt")
	for i, folder := range all {
		code := w.ann.peer.Must(t, "sync", folder).Text("code")
		w.bob.peer.Must(t, "sync", code, w.bob.path(fmt.Sprint("synced", i)))
	}
	w.ann.pressAll("Sharing", "Synced")
	w.ann.b.Await("all copies", `document.querySelectorAll('#synced-list .tag.ok').length === 5 && !document.querySelector('#synced-list .code')`)
	row, record := rowWithText("#synced-list", path), "sync "+path

	w.check(w.press(row, "Details"))
	w.check(w.press(row, "Pause…", "Pause"), record)
	w.check(w.press(row, "Resume"), record)
	w.check(w.press(row, "Add a device"), record)
	w.check(w.press(row, "Remove…", "Remove"), record)
	w.check(w.press(row, "Stop syncing", "Stop syncing"), record)
}

// startNamesake starts another device that calls itself as Bob's does.
func (w twins) startNamesake() (*lab.Peer, string) {
	namesake := lab.NewPeer(w, w.bob.peer.Flags...)
	return namesake, namesake.Serve(w, "daemon", "--alias", "bob-pc").ID()
}

func TestTwinsOfADeviceStay(t *testing.T) {
	w := startTwins(t)
	_, first := w.startNamesake()
	_, last := w.startNamesake()
	ids := slices.Sorted(slices.Values([]string{first, last, w.bob.daemon.ID()}))
	w.ann.press("People")
	for i, id := range ids {
		w.check(func() {
			w.press(rowWithKey("#people-list", id), "⋯", "Save as contact…")()
			w.ann.fill("Name", fmt.Sprint("bob", i))
			w.ann.press("Save contact")
		}, "petname "+id)
	}
	row := rowWithKey("#people-list", ids[1])

	w.check(w.press(row, "Accept without asking"), "petname "+ids[1])
	w.check(w.press(row, "⋯", "Remove", "Remove"), "petname "+ids[1])
	w.check(w.press(rowWithKey("#people-list", ids[0]), "⋯", "Remove", "Remove"), "petname "+ids[0])
	w.check(w.press(row, "⋯", "Block", "Block"), "block "+ids[1])
	w.check(w.press(rowWithKey("#people-list", ids[0]), "⋯", "Block", "Block"), "block "+ids[0])
	w.check(w.press(rowWithKey("#blocks", ids[1]), "Unblock"), "block "+ids[1])
}

// withoutFlags returns the peer for commands that take no network flags.
func withoutFlags(p *lab.Peer) *lab.Peer { return &lab.Peer{Home: p.Home, Dir: p.Dir, Env: p.Env} }

func TestTwinsOfAPinAndOfAMemberStay(t *testing.T) {
	w := startTwins(t)
	namesake, twin := w.startNamesake()
	bob := w.bob.daemon.ID()
	path, all := w.writeTwins("plan.txt")
	ann := withoutFlags(w.ann.peer)
	for group, folders := range map[string][]string{"home": {all[1], path, all[4]}, "club": {all[0]}, "work": {path}} {
		ann.Must(t, "group", "create", group)
		for _, folder := range folders {
			ann.Must(t, "pin", "--group", group, folder)
		}
	}
	for _, group := range []string{"home", "work"} {
		for _, member := range []*lab.Peer{w.bob.peer, namesake} {
			withoutFlags(member).Must(t, "group", "join", ann.Must(t, "group", "invite", "--group", group).Text("token"))
		}
	}
	w.ann.pressAll("Sharing", "Groups")
	pins, members := `[aria-label="Files that home keeps copies of"]`, `[aria-label="Members of home"]`
	row := rowWithText(pins, "docs")

	for _, folder := range all {
		lab.WriteRandom(t, filepath.Join(folder, "plan.txt"), 10, "spoiled")
	}
	w.check(w.press(row, "Restore…", "Restore"))
	w.ann.sees("Received*")
	restored, _ := filepath.Glob(w.ann.path("p2pshare", "*", "docs", "plan.txt"))
	lab.WriteRandom(t, w.ann.path("want"), 1000, "same")
	if len(restored) != 1 || !lab.HaveSameContent(t, w.ann.path("want"), restored[0]) {
		t.Errorf("the restore has saved %q, want one file with the bytes of the version", restored)
	}

	w.ann.pressAll("Sharing", "Groups")
	w.check(w.press(row, "Stop keeping copies", "Stop keeping copies"), "pin home docs")
	w.check(w.press(rowWithKey(members, bob), "Make admin", "Make admin"), "member home "+bob)
	w.check(w.press(rowWithKey(members, twin), "Remove…", "Remove"), "member home "+twin)
}
