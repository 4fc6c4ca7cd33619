package pinning

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/pins/replica"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share/content"
)

// A name expires with all its versions, and for all devices that have pinned it. A request names only one version, for one
// device. So it brings the end of a name forward only if nothing else ends with it.

// findEnd returns when the name of o may expire. If that is later than o asks, note tells the user why.
func (job *Job) findEnd(ctx context.Context, o PinOptions) (end time.Time, note string, _ error) {
	if o.Expires.IsZero() || o.Name == "" {
		return o.Expires, "", nil
	}

	b, err := job.client.Resolve(ctx, string(o.Name), wire.ReadFresh)
	if errors.Is(err, wire.ErrNotFound) {
		return o.Expires, "", nil
	}
	if err != nil {
		return end, "", err
	}

	pins, err := job.client.PinsOf(ctx, []content.ID{b.ID}, wire.ReadFresh)
	if err != nil || len(pins) == 0 || !expiresLater(pins[0].Expiry(), o.Expires) {
		return o.Expires, "", err
	}
	end = pins[0].Expiry()

	hasOther, mayHaveOther := b.ID != o.ID, false
	if !hasOther {
		hasOther, mayHaveOther = job.findOtherVersions(ctx, o)
	}

	var reason string
	switch {
	case hasOther:
		reason = "its other versions would expire with it"
	case mayHaveOther:
		reason = "a member that does not answer may have other versions, which would expire with it"
	case job.hasOtherPinner(ctx, b):
		reason = "another device has also pinned it"
	default:
		return o.Expires, "", nil
	}
	return end, fmt.Sprintf("the pin stays %s, because %s; to end it earlier, unpin it", describeEnd(end), reason), nil
}

func (job *Job) hasOtherPinner(ctx context.Context, b report.Binding) bool {
	others, _ := job.pinner.listOtherPinners(ctx, job.client, b)
	return len(slices.DeleteFunc(others, job.client.HasLeft)) > 0
}

// findOtherVersions reports whether the name of o has other versions, and whether a member that does not answer may have some.
func (job *Job) findOtherVersions(ctx context.Context, o PinOptions) (hasOther, mayHaveOther bool) {
	if replica.HasOnlyHad(job.client.History(string(o.Name)), o.ID) {
		return false, false
	}

	versions, err := job.client.Versions(ctx, o.Name)
	isOther := func(v report.Version) bool { return v.ID != o.ID && !v.IsRemoved }
	return slices.ContainsFunc(versions.List, isOther), err != nil || len(versions.Silent) > 0
}
