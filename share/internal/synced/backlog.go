package synced

import (
	"maps"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/synced/excludes"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/names"
)

// A device that joins may lack a million files. An update then takes time for each of them, and a download memory. So updates are
// rare while many files are downloaded, and each starts only some downloads.

// DownloadsMax is the number of running downloads from which new small files wait. Only tests change it.
var DownloadsMax = 50_000

// restPerFile is the pause after an update, for each file that it has left to the downloads. It is several times the cost of the file.
const restPerFile = 20 * time.Microsecond

// backlog is what the last update has left of the new small files.
type backlog struct {
	known     index.Known // at that time; nil: no file had to wait
	last      names.Path  // the last one whose download was started; the next ones follow it, so that failures hold up no other file
	restUntil time.Time
}

// postponeSurplus returns the wanted paths without the new small files that have to wait, and those files. The end of a job leads to
// another update. A few files that are new since the last update never wait.
func (u *update) postponeSurplus(wanted []names.Path) (now, postponed []names.Path) {
	d := u.downloads
	before := u.backlog.known
	room := max(0, DownloadsMax-len(d.byPath))
	u.backlog.known = nil
	if len(wanted) <= max(room, fewFiles) || len(u.exchange.listOnline()) == 0 {
		return wanted, nil
	}
	movable, fresh := map[content.ID]bool{}, 0 // the contents that a rename may provide
	for _, s := range u.Leaving {
		movable[s.ID] = true
	}
	for _, p := range wanted {
		movable[u.state.Here.Get(p).ID] = true
		if !before.Has(u.state.Get(p).Stamp) {
			fresh++
		}
	}
	first, _ := slices.BinarySearch(wanted, u.backlog.last)
	for i := range wanted {
		p := wanted[(first+i)%len(wanted)]
		switch v := u.state.Get(p); {
		case !index.IsFile(v.ID) || v.Size > content.GroupSize || movable[v.ID] || d.failed[p] == v.ID || excludes.IsIgnoreFile(p),
			!u.state.Here.Get(p).ID.IsZero() || (fresh <= fewFiles && !before.Has(v.Stamp)):
			now = append(now, p)
		case room > 0:
			now = append(now, p)
			room--
			u.backlog.last = p
			d.resumes[p] = v.ID
		default:
			postponed = append(postponed, p)
		}
	}
	slices.Sort(now)
	if len(postponed) > 0 {
		u.backlog.known = maps.Clone(u.state.Known)
	}
	return now, postponed
}

// findApplyTime returns when the index is applied again, or zero.
func (up *updater) findApplyTime() time.Time {
	for j := range up.downloads.jobs {
		if j.many && up.guard.answering == "" && !up.schedule.applyAt.IsZero() && up.schedule.applyAt.Before(up.backlog.restUntil) {
			return up.backlog.restUntil
		}
	}
	return up.schedule.applyAt
}

// chooseRetryRest returns the shortest pause before an update that only repeats what has failed. News and the end of a job come sooner.
func (up *updater) chooseRetryRest() time.Duration {
	return min(retryMax, time.Duration(len(up.downloads.byPath))*restPerFile*restFactor)
}

func (up *updater) isApplyDue() bool {
	return !up.schedule.applyAt.IsZero() && !time.Now().Before(up.findApplyTime())
}

// isWorking reports whether files are read or downloaded beside the loop.
func (up *updater) isWorking() bool {
	return len(up.downloads.jobs) > 0 || !up.unread.readings.IsEmpty()
}
