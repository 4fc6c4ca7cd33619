package pinning

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/replica"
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

	others, _ := job.pinner.listOtherPinners(job.client, b)
	var reason string
	switch {
	case b.ID != o.ID || job.mayHaveOtherVersions(ctx, o):
		reason = "its other versions would expire with it"
	case len(slices.DeleteFunc(others, job.client.HasLeft)) > 0:
		reason = "another device has also pinned it"
	default:
		return o.Expires, "", nil
	}
	return end, fmt.Sprintf("the pin stays %s, because %s; to end it earlier, unpin it", describeEnd(end), reason), nil
}

// mayHaveOtherVersions is also true if a member does not answer, unless the name has never had another content.
func (job *Job) mayHaveOtherVersions(ctx context.Context, o PinOptions) bool {
	if replica.HasOnlyHad(job.client.History(string(o.Name)), o.ID) {
		return false
	}

	versions, err := job.client.Versions(ctx, o.Name)
	isOther := func(v report.Version) bool { return v.ID != o.ID && !v.IsRemoved }
	return err != nil || len(versions.Silent) > 0 || slices.ContainsFunc(versions.List, isOther)
}
