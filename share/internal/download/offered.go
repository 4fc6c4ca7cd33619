package download

import (
	"context"
	"fmt"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/catalog"
	"github.com/p2pshare/p2pshare/share/internal/listing"
	"github.com/p2pshare/p2pshare/share/internal/reader"
	"github.com/p2pshare/p2pshare/share/internal/resolve"
	"github.com/p2pshare/p2pshare/share/internal/saving"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/seal"
)

// Item is a file or directory of an offer.
type Item struct {
	report.OfferItem
	Offer  report.Offer
	Sender string      // the sender's name, for messages to the user
	Number int         // number in the file name, as in "talk (2).mp4"; 0 or 1: none
	Sealed *SealedItem // nil: the item is not encrypted

	picked pickedPart
}

// SealedItem is the encrypted file that has an item of a sealed offer.
type SealedItem struct {
	Data content.ID
	Head seal.Head
}

// GetItem downloads one item of an offer from o.Peers. The copy is for this peer alone.
func (dl *Downloader) GetItem(ctx context.Context, item Item, o Options) (Got, error) {
	d := dl.NewDownload(names.What{ID: item.ID, Kind: item.Kind}, o) // without the name, because the user has not chosen it
	d.sizeExact = true                                               // a sender must not send more than it has offered
	d.copyNumber, d.inHome = item.Number, dl.isHolder(item.Offer)
	d.isOffered = true
	if item.Sealed == nil { // a sealed offer comes from its holder
		d.sender = item.Offer.From
	}
	var kind Kind = offerKind{PlainKind{d}, item}
	if s := item.Sealed; s != nil {
		kind = &sealedKind{Kind: kind, d: d, head: s.Head, data: reader.ResolvedFromOffer(s.Data, o.Peers, d.sources.Patience, d.selfOnlyScope())}
	}
	return d.Run(ctx, kind)
}

// isHolder reports whether o is a sealed offer that this peer only stores for others, in its data directory.
func (dl *Downloader) isHolder(o report.Offer) bool { return o.Holder == dl.Node.ID() }

// offerKind is the Kind of the download of an Item.
type offerKind struct {
	PlainKind
	item Item
}

// FindContent does not search, because the only source is the sender of the offer.
func (o offerKind) FindContent(ctx context.Context) (c resolve.Candidate, err error) {
	if err := o.Book.Usable(); err != nil {
		return c, err
	}
	if o.Book.Blocked("", o.item.ID) {
		return c, report.Errorf("%s is blocked: %w", o.item.ID, report.ErrRefused)
	}
	o.private, o.executable = o.item.Private, o.item.Executable
	o.sources.Private, o.sources.Called = true, o.item.Sender
	o.sources.ExpectBytes(ctx, o.item.Size)
	for _, p := range o.options.Peers {
		o.sources.TryPeer(ctx, p)
	}
	return resolve.Candidate{ID: o.item.ID, Name: o.item.Name, Kind: o.item.Kind, Size: o.item.Size}, nil
}

func (o offerKind) ChooseScope(ctx context.Context, _ resolve.Candidate) (report.Scope, error) {
	return o.selfOnlyScope(), ctx.Err()
}

// SaveFile gives a file that was picked from a directory its time and mode.
func (o offerKind) SaveFile(ctx context.Context, c resolve.Candidate, got *Got) error {
	attrs, err := o.item.picked.fetchAttrs(ctx, o.Download)
	if err != nil {
		return err
	}
	return o.saveFileWithAttrs(ctx, c, attrs, got)
}

// SaveDir refuses a directory that is larger than it was offered. Without Force, it adds no files to an existing
// directory, except to an earlier download of the same one.
func (o offerKind) SaveDir(ctx context.Context, c resolve.Candidate, list *listing.File, got *Got) error {
	t, err := saving.Survey(o.NewJob(), list, o.options.Path, nil)
	if err != nil {
		return err
	}
	if t.Size > o.item.Size {
		return fmt.Errorf("its files have %d bytes, and %d were offered: %w", t.Size, o.item.Size, report.ErrRefused)
	}
	at, err := o.openDirTarget(c)
	if err != nil {
		return err
	}
	defer at.close()
	if !o.options.Force && at.isTaken() && o.Catalog.CompareWithSaved(at.path, at.name, c.ID) != catalog.SameCopy {
		return o.offerOtherName(fmt.Errorf("%s: %w", names.Escape(at.path), report.ErrExists), at.path, nil)
	}
	if err := o.Offers.AdmitEntries(o.item.Offer, t.Created); err != nil {
		return err
	}
	return o.saveAndReshareTree(ctx, c, list, t, at, got)
}

func (o offerKind) FetchAttrs(ctx context.Context, _ resolve.Candidate, checked *listing.File) (*listing.File, error) {
	return o.fetchAttrsByID(ctx, o.item.Attrs, checked)
}
