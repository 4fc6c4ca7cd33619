package e2e

import (
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// A browser must show texts in its user's language, which must fit on the smallest screen.
func TestPageInOtherLanguages(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser and some seconds")
	b := lab.StartChromium(t)
	here := lab.NewPeer(t, lab.Loopback...)
	here.Serve(t, "daemon", "--folder", here.Dir)
	agent := b.Text(`navigator.userAgent`)
	openWeb(t, b, here)
	for _, l := range []struct{ lang, accept, title string }{
		{"es", "es-MX,en", "Compartir · p2pshare"},
		{"fr", "xx,fr-CA,en", "Partage · p2pshare"},
		{"de", "de-AT,de,en", "Teilen · p2pshare"},
	} {
		b.Must("Emulation.setUserAgentOverride", lab.Event{"userAgent": agent, "acceptLanguage": l.accept}, nil)
		b.Run(`location.hash = 'shares'`)
		b.Must("Page.reload", nil, nil)
		b.Await("the language", `document.documentElement.lang === '`+l.lang+`' && document.title === '`+l.title+`'`)
		for _, view := range []string{"shares", "followed", "groups", "send", "people", "settings"} {
			b.Run(`location.hash = '` + view + `'`)
			b.Await(view, `document.getElementById('`+view+`').checkVisibility()`)
			checkLook(b, l.lang+" "+view, narrow)
		}
	}
	// Bookmarks may have the addresses of earlier versions.
	for _, old := range [][2]string{{"transfers", "send"}, {"lan", "people"}, {"find", "get"}, {"names", "people"}, {"status", "status-list"}} {
		b.Run(`location.hash = '` + old[0] + `'`)
		b.Await(old[1]+" at the address "+old[0], `document.getElementById('`+old[1]+`').checkVisibility()`)
	}
	b.CheckNoProblems()
	awaitReason := b.Watch("the reason in German", `/^Das ist keine Dateikennung/.test(document.getElementById('alarm').textContent)`)
	receiveOnWeb(b, "b3:1")
	awaitReason()
	checkMessagesInFrench(b, agent)
}
