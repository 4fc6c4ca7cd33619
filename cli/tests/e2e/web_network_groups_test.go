package e2e

import (
	"fmt"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

func TestSettingsNameTheMembersThatNeedTheLine(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser")
	boot := lab.NewPeer(t, lab.Loopback...).Serve(t, "bootstrap", "--closed")
	ann := lab.NewPeer(t, lab.Loopback...)
	bob := lab.NewPeer(t, lab.Loopback...)
	ann.Serve(t, "daemon")
	bob.Serve(t, "daemon")
	ann.Flags = nil // the commands of groups take no flags of a daemon
	bob.Flags = nil
	ann.Must(t, "group", "create", "office")
	bob.Must(t, "group", "join", ann.Must(t, "group", "invite").Text("token"))

	b := lab.StartChromium(t)
	openWeb(t, b, bob)
	b.Run(`location.hash = '#settings'`)
	b.Await("the field", `document.querySelector('#set-bootstrap').offsetParent`)
	b.Run(fmt.Sprintf(`{ const field = document.querySelector('#set-bootstrap'); field.value = %q
		field.dispatchEvent(new Event('input')); field.form.requestSubmit() }`, boot.Ready.Text("join")))
	b.Await("the group", `/The group .*office.* is also needed on: .+\.$/.test(document.querySelector('#server-state').textContent)`)
}
