package coord

import (
	"context"

	"github.com/p2pshare/p2pshare/coord/internal/pinning"
)

// These types belong to Pinner.NamePath. Package internal/pinning documents their fields.
type (
	// NameRequest asks for the name of a path's pin.
	NameRequest = pinning.NameRequest
	// PathPin is the name and the kind that all versions from one path have.
	PathPin = pinning.PathPin
	// NamedPin is a PathPin with its reason, and a note for the user.
	NamedPin = pinning.NamedPin
)

// Values of NameRequest.Repetition and NamedPin.Reason.
const (
	FirstRepetition     = pinning.FirstRepetition
	UnsettledRepetition = pinning.UnsettledRepetition

	NameIsAsked = pinning.NameIsAsked
	NameIsKept  = pinning.NameIsKept
	NameIsOwn   = pinning.NameIsOwn
)

// NamePath returns the name and the kind of a path's pin, without reading its files. It refuses a readable pin under the name of a
// sealed one.
func (pn *Pinner) NamePath(ctx context.Context, g Known, req NameRequest) (NamedPin, error) {
	return pn.pins.NamePath(ctx, g, req)
}
