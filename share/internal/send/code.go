package send

import (
	"cmp"
	"context"
	"path/filepath"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/send/offer"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// These errors mean that a code is right, but was made for another purpose. They match report.ErrRefused.
var (
	ErrCodeSends    = report.WithKey(report.Explainf(report.ErrRefused, "the code is for sending files, not for receiving"), "code.for_sending", nil)
	ErrCodeReceives = report.WithKey(report.Explainf(report.ErrRefused, "the code is for receiving files, not for sending"), "code.for_receiving", nil)
	ErrCodeSyncs    = report.WithKey(report.Explainf(report.ErrRefused, "the code is for syncing a folder"), "code.for_syncing", nil)
)

// ReceiveOptions has the same fields as share.ReceiveOptions, which documents them.
type ReceiveOptions struct {
	Peers    []peer.AddrInfo
	Send     bool
	Progress func(report.Progress)
	Missed   func(*node.NoRouteError)

	SearchMax time.Duration
	Note      func(string)
}

// ReceiveCode returns the offer, or with o.Send the request for files, that belongs to a code; see share.Library.ReceiveCode.
func (of *Office) ReceiveCode(ctx context.Context, code names.Code, o ReceiveOptions) (report.Offer, error) {
	found, err := of.Desk.FindWithProgress(ctx, code, offer.FindOptions{Peers: o.Peers, Progress: o.Progress, Missed: o.Missed, SearchMax: o.SearchMax, Note: o.Note})
	switch {
	case err != nil:
		return found, err
	case found.Sync != nil:
		of.Desk.Refuse(ctx, found)
		return report.Offer{}, ErrCodeSyncs
	case found.Receive == o.Send:
		return found, nil
	case o.Send:
		return report.Offer{}, ErrCodeReceives
	}

	of.Desk.Refuse(ctx, found) // let another peer use the code
	return report.Offer{}, ErrCodeSends
}

// RequestOptions has the same fields as share.RequestOptions, which documents them.
type RequestOptions struct {
	Dir     string
	Max     int64
	Senders int
	Expire  time.Duration
	Keep    bool
}

// RequestFiles makes a code with which other peers send files to this one; see share.Library.RequestFiles.
func (of *Office) RequestFiles(o RequestOptions) (report.Offer, error) {
	o.Senders = cmp.Or(o.Senders, 1)
	o.Expire = cmp.Or(o.Expire, offer.LifeDefault)

	switch {
	case !filepath.IsAbs(o.Dir):
		return report.Offer{}, report.Explainf(report.ErrRefused, "%s: not an absolute path", names.Escape(o.Dir))
	case o.Senders < 1 || o.Max < 0:
		return report.Offer{}, report.Explainf(report.ErrRefused, "%d senders of %d bytes", o.Senders, o.Max)
	}
	if err := offer.CheckLife(o.Expire); err != nil {
		return report.Offer{}, err
	}

	request := report.Offer{Receive: true, Dir: o.Dir, Max: o.Max, Left: o.Senders, Expires: time.Now().Add(o.Expire)}
	return of.Desk.Create(request, nil, o.Keep)
}
