package pinning

import (
	"context"
	"iter"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// Groups is what a Pinner needs from the groups of this peer. Coord in package coord documents the methods.
type Groups interface {
	Known() []report.Known
	FindKnown(what string) (report.Known, error)
	Client(report.GroupID) Client

	PinOf(share.Share) PinOptions
	WillAdopt(content.ID)
	Adopt(context.Context, report.GroupID, content.ID, report.Kind) error
}

// Client sends requests to one group. Client in package coord documents the methods that have no comment here.
type Client interface {
	GroupID() report.GroupID

	// These methods change the group's list, through Raft.

	Pin(context.Context, PinOptions) (index uint64, err error)
	Unpin(ctx context.Context, name string, expect report.Expect) (index uint64, err error)
	UnpinContent(context.Context, content.ID, report.Expect) (index uint64, err error)

	// These methods read the list.

	Resolve(ctx context.Context, name string, mode wire.ReadMode) (report.Binding, error)
	PinsOf(context.Context, []content.ID, wire.ReadMode) ([]report.Pin, error)
	Pins(context.Context, wire.ReadMode) iter.Seq2[report.Pin, error]
	Members(context.Context, wire.ReadMode) ([]report.Member, error)
	History(name string) []report.Binding
	OriginalOf(context.Context, share.Name) share.Original
	AnyMemberStoresNothing(context.Context) bool
	// IsOpen reports whether everyone may read the group.
	IsOpen(context.Context) (bool, error)
	// UnpinnedSince returns the last bindings of the names that were unpinned since a time. Only a member knows them.
	UnpinnedSince(time.Time) []report.Binding
	// ListFolders returns the names of all directories, with the ID, end and source of their pins. Only a member knows them.
	ListFolders() []report.OwnFolder
	// HasLeft reports whether a device has left the group by its own request, and can pin no more. Only a member knows that.
	HasLeft(device report.Peer) bool
	// ListLeavers returns the devices for which HasLeft is true.
	ListLeavers() []report.Peer
	// NamesWithPrefix returns the bindings of the names that begin with a prefix. Only a member knows them.
	NamesWithPrefix(share.Name) []report.Binding
	// PinsWithPrefix is like Pins with wire.ReadFresh, but may leave out the pins that have no name with this prefix.
	PinsWithPrefix(context.Context, share.Name) iter.Seq2[report.Pin, error]

	// These methods ask each member concerned.

	Holdings(context.Context, []report.Pin) map[content.ID]map[report.Peer]report.Holding
	Prove(context.Context, report.Pin) (report.Proved, error)
	Versions(context.Context, share.Name) (report.Versions, error)
	GlanceAtVersions(context.Context, share.Name) (report.Versions, error)
	PlaceBeside(o PinOptions, previous report.Pin) *report.Source
	Discard(ctx context.Context, ids []content.ID, index uint64) (silent []report.Peer, err error)
	// DiscardVersion is like Discard, for the versions of one name.
	DiscardVersion(context.Context, VersionDiscard) (silent []report.Peer, err error)
}
