package e2e

import (
	"testing"

	"github.com/p2pshare/p2pshare/node/testset"
)

// A browser must show texts in its user's language, which must fit on the smallest screen.
func TestPageInOtherLanguages(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser and some seconds")
	b := startBrowser(t)
	here := newPeer(t, loopback...)
	here.serve(t, "daemon", "--folder", here.dir)
	agent := b.text(`navigator.userAgent`)
	openPage(t, b, here)
	for _, l := range []struct{ lang, accept, title string }{
		{"es", "es-MX,en", "Mis archivos · p2pshare"},
		{"fr", "xx,fr-CA,en", "Mes fichiers · p2pshare"},
		{"de", "de-AT,de,en", "Meine Dateien · p2pshare"},
	} {
		b.must("Emulation.setUserAgentOverride", event{"userAgent": agent, "acceptLanguage": l.accept}, nil)
		b.run(`location.hash = 'shares'`)
		b.must("Page.reload", nil, nil)
		b.await("the language", `document.documentElement.lang === '`+l.lang+`' && document.title === '`+l.title+`'`)
		for _, view := range []string{"shares", "followed", "groups", "send", "people", "settings"} {
			b.run(`location.hash = '` + view + `'`)
			b.await(view, `document.getElementById('`+view+`').checkVisibility()`)
			b.checkLook(l.lang+" "+view, narrow)
		}
	}
	// Bookmarks may have the addresses of earlier versions.
	for _, old := range [][2]string{{"transfers", "send"}, {"lan", "people"}, {"find", "get"}, {"names", "people"}, {"status", "status-list"}} {
		b.run(`location.hash = '` + old[0] + `'`)
		b.await(old[1]+" at the address "+old[0], `document.getElementById('`+old[1]+`').checkVisibility()`)
	}
	b.checkNoProblems()
	b.receive("b3:1")
	b.await("the reason in German", `/^Das ist keine Dateikennung/.test(document.getElementById('alarm').textContent)`)
	b.checkMessagesInFrench(agent)
}
