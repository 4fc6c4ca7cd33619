package requests

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/internal/send/offer"
	"github.com/p2pshare/p2pshare/share/internal/synced"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// ErrCodeSyncsNothing means that a code belongs to an offer or a request for files. It matches report.ErrRefused.
var ErrCodeSyncsNothing = report.WithKey(report.Explainf(report.ErrRefused, "the code is for sending or receiving files, not for syncing a folder"), "code.not_for_syncing", nil)

// SyncOptions has the same fields as share.SyncOptions, which documents them.
type SyncOptions struct {
	Exclude  []string
	Detached bool
	Progress func(report.Progress)
	Note     func(string)

	Expire            time.Duration
	NoCodeForPatterns bool
	NoCodeIfJoined    bool

	Peers       []peer.AddrInfo
	SearchMax   time.Duration
	Missed      func(*node.NoRouteError)
	Only        []string
	ChooseLater bool
	Parent      string
}

// Begin syncs dir unless it is synced already, and makes a code for one more device; see share.Library.Sync.
func Begin(ctx context.Context, s *synced.Syncer, dir string, o SyncOptions) (report.Synced, error) {
	o.Expire = cmp.Or(o.Expire, offer.LifeDefault)
	if err := offer.CheckLife(o.Expire); err != nil {
		return report.Synced{}, err
	}

	dir = s.Catalog.ReadRealPath(dir)
	before, _ := s.Describe(dir) // it may not be synced yet
	changedPatterns, err := s.Begin(dir, disk.ReadProgramExclusions(o.Exclude, dir))
	if err != nil {
		return report.Synced{}, err
	}

	if changedPatterns {
		awaitReconnection(ctx, s, dir, before.Devices)
	}
	folder, err := awaitUpdateEnd(ctx, s, dir, report.PhaseHashing, o)
	if err != nil {
		return folder, err
	}

	isJoined := len(folder.Devices) > 0
	if (isJoined && o.NoCodeIfJoined) || (changedPatterns && o.NoCodeForPatterns) {
		folder.Code = "" // that of an earlier call
		folder.Expires = time.Time{}
		return folder, nil
	}
	if err := s.Invite(dir, o.Expire); err != nil {
		return report.Synced{}, err
	}
	return s.Describe(dir)
}

// reconnectWait is how long Begin waits for the devices after new patterns have restarted a folder.
const reconnectWait = 5 * time.Second

// awaitReconnection waits for those of the devices that were online, so that they are not reported as offline.
func awaitReconnection(ctx context.Context, s *synced.Syncer, dir string, before []report.SyncedDevice) {
	ctx, cancel := context.WithTimeout(ctx, reconnectWait)
	defer cancel()

	wasOnline := map[peer.ID]bool{}
	for _, d := range before {
		wasOnline[d.Peer] = d.Online
	}
	isAwaited := func(d report.SyncedDevice) bool { return wasOnline[d.Peer] && !d.Online }

	for {
		changed := s.Changed()
		folder, _ := s.Describe(dir) // the caller's next step reports the error
		if !slices.ContainsFunc(folder.Devices, isAwaited) || chans.Await(ctx, changed) != nil {
			return
		}
	}
}

// Join joins the folder for which Begin has made the code on another device; see share.Library.JoinSync.
func Join(ctx context.Context, s *synced.Syncer, code names.Code, dir string, o SyncOptions) (report.Synced, error) {
	only, err := parseOnly(o.Only)
	if err != nil {
		return report.Synced{}, err
	}
	if o.ChooseLater && len(only) == 0 {
		only = synced.ChooseNothing()
	}

	o.Exclude = disk.ReadProgramExclusions(o.Exclude, dir)
	if dir != "" {
		dir = s.Catalog.ReadRealPath(dir)
		if _, notSynced := s.Describe(dir); notSynced != nil { // the user need not wait for the search to learn this
			if err := s.CheckNew(dir, o.Exclude); err != nil {
				return report.Synced{}, err
			}
		}
	}

	found, err := findInvitation(ctx, s.Offers, code, o)
	if err != nil {
		return report.Synced{}, err
	}
	if o.Progress != nil { // the search has ended
		o.Progress(report.Progress{Phase: report.PhaseDialling})
	}

	outage := offer.NewOutage(ctx, func(predicate string) {
		if o.Note != nil {
			o.Note(s.Book.DisplayName(found.From, found.Alias) + " " + predicate)
		}
	})
	dir, err = s.Join(ctx, found, dir, s.Catalog.ReadRealPath(o.Parent), o.Exclude, only, outage)
	if err != nil {
		s.Offers.Refuse(ctx, found) // let another peer use the code
		return report.Synced{}, err
	}
	return awaitUpdateEnd(ctx, s, dir, report.PhaseFetching, o)
}

func findInvitation(ctx context.Context, desk *offer.Desk, code names.Code, o SyncOptions) (report.Offer, error) {
	search := offer.FindOptions{Peers: o.Peers, Progress: o.Progress, Missed: o.Missed, SearchMax: cmp.Or(o.SearchMax, offer.LifeMax), Note: o.Note}
	found, err := desk.FindWithProgress(ctx, code, search)
	if err != nil || found.Sync != nil {
		return found, err
	}

	if found.Receive { // free the place in a request; an offer frees it automatically, because this peer downloads nothing
		desk.Refuse(ctx, found)
	}
	return found, ErrCodeSyncsNothing
}
