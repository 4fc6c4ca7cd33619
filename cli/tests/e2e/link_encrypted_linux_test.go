package e2e

import (
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// The main button behind the QR code of send either downloads encrypted, or says that it does not.
func TestGuestDownloadsEncrypted(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser")
	hosts := lab.NewNetwork(t).LAN(2)

	const (
		encrypted   = `[...document.querySelectorAll('main button')].find(b => b.textContent === 'Download')`
		unencrypted = `[...document.querySelectorAll('a.main')].find(a => a.textContent === 'Download (not encrypted)')`
		leave       = `document.querySelector('aside button')`
	)
	for _, c := range []struct {
		name      string
		flags     []string
		script    string // runs before each page
		hasChosen bool   // the guest continues without encryption
		button    string
	}{
		{name: "by default", button: encrypted},
		{name: "by choice", hasChosen: true, button: unencrypted},
		{name: "without WebRTC", script: `delete window.RTCPeerConnection`, button: unencrypted},
		{name: "with no_browsers", flags: []string{"--no-browsers"}, button: unencrypted},
	} {
		t.Run(c.name, func(t *testing.T) {
			ann := lab.NewPeer(t, c.flags...)
			ann.Netns = hosts[0]
			original := filepath.Join(ann.Dir, "payslip.bin")
			lab.WriteRandom(t, original, 100*lab.KiB, c.name)
			send := ann.Start(t, "send", original, "--link")

			b := lab.StartChromiumIn(t, hosts[1])
			downloads := t.TempDir()
			b.SaveTo(downloads)
			b.Must("Page.addScriptToEvaluateOnNewDocument", lab.Event{"source": c.script}, nil)
			b.Open(send.Await(t, "the link", func(e lab.Event) bool { return e.Text("link") != "" }).Text("link"))

			if c.hasChosen {
				b.Await("the encrypted download", encrypted)
				b.Run(leave + `.click()`)
			}
			b.Await("the main button", c.button)
			b.Run(c.button + `.click()`)
			b.AwaitSaved()
			lab.CheckSameFile(t, original, filepath.Join(downloads, "payslip.bin"))

			if isInClear := b.CountRequests("/open") > 0; isInClear != (c.button == unencrypted) {
				t.Errorf("the token has crossed the network in clear: %t", isInClear)
			}
			if code, events := send.AwaitEvents(t); code != 0 {
				t.Errorf("send ends with %d, %v", code, lab.KindsOf(events))
			}
		})
	}
}

func TestGuestReloadsAndCopiesAMessage(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser")
	const text = "Call \u202a+1 555 0100\u202c"
	hosts := lab.NewNetwork(t).LAN(2)
	ann := lab.NewPeer(t)
	ann.Netns = hosts[0]
	ann.Serve(t, "daemon")
	send := ann.Start(t, "send", "--text", text, "--link")

	b := lab.StartChromiumIn(t, hosts[1])
	link := send.Await(t, "the link", func(e lab.Event) bool { return e.Text("link") != "" }).Text("link")
	b.Open(link)
	send.AwaitEvents(t)

	b.Run(`window.isOld = true`)
	b.Must("Page.reload", nil, nil)
	b.Await("the message after a reload", `!window.isOld && /555 0100/.test(document.querySelector('.text')?.textContent)`)
	b.Run(`addEventListener('copy', event => { window.copied = event.clipboardData.getData('text/plain') })`)
	b.Enter("main button")
	b.Await("the unchanged text", `window.copied === `+lab.QuoteJS(text))
}
