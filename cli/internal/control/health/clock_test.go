package health

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

// A clock that was set back, or has no battery, is detected without other peers.
func TestDoctorNamesAClockThatIsBehind(t *testing.T) {
	home := t.TempDir()
	file := filepath.Join(home, "identity.key")
	now := time.Now()
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if f := examineOwnClock(now, latestKnownPastTime(home)); len(f) > 0 {
		t.Errorf("a right clock: %+v", f)
	}
	if err := os.Chtimes(file, now, now.Add(2*time.Hour)); err != nil {
		t.Fatal(err)
	}
	if f := examineOwnClock(now, latestKnownPastTime(home)); len(f) != 1 || f[0].State != api.Warn || f[0].Remedy == "" {
		t.Errorf("a clock that is two hours behind: %+v", f)
	}
}

// Findings distinguish between what was not tested and what works.
func TestDoctorSaysWhatItHasNotTested(t *testing.T) {
	for what, f := range map[string]struct {
		got  api.Finding
		want bool
	}{
		"reached":       {examineNAT(network.ReachabilityPublic, true, nil, true), false},
		"not known yet": {examineNAT(network.ReachabilityUnknown, true, nil, true), true},
		"a command's":   {examineNAT(network.ReachabilityPrivate, true, nil, false), true},
		"no ports":      {examineListenAddrs(nil, node.RoleVisitor), true},
		"disk":          {examineDisk(share.Usage{Free: -1}, "/home"), true},
	} {
		if f.got.Untested != f.want {
			t.Errorf("%s: %+v", what, f.got)
		}
	}
}
