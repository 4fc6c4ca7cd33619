package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// A browser allows six connections to one host name. With six pages and five slow downloads open, buttons
// must still work. All pages must continue when the peer restarts.
func TestPageRespondsWithManyTabs(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser and some seconds")
	b := lab.StartChromium(t)
	here, far := lab.NewPeer(t, lab.Loopback...), lab.NewPeer(t, lab.Loopback...)
	from := far.Serve(t, "daemon", "--max-up", "64K").Addr(t)
	daemon := here.Serve(t, "daemon", "--peer", from, "--folder", here.Dir)
	setScreen(b, 1280, 720, false, "light")
	origin := openWeb(t, b, here)
	var tabs []string
	for range 5 {
		tabs = append(tabs, b.NewWindow(origin+"/#shares"))
	}
	for _, tab := range tabs {
		b.InTab(tab, func() { b.Await("another page", `document.querySelector('#line.on')`) })
	}
	for n := range 5 {
		path := filepath.Join(far.Dir, fmt.Sprintf("slow %d.txt", n))
		lab.WriteRandom(t, path, 8<<20, path)
		id := strings.TrimPrefix(far.Must(t, "add", path).Text("id"), "b3:")
		b.NewWindow(origin + "/b3/" + id)
	}
	b.InTab(b.NewWindow(far.RunPlain(t, "ui", "--no-browser").Events[0].Text("url")), func() {
		b.Await("the page", `document.querySelector('#line.on')`)
		b.Run(`location.hash = 'shares'`)
		b.Await("who downloads, where the shares are", `/^slow \d.txtto /.test(document.querySelector('#shares #up li')?.textContent) && document.getElementById('up').checkVisibility()`)
	})
	limit := func(mebibytes int) {
		t.Helper()
		b.Run(`document.getElementById('told').textContent = ''`)
		awaitAnswer := b.Watch("the button's answer", `/^The setting is saved/.test(document.getElementById('told').textContent)`)
		began := time.Now()
		b.Run(fmt.Sprintf(`location.hash = 'status'; document.querySelector('#set-max_up').value = %d; document.getElementById('limits').requestSubmit()`, mebibytes))
		awaitAnswer()
		if took := time.Since(began); took > 20*time.Second {
			t.Errorf("a button was answered after %s", took)
		}
		if now := here.RunPlain(t, "limits").Events[0].Number("max_up"); now != int64(mebibytes)<<20 {
			t.Errorf("the limit is %d, want %d MiB", now, mebibytes)
		}
	}
	limit(3)

	// After a restart of the peer, the same pages must continue to show its state.
	daemon.End(t, syscall.SIGTERM)
	b.Await("the page to tell", `!document.querySelector('#line.on')`)
	here.Serve(t, "daemon", "--folder", here.Dir)
	b.Await("the page to go on", `document.querySelector('#line.on')`)
	limit(5)
	note := filepath.Join(here.Dir, "note.txt")
	lab.WriteRandom(t, note, 100, "note")
	here.Must(t, "add", note)
	for _, tab := range tabs[:2] {
		b.InTab(tab, func() {
			b.Await("what is shared now", `document.querySelector('#shares-list h3')?.textContent === 'note.txt'`)
		})
	}
}
