package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/control"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

const uploadsInterval = 500 * time.Millisecond

// uploadPrinter prints the uploads of a command that serves files: a line for each finished upload, and on a
// terminal also the progress of current ones.
type uploadPrinter struct {
	app      *app
	own      *ownPeer
	progress *progress
	trust    share.Trust
	revision int64 // result of Library.Revision at the last update
}

func (a *app) printServingEvents(ctx context.Context, s *settings, own *ownPeer) {
	ctx, cancel := context.WithCancel(ctx)
	changes, over := make(chan share.Change), make(chan struct{})
	go func() {
		defer close(over)
		for change := range own.library.Changes(ctx) {
			select {
			case changes <- change:
			case <-ctx.Done():
				return
			}
		}
	}()
	defer func() { cancel(); <-over }()
	g := &uploadPrinter{app: a, own: own, progress: a.newProgress(), trust: share.ReadTrust(s.home)}
	look := time.Tick(uploadsInterval)
	for {
		select {
		case <-ctx.Done():
			g.progress.eraseBar()
			return
		case change := <-changes:
			g.progress.eraseBar()
			a.printShareChange(control.NewChanged(change))
		case <-look:
			if g.hasBecomeEmpty() {
				g.progress.eraseBar()
				a.printNote("nothing is shared any more: Ctrl-C ends this command")
			}
			if !a.json && !a.quiet {
				g.printUploads()
			}
		}
	}
}

// hasBecomeEmpty reports whether the library has changed since the last call and now has no shares.
func (g *uploadPrinter) hasBecomeEmpty() bool {
	now := g.own.library.Revision()
	if now == g.revision {
		return false
	}
	g.revision = now
	stats, err := g.own.library.Stats()
	return err == nil && stats.Shares == 0
}

// printUploads prints the uploads that ended since the last call, and the progress of current ones.
func (g *uploadPrinter) printUploads() {
	ended, err := g.own.library.EndedUploads()
	if err != nil {
		return // the catalog can't be read, so there is nothing to print
	}
	for _, u := range ended {
		g.progress.printLine("sent     " + g.describeUpload(u))
	}
	if g.progress.width == nil {
		return
	}
	now, err := g.own.library.Uploads()
	if err != nil || len(now) == 0 {
		g.progress.eraseBar()
		return
	}
	line := "sending  " + g.describeUpload(now[0])
	if len(now) > 1 {
		line = fmt.Sprintf("sending to %s: %s", plural(len(now), "peer"), g.describeUpload(now[0]))
	}
	if now[0].Rate > 0 {
		line += ", " + sizeText(now[0].Rate) + "/s"
	}
	fmt.Fprintf(g.app.io.Err, "\r%s\x1b[K", clipToColumns(line, g.progress.width()-1))
	g.progress.drawn = true
}

func (g *uploadPrinter) describeUpload(u share.Upload) string {
	what, much := cmp.Or(share.Escape(string(u.Name)), u.ID.Short()), sizeText(u.Bytes)
	if u.Contents > 1 {
		what = "several files" // the peer downloads a directory, or several shares
	} else if whole, err := g.own.library.Lookup(u.ID.String()); err == nil && len(whole) > 0 && u.Bytes < whole[0].Size {
		much += " of " + sizeText(whole[0].Size)
	}
	to := nameWithID(g.trust, u.Peer, g.neighborAlias(u.Peer))
	if to == u.Peer.String() {
		to = share.ShortPeer(u.Peer)
	}
	return fmt.Sprintf("%s, %s, to %s", what, much, to)
}

func (g *uploadPrinter) neighborAlias(p peer.ID) string {
	all := g.own.node.Neighbors()
	if i := slices.IndexFunc(all, func(n node.Neighbor) bool { return n.ID == p }); i >= 0 {
		return all[i].Alias
	}
	return ""
}
