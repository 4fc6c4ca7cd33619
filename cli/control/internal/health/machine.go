package health

import (
	"fmt"
	"os"
	"runtime/debug"
	"time"

	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/control/groups"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/cli/gateway"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

// If the disk of the data directory has fewer than DiskLow free bytes, doctor prints a warning. The catalog
// and the logs of the groups need DiskOut bytes; less is an error.
const (
	DiskLow = 1 << 30
	DiskOut = 64 << 20
)

func examineDisk(u share.Usage, home string) api.Finding {
	f := api.Finding{Check: "disk", Subject: "home", State: api.OK, Message: gateway.SizeText(u.Free) + " free",
		Key: "doctor.disk", Values: share.Values{"free_bytes": u.Free}}
	switch {
	case u.Free < 0:
		f.Untested, f.Message = true, "the system does not report the free space"
		f.Key = "doctor.disk_unknown"
	case u.Free < DiskOut:
		f.State = api.Fail
	case u.Free < DiskLow:
		f.State = api.Warn
	}
	if f.State != api.OK {
		f.Key = "doctor.disk_low"
		f.Remedy = "free space on the disk of " + share.Escape(home) + ", run p2pshare gc, or move the data directory and set it with --home"
	}
	if u.Quota > 0 && f.State == api.OK && u.Used+u.Reserved > u.Quota {
		f.State, f.Message = api.Warn, fmt.Sprintf("the replica store uses %s, more than its quota of %s", gateway.SizeText(u.Used), gateway.SizeText(u.Quota))
		f.Key, f.Values = "doctor.over_quota", share.Values{"used_bytes": u.Used, "quota_bytes": u.Quota}
		f.Remedy = "raise the capacity of this member: p2pshare group set --capacity SIZE"
	}
	return f
}

func duplicateIdentityText(t node.Twin) string {
	name := t.From.String()
	if t.Alias != "" {
		name = share.Escape(t.Alias) + " at " + name
	}
	return "another device runs with the same identity: " + name + ". Other devices find only one of the two"
}

func examineStoreMount(u share.Usage) []api.Finding {
	if u.NotMounted == nil {
		return nil
	}
	told := fault.Of(u.NotMounted)
	return []api.Finding{{Check: "disk", Subject: "store", State: api.Fail, Key: "doctor.store_away", Message: "this device's replicas do not count: " + told.Message, Remedy: told.Hint}}
}

func (p *Peer) examineDisks() []api.Finding {
	usage := p.Library.Usage()
	usage.Free = share.FreeSpace(p.Home) // the replica store may be on another disk
	return append(examineStoreMount(usage), examineDisk(usage, p.Home))
}

// findTwin is the only check that advises deleting an identity, because it has seen the other machine.
func (p *Peer) findTwin() []api.Finding {
	twin, seen := p.Node.Twin()
	if !seen {
		return nil
	}
	return []api.Finding{{Check: "identity", Subject: "lan", State: api.Fail, Key: "doctor.twin", Message: duplicateIdentityText(twin), Remedy: groups.TwinRemedy}}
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
	return []api.Finding{{Check: "clock", Subject: "this device's", State: api.Warn, Key: "doctor.clock_behind",
		Message: fmt.Sprintf("it shows %s, and it was %s before: it is behind by %s at least",
			now.Local().Format(time.DateTime), knownPast.Local().Format(time.DateTime), behind),
		Remedy: "set the clock: manifests that seem to be from the future or expired are rejected"}}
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
