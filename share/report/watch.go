package report

import (
	"time"

	"github.com/p2pshare/p2pshare/share/content"
)

// Watch describes how a watched share is kept up to date.
type Watch struct {
	// Events reports whether the system reports all changes, so that they are published within seconds.
	// Otherwise the next scan finds them, for example on network disks.
	Events  bool          `json:"events"`
	Dirs    int           `json:"dirs"`    // directories whose changes the system reports
	Scanned time.Time     `json:"scanned"` // when the last scan ended; zero: there was no scan
	Every   time.Duration `json:"-"`       // longest interval between two scans
	Problem string        `json:"problem"` // reason for missing notifications or a failed update; one line, safe for a terminal; empty: none
	Err     error         `json:"-"`       // why the last update failed; nil if Problem is only about notifications
}

// Change is a successful or failed update of a watched share.
type Change struct {
	Share  Share      // as it is now
	Was    content.ID // content ID of the share before the update
	Hashed int64      // bytes that were read to hash new content
	Moved  int64      // number of files that were moved, and therefore not read again
	Err    error      // why the share was not updated; Share is the previous version then
}
