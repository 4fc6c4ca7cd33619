package report

import (
	"cmp"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
)

// Dates has what a manifest or a pin says about the times of its content.
type Dates struct {
	List content.ID // of a directory: the list with the times of its files; zero: none
	Time time.Time  // for files that are in no list; zero: unknown
}

// DatesOf returns the dates in m. Their time is when the content was first published under its name, because
// m.Issued changes whenever the manifest is renewed.
func DatesOf(m Manifest) Dates {
	d := Dates{List: m.Attrs, Time: m.Issued}
	if first := time.UnixMilli(cmp.Or(m.Since, m.Seq)); first.Before(m.Issued) {
		d.Time = first
	}
	return d
}
