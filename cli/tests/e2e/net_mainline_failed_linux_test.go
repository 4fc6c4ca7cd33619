package e2e

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

func TestTwoStrictHomesAreBothToldWhy(t *testing.T) {
	const cause = "both networks are too strict"
	m := startMainline(t)
	ann, _ := m.Settle(lab.Router{Mapping: lab.Symmetric}, "--internet")
	bob, _ := m.Settle(lab.Router{Mapping: lab.Symmetric}, "--internet")
	ann.Serve(t, "daemon")
	for _, p := range []*lab.Peer{ann, bob} {
		lab.WriteRandom(t, filepath.Join(p.Dir, "notes", "a"), 100, "a")
	}
	anyCode := regexp.MustCompile(`\d{4}(-[a-z]+){3}`)
	for _, c := range []struct{ maker, user string }{
		{"send notes", "get CODE"},
		{"receive --link", "send notes --to CODE"},
		{"sync notes", "sync CODE theirs"},
	} {
		maker := ann.OnTerminal(t, 400, func(*exec.Cmd) {}, strings.Fields(c.maker)...)
		code := anyCode.FindString(maker.Await(t, 0, anyCode))
		began := time.Now()
		r := bob.Run(t, strings.Fields(strings.Replace(c.user, "CODE", code, 1))...)
		t.Log(c.user, "has ended after", time.Since(began))
		if r.Code != 7 || !strings.Contains(r.Stderr, cause) {
			t.Errorf("%s: exit %d: %s", c.user, r.Code, r.Stderr)
		}
		if shown := maker.Await(t, 0, regexp.MustCompile(cause+".*help own-network")); strings.Contains(shown, "from anywhere") {
			t.Errorf("%s promises too much:\n%s", c.maker, shown)
		}
	}
}
