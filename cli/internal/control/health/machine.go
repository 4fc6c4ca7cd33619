package health

import (
	"os"
	"runtime/debug"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/finding"
	"github.com/p2pshare/p2pshare/share"
)

// findTwin is the only check that advises deleting an identity, because it has seen the other machine.
func (p *Peer) findTwin() []api.Finding {
	twin, seen := p.Node.Twin()
	if !seen {
		return nil
	}
	return []api.Finding{finding.Twin.Report(share.Values{"alias": share.Escape(twin.Alias), "addr": twin.From.String()})}
}

func (p *Peer) examineClock() []api.Finding {
	return examineOwnClock(time.Now(), latestKnownPastTime(p.Home))
}

// examineOwnClock reports a problem if this machine's clock is behind a time that has certainly passed. It
// works without other peers, but can't detect a clock that is ahead.
func examineOwnClock(now, knownPast time.Time) []api.Finding {
	behind := knownPast.Sub(now).Round(time.Minute)
	if behind < clockOff {
		return nil
	}
	values := share.Values{"now": now.Local().Format(time.DateTime), "past": knownPast.Local().Format(time.DateTime), "span": behind.String()}
	return []api.Finding{finding.ClockBehind.Report(values)}
}

// latestKnownPastTime returns a time that has certainly passed, whatever this machine's clock shows: the time of the
// last commit of this program's source, or of the last change of a file in the data directory if that is
// later.
func latestKnownPastTime(home string) (latest time.Time) {
	if build, ok := debug.ReadBuildInfo(); ok {
		for _, s := range build.Settings {
			if s.Key == "vcs.time" {
				latest, _ = time.Parse(time.RFC3339, s.Value)
			}
		}
	}
	entries, _ := os.ReadDir(home) // unreadable files are ignored
	for _, e := range entries {
		if info, err := e.Info(); err == nil && info.ModTime().After(latest) {
			latest = info.ModTime()
		}
	}
	return latest
}
