package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// After a restart, the web interface shows who has sent what, and the message of a stranger as plain text.
func TestPageShowsActivity(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser and some seconds")
	b := lab.StartChromium(t)
	flags, _ := lab.LANFlags(t)
	here, ann := lab.NewPeer(t, flags...), lab.NewPeer(t, flags...)
	daemon := here.Serve(t, "daemon")
	ann.Serve(t, "daemon", "--alias", "<i>Ann</i>")
	for _, name := range []string{"contract.pdf", "beach.jpg", "hotel.jpg"} {
		lab.WriteRandom(t, filepath.Join(ann.Dir, name), 1000, name)
	}
	for _, args := range [][]string{{"contract.pdf"}, {"beach.jpg", "hotel.jpg"}, {"--text", "<img src=x>\u202e Wi-Fi: 4711"}} {
		_, offered := ann.StartSend(t, args...)
		if r := here.RunPlain(t, "get", offered.Text("code")); r.Code != 0 {
			t.Fatalf("get: exit %d\n%s", r.Code, r.Stderr)
		}
	}
	daemon.End(t, syscall.SIGTERM)
	backdateFirstRow(t, filepath.Join(here.Home, "activity.jsonl"))
	if err := os.Remove(filepath.Join(here.Dir, "hotel.jpg")); err != nil {
		t.Fatal(err)
	}
	here.Serve(t, "daemon", "--folder", here.Dir)
	setScreen(b, 1280, 720, false, "light")
	openWeb(t, b, here)
	b.Run(`location.hash = 'send'`)
	texts := func(selector string) string {
		return `[...document.querySelectorAll('#activity ` + selector + `')].map(e => e.textContent).join('|')`
	}
	b.Await("the rows by day", `/^(Today|Yesterday)\|“<img.*4711”\|beach.jpg and 1 more\|\w+day, .*\|contract.pdf$/.test(`+texts(":is(h2, h3)")+`)`)
	b.Await("the sender", texts(".result")+`.startsWith('Received from <i>Ann</i>|')`)
	b.Await("the message", texts(".text-box")+` === '<img src=x>\\u{202e} Wi-Fi: 4711'`)
	b.Run(`for (const e of document.querySelectorAll('#activity :is(.toggle, .dots)')) e.click()`)
	b.Await("buttons for existing files only", texts(".acts :is(button, a):not(.dots)")+` === 'Copy|Remove from the list|Open|Show in folder|Remove from the list|`+
		`Open|Show in folder|Send…|Remove from the list' && /no longer at/.test(`+texts(".meta")+`)`)
	b.Run(`fetch(document.querySelector('#activity a').href).then(r => r.blob()).then(file => { window.opened = file.size })`)
	b.Await("the file", `window.opened === 1000`)
	b.Run(`document.body.classList.add('desktop'); document.getElementById('activity').scrollIntoView()`)
	checkAllLooks(b, "activity")

	lab.WriteRandom(t, filepath.Join(here.Dir, "beach.jpg"), 7, "another file")
	b.Run(`dispatchEvent(new Event('focus'))`)
	b.Await("no Open for a replaced file", `/changed or replaced at/.test(`+texts("li")+`) && !document.querySelector('#activity [aria-label^="Open: beach"]')`)

	b.Run(`location.hash = 'settings'`)
	b.Await("the switch", `document.getElementById('set-activity').checked`)
	b.Run(`document.getElementById('set-activity').click(); location.hash = 'send'`)
	b.Await("that the list is off", `document.getElementById('activity-off').offsetParent`)
	b.Run(`document.getElementById('activity-clear').click()`)
	b.Run(`document.querySelector('dialog[open] .main').click()`)
	b.Await("the empty list", `!document.querySelector('#activity li')`)
	if r := here.RunPlain(t, "transfers", "--history"); r.Code != 0 || len(r.Events) > 0 {
		t.Errorf("after clearing: exit %d, %v", r.Code, r.Events)
	}
	b.CheckNoProblems()
}

// backdateFirstRow makes the first row of an activity list one week old.
func backdateFirstRow(t *testing.T, path string) {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	at := regexp.MustCompile(`"time":"[^"]+"`).FindIndex(data)
	earlier := fmt.Appendf(nil, `"time":%q`, time.Now().AddDate(0, 0, -7).Format(time.RFC3339))
	if err := os.WriteFile(path, slices.Replace(data, at[0], at[1], earlier...), 0o600); err != nil {
		t.Fatal(err)
	}
}
