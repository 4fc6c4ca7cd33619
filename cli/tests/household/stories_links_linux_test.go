package household

import (
	"os"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
)

func TestAllCommandsSayHowToOpenALinkForBrowsers(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.expect(bob, exitDone, "group create office")
		path := w.saveFile(ann, "a.txt", "a")
		for _, maker := range []string{"send --link ", "serve-link "} {
			link := w.awaitText(w.launch(ann, maker+path), `(http://\S+)\s`)
			parts := linkPattern.FindStringSubmatch(link)
			w.expectHintFromAll(bob, link, "curl -fOJ http://x:"+parts[2]+"@"+parts[1]+"/")
			for name, stored := range readTree(os.DirFS(bob.getenv("P2PSHARE_HOME"))) {
				if strings.Contains(string(stored), parts[2]) {
					w.t.Errorf("%s has the secret of the link", name)
				}
			}
			_, err := w.downloadAsGuest(w.home, link, "")
			w.must(err)
		}
		w.expectHintFromAll(bob, "https://share.example/a.txt", "open this address in a browser")
	})
}

// expectHintFromAll gives an address to each command that takes links or codes. Each must print only an error and the hint.
func (w *world) expectHintFromAll(d *device, address, hint string) {
	screen := `\Ap2pshare: that is a .*\nhint: .*` + hint + `\n\z`
	for _, line := range []string{"get %", "receive %", "ls %", "find %", "pin %", "follow % copy", "sync % copy"} {
		w.expect(d, exitUsage, strings.Replace(line, "%", address, 1), screen)
	}
	w.expect(d, int(fault.Failed), "sync "+address, screen)
}

func TestGetSaysHowToSendToTheLinkOfARequest(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		code := w.awaitText(w.launch(ann, "receive --link"), `--to (\S+)\s`)
		line := w.expect(bob, exitRefused, "get http://192.168.1.10:4711/#"+code, "^hint: p2pshare send FILE --to ")
		_, receiver, _ := strings.Cut(line, "send FILE")
		w.expect(bob, exitDone, "send "+w.saveFile(bob, "a.txt", "a")+receiver)
	})
}
