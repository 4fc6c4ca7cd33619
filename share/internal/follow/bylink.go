package follow

import (
	"context"
	"errors"

	"github.com/p2pshare/p2pshare/share/internal/lookup/resolve"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/report"
)

// The name of a directory for people with its link opens it only after the follower has shown that link to the publisher. The
// publisher may have been offline when the user began to follow, or may have restricted the directory since.

// askNewest asks the publisher for its present version, over an open connection.
func (fo *Follower) askNewest(ctx context.Context, f catalog.Followed) (report.Manifest, error) {
	m, err := fo.Resolver.Newest(ctx, f.Publisher, f.Name)
	if errors.Is(err, report.ErrNotFound) && fo.showLink(ctx, f) {
		return fo.Resolver.Newest(ctx, f.Publisher, f.Name)
	}
	return m, err
}

// findVersion searches for the newest version of a followed directory.
func (fo *Follower) findVersion(ctx context.Context, f catalog.Followed) ([]resolve.Candidate, error) {
	options := resolve.FindOptions{AcceptChange: true, Peers: f.Peers}
	found, err := fo.Resolver.Find(ctx, requestFor(f), options)
	if err != nil && fo.showLink(ctx, f) {
		return fo.Resolver.Find(ctx, requestFor(f), options)
	}
	return found, err
}

func (fo *Follower) showLink(ctx context.Context, f catalog.Followed) (isShown bool) {
	return !f.Link.IsZero() && fo.Resolver.ShowLink(ctx, f.Publisher, f.Link)
}
