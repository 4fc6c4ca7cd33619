package follow

import (
	"errors"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/report"
)

// A followed directory is seeded until the user removes its share, the publisher withdraws it, or Config.Seeds forbids it. The record
// marks the last cause, so that seeding resumes only for the directories that have no other one.

// WakeAll makes each directory look for a new version, and obey Config.Seeds.
func (fo *Follower) WakeAll() {
	for _, j := range fo.listJobs() {
		j.wakeUp()
	}
}

// stopSeeding ends the share of a followed directory, unless it is the user's own.
func (fo *Follower) stopSeeding(f *catalog.Followed) error {
	f.Unseeded = f.Unseeded || f.Version.IsZero()
	if isFirstUpdate(f) { // it needs the record of an earlier download, to tell its files from the user's
		return nil
	}

	shares, err := fo.Catalog.SharesAt(f.Dir)
	for _, r := range shares {
		if r.IsDownload() {
			f.Unseeded = true
			_, endErr := fo.Adder.End(r, report.StateRemoved)
			err = errors.Join(err, endErr)
		}
	}
	return err
}

// resumesSeeding reports whether a directory without a share gets one again. m is the publisher's newest manifest.
func (fo *Follower) resumesSeeding(f *catalog.Followed, m report.Manifest) bool {
	return (f.Unseeded && !f.Withdrawn) || fo.isSharedAgain(f.Dir, m)
}
