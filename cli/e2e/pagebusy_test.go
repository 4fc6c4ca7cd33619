package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/testset"
)

// A browser allows six connections to one host name. With six pages and five slow downloads open, buttons
// must still work. All pages must continue when the peer restarts.
func TestPageRespondsWithManyTabs(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser and some seconds")
	b := startBrowser(t)
	here, far := newPeer(t, loopback...), newPeer(t, loopback...)
	from := far.serve(t, "daemon", "--max-up", "64K").addr(t)
	daemon := here.serve(t, "daemon", "--peer", from, "--folder", here.dir)
	b.screen(1280, 720, false, "light")
	origin := openPage(t, b, here)
	var pages []string
	for range 5 {
		pages = append(pages, b.newWindow(origin+"/#shares"))
	}
	for _, tab := range pages {
		b.in(tab, func() { b.await("another page", `document.querySelector('#line.on')`) })
	}
	for n := range 5 {
		path := filepath.Join(far.dir, fmt.Sprintf("slow %d.txt", n))
		writeRandom(t, path, 8<<20, path)
		id := strings.TrimPrefix(far.must(t, "add", path).text("id"), "b3:")
		b.newWindow(origin + "/b3/" + id)
	}
	b.in(b.newWindow(far.runPlain(t, "ui", "--no-browser").events[0].text("url")), func() {
		b.await("the page", `document.querySelector('#line.on')`)
		b.run(`location.hash = 'shares'`)
		b.await("who downloads, where the shares are", `/^slow \d.txtto /.test(document.querySelector('#shares #up li')?.textContent) && document.getElementById('up').checkVisibility()`)
	})
	limit := func(megabytes int) {
		t.Helper()
		began := time.Now()
		b.run(fmt.Sprintf(`document.getElementById('told').textContent = ''; location.hash = 'status'; document.querySelector('#set-max_up').value = %d; document.getElementById('limits').requestSubmit()`, megabytes))
		b.await("the button's answer", `/^The setting is saved/.test(document.getElementById('told').textContent)`)
		if took := time.Since(began); took > 20*time.Second {
			t.Errorf("a button was answered after %s", took)
		}
		if now := here.runPlain(t, "limits").events[0].number("max_up"); now != int64(megabytes)*1e6 {
			t.Errorf("the limit is %d, want %d MB", now, megabytes)
		}
	}
	limit(3)

	// After a restart of the peer, the same pages must continue to show its state.
	daemon.end(t, syscall.SIGTERM)
	b.await("the page to tell", `!document.querySelector('#line.on')`)
	here.serve(t, "daemon", "--folder", here.dir)
	b.await("the page to go on", `document.querySelector('#line.on')`)
	limit(5)
	note := filepath.Join(here.dir, "note.txt")
	writeRandom(t, note, 100, "note")
	here.must(t, "add", note)
	for _, tab := range pages[:2] {
		b.in(tab, func() {
			b.await("what is shared now", `document.querySelector('#shares-list h3')?.textContent === 'note.txt'`)
		})
	}
}
