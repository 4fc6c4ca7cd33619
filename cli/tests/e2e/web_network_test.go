package e2e

import (
	"fmt"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

func TestSettingsTakeTheLineOfABootstrapPeer(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser")
	b := lab.StartChromium(t)
	boot := lab.NewPeer(t, lab.Loopback...).Serve(t, "bootstrap", "--closed")
	here := lab.NewPeer(t, lab.Loopback...)
	here.Serve(t, "daemon")
	openWeb(t, b, here)
	b.Run(`location.hash = '#settings'`)
	saveLine := func(line string) {
		b.Await("the field", `document.querySelector('#set-bootstrap').offsetParent`)
		b.Run(fmt.Sprintf(`{ const field = document.querySelector('#set-bootstrap'); field.value = %q
			field.dispatchEvent(new Event('input')); field.form.requestSubmit() }`, line))
	}

	line := boot.Ready.Text("join")
	awaitRefusal := b.Watch("the refusal", `/Copy it again/.test(document.querySelector('#alarm').textContent)`)
	saveLine(line[:len(line)/2])
	awaitRefusal()
	saveLine(line)
	b.Await("the answer", `/^The bootstrap peer has answered. This computer has the key/.test(document.querySelector('#server-state').textContent)`)
	b.Await("the address without the key", `/^127.0.0.1:\d+$/.test(document.querySelector('#set-bootstrap').value)`)
	b.Await("the call for a restart", `document.querySelector('#needs-restart').textContent`)
	b.Run(`document.querySelector('#restart').click()`)
	b.Await("the question", `document.querySelector('dialog[open] button[value=yes]')`)
	b.Run(`document.querySelector('dialog[open] button[value=yes]').click()`)
	here.AwaitLines(t, func(e lab.Event) bool { return e["closed_network"] == true && e.Number("dht_peers") == 1 }, "status")
}
