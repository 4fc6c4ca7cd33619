package send

import (
	"context"
	"log/slog"
	"sync"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/add"
	"github.com/p2pshare/p2pshare/share/internal/download"
	"github.com/p2pshare/p2pshare/share/internal/lookup/publish"
	"github.com/p2pshare/p2pshare/share/internal/lookup/reader"
	"github.com/p2pshare/p2pshare/share/internal/lookup/words"
	"github.com/p2pshare/p2pshare/share/internal/send/offer"
	"github.com/p2pshare/p2pshare/share/internal/shares/local"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/activity"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/internal/store/trust"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

// Config has the settings of an Office, and the parts of a peer that it uses.
type Config struct {
	Dir    string        // the data directory
	Home   disk.Identity // of Dir
	System disk.System   // the rules for names of saved files
	Log    *slog.Logger

	// These three are as in share.Config.
	Inbox      report.InboxPolicy
	AcceptLeft int64
	MayLeave   func(peer.ID) bool

	Life       *node.Lifetime // of the library
	Node       *node.Node
	Mounts     *disk.Mounts
	Catalog    *catalog.Catalog
	Listings   *listing.Dir
	Access     *access.Rules
	Book       *trust.Book
	Activity   *activity.List
	Publisher  *publish.Publisher
	Opener     *reader.Opener
	Words      *words.Interpreter
	Files      *local.Files
	Adder      *add.Adder
	Downloader *download.Downloader

	// RecordActivity puts a row into Activity, with the name of its device.
	RecordActivity func(report.Activity)
	// UploadsTo reports whether a peer is downloading from this one.
	UploadsTo func(peer.ID) bool
}

// Office sends and takes the offers of this peer. Its methods are safe for concurrent use.
type Office struct {
	Config
	Desk *offer.Desk // has the offers themselves

	sealing sync.Map // IDs of the sealed offers that Send is preparing
}

// Open reads the stored offers. Call MatchRecordsToOffers next.
func Open(c Config) (*Office, error) {
	of := &Office{Config: c}
	desk, err := offer.Open(offer.Config{
		Dir:    of.Dir,
		Node:   of.Node,
		Log:    of.Log,
		Policy: of.Inbox,

		Friend:   of.isContact,
		MayLeave: of.mayLeaveFiles,
		Blocked:  of.isBlocked,
		Giving:   of.UploadsTo,
		NameOf:   of.nameOf,

		Items:     of.renewItems,
		Unchanged: of.describeItemsIfUnchanged,
		Release:   of.release,
		Room:      of.measureSpaceForOffers,
		Store:     of.downloadSealedOffer,

		Settled: func(o report.Offer, paths []string, to report.OfferTaker) {
			of.RecordActivity(activity.DescribeSent(o, paths, to))
		},
		TextArrived: func(o report.Offer) { of.RecordActivity(activity.DescribeReceived(o, nil, nil)) },
		Missed:      of.recordMissedOffer,
	})
	of.Desk = desk
	return of, err
}

// Run serves the offers until ctx ends.
func (of *Office) Run(ctx context.Context) error {
	of.RemoveFilesOfEndedOffers()
	return of.Desk.Run(ctx)
}

// recordMissedOffer leaves out the message of an offer that its sender has taken back.
func (of *Office) recordMissedOffer(o report.Offer) {
	if o.State == report.OfferEnded {
		o.Text = ""
	}
	if o.Count > 0 || o.Text != "" {
		of.RecordActivity(activity.DescribeMissed(o))
	}
}

// nameOf returns the name of a peer for messages, with the name that it gives itself on the local network.
func (of *Office) nameOf(p peer.ID) string {
	for _, n := range of.Node.Neighbors() {
		if n.ID == p {
			return of.Book.DisplayName(p, n.Alias)
		}
	}
	return of.Book.DisplayName(p, "")
}

func (of *Office) isContact(p peer.ID) bool { return of.Book.Petname(p) != "" }

func (of *Office) isBlocked(p peer.ID) bool { return of.Book.Blocked(p, content.ID{}) }

func (of *Office) mayLeaveFiles(p peer.ID) bool {
	if of.AcceptLeft <= 0 {
		return false
	}
	return of.isContact(p) || (of.MayLeave != nil && of.MayLeave(p))
}
