package offer

import (
	"time"

	"github.com/p2pshare/p2pshare/share/report"
)

const (
	// LifeDefault is how long an offer, a request or an invitation is valid, unless the user chooses another time.
	LifeDefault = time.Hour
	// LifeMax is the longest time that the user can choose.
	LifeMax = 365 * 24 * time.Hour
)

// CheckLife returns ErrRefused if an offer can't be valid for this long.
func CheckLife(life time.Duration) error {
	if life < time.Second || life > LifeMax {
		return report.Explainf(report.ErrRefused, "an offer stands for a second to a year")
	}
	return nil
}
