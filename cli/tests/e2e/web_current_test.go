package e2e

import (
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

func TestUntouchedPageStaysCurrent(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser")
	b := lab.StartChromium(t)
	ann, bob := lab.NewPeer(t), lab.NewPeer(t)
	ann.Serve(t, "daemon")
	talk := filepath.Join(ann.Dir, "talk.txt")
	lab.WriteRandom(t, talk, 2000, "talk")
	ann.Must(t, "add", talk)
	openWeb(t, b, ann)

	b.Await("the share", `/just now|\d s ago/.test(document.getElementById('shares-list').innerText)`)
	b.Run(`{ const now = Date.now; Date.now = () => now() + 3 * 3600_000 }`)
	b.Await("its new age", `/3 h ago/.test(document.getElementById('shares-list').innerText)`)

	b.Run(`location.hash = 'people'`)
	b.Await("no contact", `document.querySelector('#choices .none')`)
	ann.Must(t, "trust", bob.Serve(t, "daemon").ID(), "--as", "bob")
	b.Await("the contact that a command has saved", `/bob/.test(document.getElementById('people-list').innerText)`)

	b.Run(`location.hash = 'settings'`)
	b.Await("the settings", `!document.querySelector('#settings-list.loading') && document.getElementById('set-activity').checked`)
	b.Run(`import('/ui/api.js').then(api => api.post('settings', { alias: 'desk', activity: false }))`) // as a second tab does
	b.Await("the new settings", `document.getElementById('alias').textContent === 'desk' && !document.getElementById('set-activity').checked`)
}
