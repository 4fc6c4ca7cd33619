package control

import (
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/links"
)

// TestGuestLearnsThatAFileHasArrived checks that a guest who has lost the response to an upload can ask for
// it, and need not send the file again.
func TestGuestLearnsThatAFileHasArrived(t *testing.T) {
	p := startRunning(t)
	l, events, _ := startLink(t, p, links.ServeLinkRequest{Receive: t.TempDir(), ReceiveFiles: 1})
	b := newBrowser(t, l)
	b.open(l.URL)
	ask := func(mark string, want int, says string) {
		t.Helper()
		if status, body, _ := b.do("GET", "/takes?name=a.jpg&size=1&mark="+mark, "", nil); status != want || !strings.Contains(body, says) {
			t.Errorf("is %s taken: %d %q, want %d %q", mark, status, body, want, says)
		}
	}
	ask("one", 204, "")
	b.do("PUT", "/send?name=a.jpg&mark=one", "", strings.NewReader("x"), "Origin", b.base)
	<-events
	ask("one", 200, "a.jpg")
	ask("other", 403, "no more files")
	ask("", 403, "no more files")
}
