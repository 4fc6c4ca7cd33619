package words

import (
	"context"

	"github.com/p2pshare/p2pshare/share/report"
)

// interpretID decides about a content ID or a link. An ID always means the same bytes. The link of a watched share means the
// publisher's newest version, because the share has a new ID after each change.
func (q *inquiry) interpretID(ctx context.Context, m report.Meaning) (report.Meaning, error) {
	if q.IsKey(m.What.ID) {
		return report.Meaning{}, report.ErrIsSecret
	}
	if !m.What.Newest || q.options.KeepsLink {
		return m, nil
	}
	m.What.ID, m.Doubt = q.Resolver.NewestOfLink(ctx, m.What)
	m.What.Newest = false
	return m, ctx.Err()
}
