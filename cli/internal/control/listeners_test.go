package control

import (
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/access"
)

func TestLoginURLNeedsAnOpenPort(t *testing.T) {
	cfg := Config{Home: t.TempDir(), TCP: true}
	l := newListeners(cfg)
	defer l.close()
	if link, err := l.issueLoginURL(); err == nil {
		t.Errorf("without a port, the login URL is %q, want an error", link)
	}

	if err := l.openPorts(cfg); err != nil {
		t.Fatal(err)
	}
	if link := must(l.issueLoginURL())(t); !strings.HasPrefix(link, l.URL()+"/#") {
		t.Errorf("the login URL is %q, want %s/#CODE", link, l.URL())
	}
	if saved := must(access.LoadOrCreateToken(cfg.Home))(t); saved != l.token {
		t.Error("the token differs from the saved one")
	}
	if at := l.Open(); at.IsValid() {
		t.Errorf("other machines can connect at %s, want only this one", at)
	}
}
