package resolve

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/claims"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// publisherGrace is how long the link of a watched share waits for its publisher if the linked version can be had without it.
const publisherGrace = 2 * time.Second

// resolveLink is ResolveID for a request with What.Newest. If the link is that of a watched share, it returns the publisher's
// newest version.
func (q *Request) resolveLink(ctx context.Context) (Candidate, error) {
	c, err := q.ResolveID(ctx)
	if err != nil {
		return c, err
	}
	newer, ok := q.findNewerVersion(ctx, c)
	if !ok {
		return c, nil
	}
	if q.resolver.Book.Blocked(newer.Publisher, newer.ID) {
		return c, report.RefuseBlocked(newer.ID)
	}
	q.meter.Note("%s", describeNewerVersion(newer))
	q.sources.SearchLAN(ctx, newer.ID)
	c = Candidate{ID: newer.ID, Name: c.Name, Kind: c.Kind, Size: -1}
	return c, q.AskKind(ctx, &c)
}

// NewestOfLink returns the ID that a link with What.Newest leads to. If that is not the link's own, it also returns a note for
// the user.
func (r *Resolver) NewestOfLink(ctx context.Context, link names.What) (id content.ID, note string) {
	ctx, q, end := r.newQuietRequest(ctx, link, nil)
	defer end()
	c, err := q.ResolveID(ctx)
	if err != nil {
		return link.ID, "" // the caller's own request reports the error
	}
	if newer, ok := q.findNewerVersion(ctx, c); ok {
		return newer.ID, describeNewerVersion(newer)
	}
	return link.ID, ""
}

// HasLostName reports whether the peer that has made a link still has that share, but has given its name to another one. It returns
// false if that peer does not answer soon.
func (r *Resolver) HasLostName(ctx context.Context, link names.What) bool {
	ctx, cancel := patience.WithTimeout(ctx, publisherGrace)
	defer cancel()
	ctx, q, end := r.newQuietRequest(ctx, link, nil)
	defer end()
	publisher := link.Peers[0].ID
	if _, err := q.ResolveID(ctx); err == nil { // otherwise the publisher may still know a later version
		q.awaitSource(ctx, publisher, false)
	}
	named, err := r.Newest(ctx, publisher, link.Name) // first, so that a change of the linked share looks like no other share
	if err != nil || named.ID == link.ID {
		return false
	}
	newest, _ := q.askAboutID(ctx, publisher, wire.OpNewest, link.ID) // after an error, the name does not count as lost
	same, _ := q.askAboutID(ctx, publisher, wire.OpID, link.ID)
	linked := slices.DeleteFunc(slices.Concat(newest, same), func(m report.Manifest) bool { return m.Publisher != publisher })
	hasName := func(m report.Manifest) bool { return m.ID == named.ID || (m.Seq >= named.Seq && m.Name == named.Name) }
	return len(linked) > 0 && !slices.ContainsFunc(linked, hasName)
}

// ShowLink shows a publisher, over an open connection, that this peer has the link with this ID. It reports whether the publisher
// has answered.
func (r *Resolver) ShowLink(ctx context.Context, publisher peer.ID, linked content.ID) bool {
	if !r.Node.Connected(publisher) {
		return false
	}
	ctx, cancel := patience.WithTimeout(ctx, manifest.AskMax)
	defer cancel()

	request := wire.MetaRequest{Op: wire.OpID, ID: linked.String()}
	ignore := func(report.Manifest, node.Envelope, manifest.Provenance) error { return nil }
	_, err := manifest.AskConnected(ctx, r.Node, peer.AddrInfo{ID: publisher}, request, ignore)
	return err == nil
}

func describeNewerVersion(m report.Manifest) string {
	return fmt.Sprintf(`"%s" has changed since its link was made: this is the newest version, of %s`,
		names.Escape(string(m.Name)), m.Issued.Local().Format("2006-01-02 15:04"))
}

// findNewerVersion asks the peer that has made a link whether it watches that share, and has replaced the linked version. Only
// that peer knows it, because the name may have gone to another share.
func (q *Request) findNewerVersion(ctx context.Context, linked Candidate) (newest report.Manifest, ok bool) {
	publisher := q.what.Peers[0].ID
	old, err := manifest.Open(linked.Envelope, time.Now())
	isFixed := err == nil && old.Publisher == publisher && !isWatched(old)
	wantsOtherPublisher := q.options.From != "" && q.options.From != publisher
	if isFixed || wantsOtherPublisher {
		return newest, false
	}
	if publisher != q.resolver.Node.ID() {
		q.awaitSource(ctx, publisher, linked.Envelope.Sender != "")
	}
	versions := slices.DeleteFunc(q.listPresentVersions(ctx, publisher, linked.ID), func(m report.Manifest) bool {
		return m.Publisher != publisher || m.Kind != linked.Kind || m.Name.Lookup() != linked.Name.Lookup()
	})
	if len(versions) != 1 { // two shares may have begun with the same content
		return newest, false
	}
	return versions[0], versions[0].ID != linked.ID
}

// listPresentVersions returns the manifests of the shares for which a peer has made a link with this ID. It returns none if
// the peer can't be asked.
func (q *Request) listPresentVersions(ctx context.Context, publisher peer.ID, linked content.ID) (versions []report.Manifest) {
	r := q.resolver
	if publisher == r.Node.ID() {
		records, _ := r.Catalog.ByLinked(linked)
		for _, own := range records {
			if m, err := manifest.Open(*cmp.Or(own.Envelope, &node.Envelope{}), time.Now()); err == nil {
				versions = append(versions, m)
			}
		}
		return versions
	}

	table := q.sources.Table
	terms := q.sources.Terms()
	for table.IsAwaited(publisher, terms) && table.AwaitTurn(ctx, publisher, terms, nil) == nil {
		if table.Row(publisher).State == claims.Lost {
			r.Node.Refresh(ctx, publisher)
		}
		versions, err := q.askAboutID(ctx, publisher, wire.OpNewest, linked)
		if !claims.IsInterruption(err) {
			return versions
		}
		if table.IsStalled() {
			table.NoteWaiting(q.meter, publisher, terms)
		}
	}
	return nil
}

// askAboutID returns the manifests with which a source answers a request about a content; none after an error.
func (q *Request) askAboutID(ctx context.Context, publisher peer.ID, op string, id content.ID) (versions []report.Manifest, err error) {
	ctx, cancel := patience.WithTimeout(ctx, manifest.AskMax)
	defer cancel()

	table := q.sources.Table
	request := wire.MetaRequest{Op: op, ID: id.String()}
	_, err = manifest.AskAndRecord(ctx, q.resolver.Node, table, table.AddrInfo(publisher), request, func(m report.Manifest, _ node.Envelope, _ manifest.Provenance) error {
		versions = append(versions, m)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return versions, nil
}

func isWatched(m report.Manifest) bool { return m.Watched != nil && *m.Watched }

// awaitSource waits until p is a source, or can't be reached. With isOptional, it waits at most publisherGrace.
func (q *Request) awaitSource(ctx context.Context, p peer.ID, isOptional bool) {
	if isOptional {
		var cancel context.CancelFunc
		ctx, cancel = patience.WithTimeout(ctx, publisherGrace)
		defer cancel()
	}
	for {
		live, more, change := q.sources.Current()
		isConnected := slices.ContainsFunc(live, func(s fetch.Source) bool { return s.Peer() == p })
		if isConnected || !more || chans.Await(ctx, change) != nil {
			return
		}
	}
}
