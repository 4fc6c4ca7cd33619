package household

import (
	"fmt"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

func TestTrustTakesTheOwnNameAndAcceptsWhatWaits(t *testing.T) {
	tellStory(t, func(w *world) {
		ann := w.addServer("ann")
		bob := w.addServer("bob")
		cat := w.addServer("cat")
		time.Sleep(settleTime)
		sending := w.launch(ann, "send --to bob "+w.saveFile(ann, "a.txt", "from ann"))
		w.repeatUntil(bob, "inbox", "waiting.*a.txt")
		w.launch(cat, "send --to bob "+w.saveFile(cat, "c.txt", "from cat"))
		w.repeatUntil(bob, "inbox", "waiting.*c.txt")

		w.expect(bob, exitUsage, "trust ann --accept") // a script would not see which device was assumed
		w.awaitText(w.begin(bob, nil, "trust", "ann", "--accept"), `(?s)`+ann.id+` is ann.*accepted what was waiting: a.txt`)
		w.awaitEnd(sending)
		w.waitFor("the file", func() bool { return bob.readFiles().has("from ann") })

		w.expect(bob, exitDone, "trust "+cat.id+" --accept=false")
		w.refute(w.expect(bob, exitDone, "trust"), cat.id)
		w.expect(bob, exitDone, "trust "+cat.id, " is cat$")
		w.expect(bob, exitDone, "trust cat --as kitty")
		w.expect(bob, exitDone, "trust "+cat.id, " is kitty$")
		w.expect(bob, exitDone, "inbox", "waiting.*c.txt")
		w.awaitText(w.begin(bob, nil, "status"), `^network  connected to \d devices?; sees 2 on the local network$`)
	})
}

func TestOwnNameOfADeviceTakesNothingOver(t *testing.T) {
	testset.Slow(t)
	const unfit = "can't be the name of a contact"
	cases := []struct{ alias, obstacle string }{
		{"Mum", "one of your contacts"}, {"rnum", "one of your contacts"}, {"'mum'", "one of your contacts"},
		{"office", "one of your groups"}, {"ann", "another device that was seen here"},
		{"@office", unfit}, {"mum/x", unfit}, {"192.168.1.10", unfit}, {"12D3KooWGao1", unfit}, {"--force", unfit}, {"4821-guitar-river-lamp", unfit},
		{"Zoë’s laptop (2)", ""}, {"ann-pc.local", ""}, {"bob", ""},
	}
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.expect(bob, exitDone, "trust "+ann.id+" --as mum")
		w.expect(bob, exitDone, "group create office")
		ids := map[string]string{}
		for i, c := range cases {
			d := w.addDevice(fmt.Sprint("guest", i), w.home)
			d.name = c.alias
			w.launchDaemon(d)
			time.Sleep(settleTime)
			d.switchOff()
			ids[c.alias] = d.id
		}
		trustEach := func() {
			for _, c := range cases {
				line := "trust " + ids[c.alias] + " --accept"
				if c.obstacle != "" {
					w.expect(bob, exitUsage, line, `\A.*`+c.obstacle+"; choose a name: p2pshare "+line+` --as NAME\n\z`)
					continue
				}
				w.expect(bob, exitDone, line, ` is \Q`+c.alias+`\E$`)
				w.expect(bob, exitDone, "untrust "+ids[c.alias])
			}
			w.expect(bob, exitDone, "trust", `\Apetname +mum +`+ann.id+`.*\n\z`)
		}
		trustEach()
		bob.switchOff()
		trustEach()
	})
}
