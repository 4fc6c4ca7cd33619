package resolve

import (
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share/report"
)

// A choice outlasts its download, because it keeps another publisher from taking the name at the next one. But a full trust book
// records no new choices. So a choice is forgotten if it is beyond both of these limits.
const (
	unusedKept    = 1000
	unusedKeptFor = 90 * 24 * time.Hour
)

// usedChoice is a choice with what is known about its last download.
type usedChoice struct {
	report.Choice
	at     time.Time
	isHere bool
}

// ForgetUnusedChoices removes the oldest choices that were made by downloads which this peer no longer has.
func (r *Resolver) ForgetUnusedChoices() error {
	trust, err := r.Book.All()
	if err != nil || len(trust.Choices) <= unusedKept {
		return err
	}
	var all []usedChoice
	for _, c := range trust.Choices {
		last, _, err := r.Catalog.LastVersion(c.Publisher, c.Name)
		if err != nil {
			return err
		}
		isHere, err := r.Catalog.Has(c.ID)
		if err != nil {
			return err
		}
		all = append(all, usedChoice{c, slices.MaxFunc([]time.Time{c.Since, last.At}, time.Time.Compare), isHere})
	}
	return r.Book.ForgetChoices(selectUnused(all, time.Now()))
}

// selectUnused returns the choices to forget. It overwrites all.
func selectUnused(all []usedChoice, now time.Time) map[report.Choice]bool {
	all = slices.DeleteFunc(all, func(c usedChoice) bool {
		isUsers := c.Tier == report.TierBook || c.ID.IsZero()
		return isUsers || c.isHere
	})
	slices.SortFunc(all, func(a, b usedChoice) int { return b.at.Compare(a.at) })
	unused := map[report.Choice]bool{}
	for _, c := range all[min(len(all), unusedKept):] {
		if now.Sub(c.at) > unusedKeptFor {
			unused[c.Choice] = true
		}
	}
	return unused
}
