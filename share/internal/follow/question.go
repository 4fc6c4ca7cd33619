package follow

import (
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/report"
)

// Question is returned if an update would remove or empty more than half of the files (see removals.go), go back to an older
// version, or bring back this peer's own files. These files, or the version, wait until the user has decided.
type Question struct {
	Version content.ID
	Text    string // what the update would do

	loss   string // the ID of a question about removed or emptied files
	circle bool
}

func (q *Question) Error() string { return q.Text }

// Accept records in f that the user has agreed to the update.
func (q *Question) Accept(f *catalog.Followed) {
	if q.loss != "" {
		f.Losses.Accepted = q.loss
		return
	}
	f.Accepted = append(f.Accepted, q.recordKey())
}

// recordKey identifies a question about a whole version in catalog.Followed.Accepted.
func (q *Question) recordKey() string { return q.Version.Hex() + " " + q.Text }

// errorUnlessAccepted returns the question, or nil if the user has accepted it.
func (q *Question) errorUnlessAccepted(f *catalog.Followed) error {
	if slices.Contains(f.Accepted, q.recordKey()) {
		return nil
	}
	if q.circle {
		return report.WithKey(q, "followed.circle", nil)
	}
	return report.WithKey(q, "followed.older", nil)
}

// checkRollback returns a Question if the publisher has gone back to an older version than the one that is here,
// or has edited an older one. The argument m is the manifest of the new version.
func checkRollback(f *catalog.Followed, m report.Manifest) error {
	edited := m.Since > f.Since && m.After != 0 && m.After < f.Since
	if m.Since == 0 || (m.Since >= f.Since && !edited) {
		return nil
	}
	return (&Question{Version: m.ID, Text: "the publisher has gone back to an older version, maybe from a backup"}).errorUnlessAccepted(f)
}
