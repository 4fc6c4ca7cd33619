// Package terms decides on which terms a request offers files, as functions of plain values: how long an offer lasts, and which
// options go together. The handlers look up the facts, and pass the results to the library, which enforces them.
package terms

import (
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/share"
)

// awayLifetime is the default lifetime of an offer to a device, and of one that is left at another peer. The receiver may be
// offline for some days.
const awayLifetime = 7 * 24 * time.Hour

// Offer is what a request asks of a new offer.
type Offer struct {
	HasContent  bool // it has paths or a text
	HasReceiver bool // it names a device, or the code of a request for files
	Receivers   int  // number of peers that may use the code; 0: 1
	Seconds     float64
	HasLink     bool // it is also for browsers on the local network
	IsLeft      bool // another peer stores it
	NamesHolder bool // the request names that peer
}

// Check returns the lifetime of the offer, or an error if its terms contradict each other. A lifetime of 0 means the default of
// the library.
func (o Offer) Check() (lifetime time.Duration, _ error) {
	isOutOfRange := o.Seconds < 1 || o.Seconds > api.TimeoutMax.Seconds()
	switch {
	case !o.HasContent:
		return 0, fault.Errorf(fault.Usage, "neither paths nor a text to send")
	case o.Receivers < 0 || (o.HasReceiver && o.Receivers > 1):
		return 0, fault.Errorf(fault.Usage, "give either a device or a number of receivers, not both")
	case o.IsLeft && (o.HasReceiver || o.HasLink):
		return 0, fault.Errorf(fault.Usage, "what is left at another device is for whoever has the code, and has no link for the local network")
	case o.NamesHolder && !o.IsLeft:
		return 0, fault.Errorf(fault.Usage, "at goes with leave")
	case o.Seconds != 0 && isOutOfRange:
		return 0, fault.Errorf(fault.Usage, "an offer lasts for a second to a year")
	case o.Seconds == 0 && (o.HasReceiver || o.IsLeft):
		return awayLifetime, nil
	}
	return time.Duration(o.Seconds * float64(time.Second)), nil
}

// MayGetLink reports whether an offer may be served to browsers on the local network. A link would bypass a named receiver.
func MayGetLink(o share.Offer) bool {
	isSentByCode := o.To == "" && !o.Receive
	return o.State.Open() && isSentByCode && !o.Sealed
}

// MayMove reports whether a daemon can take an offer over, because no receiver has downloaded it or does so now.
func MayMove(o share.Offer, isLinkInUse bool) bool {
	isInUse := isLinkInUse || slices.ContainsFunc(o.Takers, func(t share.OfferTaker) bool { return t.State != share.OfferWaiting })
	return o.State.Open() && !o.Sealed && !isInUse
}
