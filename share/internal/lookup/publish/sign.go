package publish

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"runtime"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"golang.org/x/sync/errgroup"
)

// signAndMakeLive signs a manifest for r, and marks r in the catalog as live, that is, visible to other peers. The
// argument rest has further files of r; see catalog.MakeLive.
func (pb *Publisher) signAndMakeLive(r catalog.Record, rest ...catalog.HashedFile) error {
	var old catalog.Key
	err := pb.signAndRecord(&r, func() (err error) {
		old, err = pb.Catalog.MakeLive(&r, rest...)
		return err
	})
	if err != nil || old == 0 {
		return err
	}

	// The new share r is already visible to other peers. If the removal of the old share fails, the next
	// start repeats it.
	if err := pb.Remove(old); err != nil {
		pb.Log.Warn("removing the replaced name failed", "path", r.Path, "err", err)
	}
	return nil
}

// signAndRecord signs a new manifest of this peer for r, and calls the function record to store it. The record of an
// offer, a link or a pin gets none.
func (pb *Publisher) signAndRecord(r *catalog.Record, record func() error) error {
	if !r.Owner.IsZero() {
		r.Own = true
		r.Kept = !r.IsForPin()
		return record()
	}

	defer pb.LockName(r.Name.Digest())()
	if err := pb.signWithNextSeq(r); err != nil {
		return err
	}
	return record()
}

// signWithNextSeq signs a new manifest of this peer for r. Its sequence number (seq) is higher than those of all
// earlier manifests for the name, and of its withdrawal. The caller has locked the name with LockName.
func (pb *Publisher) signWithNextSeq(r *catalog.Record) error {
	withdrawal, _, err := loadWithdrawal(pb.Catalog, r.Name)
	if err != nil {
		return err
	}

	var previous int64
	now := time.Now()
	outrank := func(seq int64) {
		if isAcceptedSeq(seq, now) {
			previous = max(previous, seq)
		}
	}
	outrank(r.Seq)
	outrank(withdrawal.Seq)

	highest, err := pb.findHighestSeq(r.Name.Digest(), now)
	if err != nil {
		return err
	}
	outrank(highest)

	return pb.signManifest(r, previous)
}

// manyNamesakes is the number of shares with one name from which their highest sequence number is cached. Otherwise adding
// them would take quadratic time.
const manyNamesakes = 64

// findHighestSeq returns a sequence number that peers accept, and that none of the user's shares with this name exceeds.
func (pb *Publisher) findHighestSeq(name [32]byte, now time.Time) (highest int64, _ error) {
	if cached, ok := pb.highestSeq.Load(name); ok && isAcceptedSeq(cached.(int64), now) {
		return cached.(int64), nil
	}
	pb.highestSeq.Delete(name)

	same, err := pb.Catalog.ByName(name)
	isComplete := true
	for _, s := range same {
		switch {
		case !s.Own:
		case isAcceptedSeq(s.Seq, now):
			highest = max(highest, s.Seq)
		default:
			isComplete = false // it may be accepted later
		}
	}

	if len(same) >= manyNamesakes && isComplete {
		pb.highestSeq.Store(name, highest)
	}
	return highest, err
}

// signManifest signs a manifest for r whose sequence number is higher than previous, and stores it in r.
func (pb *Publisher) signManifest(r *catalog.Record, previous int64) error {
	m := manifest.New(r.Share, pb.Node.ID(), previous, time.Now())
	r.Since = cmp.Or(r.Since, m.Seq)
	m.Since = r.Since
	m.After = r.After
	if r.Kind == names.KindDir || r.Watch != nil {
		m.Watched = new(r.Watch != nil)
	}

	e, err := manifest.Sign(m, pb.Node.Key())
	if err != nil {
		return fmt.Errorf("sign manifest of %q: %w", r.Name, err)
	}

	if cached, ok := pb.highestSeq.Load(r.Name.Digest()); ok {
		pb.highestSeq.Store(r.Name.Digest(), max(cached.(int64), m.Seq))
	}

	r.Envelope = &e
	r.Own = true
	r.Seq = m.Seq
	r.Expires = m.Expires
	r.Kept = r.Scope.IsOnlyFor(pb.Node.ID())
	return nil
}

// Publish signs a manifest for r and makes r visible to other peers. It withdraws the share old, which r
// replaces. If old has no key, r replaces nothing. The argument rest has further files of r.
func (pb *Publisher) Publish(old, r catalog.Record, rest ...catalog.HashedFile) error {
	followVersion(&r, old)
	return pb.Replace(old, func() error { return pb.signAndMakeLive(r, rest...) })
}

// followVersion sets the fields by which the manifest of r names the version that it replaces.
func followVersion(r *catalog.Record, old catalog.Record) {
	if r.Name != old.Name {
		return
	}

	r.After = old.Since
	if r.ID == old.ID { // the files were read again, for example because they were restored from a backup
		r.Since = old.Since
		r.After = old.After
	}
}

// Republish signs a new manifest for r, the new record of a share whose files are the same as in old. If only
// the validity period would change, and the old manifest is valid for long enough, Republish keeps it. It
// returns the share as other peers see it afterwards.
func (pb *Publisher) Republish(r, old catalog.Record) (report.Share, error) {
	r.Since = old.Since
	r.After = old.After
	if pb.IsCurrent(r, old) {
		if _, withdrawn, err := loadWithdrawal(pb.Catalog, old.Name); err != nil || !withdrawn {
			return old.Share, err
		}
	}

	renew := func() error { return pb.signAndRecord(&r, func() error { return pb.Catalog.Renew(r) }) }
	if r.Scope != old.Scope {
		return r.Share, pb.Replace(old, renew)
	}
	err := renew() // there is nothing to withdraw, because the DHT records of the share stay valid
	pb.NotifyChange()
	return r.Share, err
}

// IsCurrent reports whether the share needs no new manifest, unless its name was withdrawn. This is so if the
// new record r differs from the old one only in the manifest's times, and the old manifest is valid for long
// enough.
func (pb *Publisher) IsCurrent(r, old catalog.Record) bool {
	r.Since = old.Since
	r.After = old.After
	r.Stage = old.Stage
	r.Added = old.Added
	r.Envelope = old.Envelope
	r.Own = old.Own
	r.Seq = old.Seq
	r.Expires = old.Expires
	r.Kept = r.Scope.IsOnlyFor(pb.Node.ID())

	// An earlier identity of this peer may have signed the manifest.
	signed := old.Own && old.Envelope != nil && old.Envelope.Sender == pb.Node.ID()
	return signed && !needsRenewal(old, time.Now()) && reflect.DeepEqual(r, old)
}

// PublishNew signs and records new files, except those that were added to the catalog meanwhile.
func (pb *Publisher) PublishNew(ctx context.Context, batch []*catalog.NewFile) error {
	var digests [][32]byte
	for _, f := range batch {
		digests = append(digests, f.Record.Name.Digest())
	}
	defer pb.signing.lockNames(digests...)()

	var g errgroup.Group
	g.SetLimit(runtime.GOMAXPROCS(0))
	for _, f := range batch {
		g.Go(func() error { return cmp.Or(ctx.Err(), pb.signManifest(&f.Record, 0), f.Encode()) })
	}
	if err := g.Wait(); err != nil {
		return err
	}

	return pb.Catalog.AddNew(batch)
}

// Replace calls publish(), which publishes a new share in place of an old one. Then it withdraws the old
// share. If old has no key, there is nothing to withdraw.
func (pb *Publisher) Replace(old catalog.Record, publish func() error) error {
	done, err := pb.Retire(old, publish)
	if done && err != nil { // only log the error, because the new share is already published
		pb.Log.Warn("withdrawing the replaced name failed", "path", old.Path, "err", err)
		return nil
	}
	return err
}

// Retire calls the function change, which removes or replaces a share in the catalog. The catalog then also records
// the withdrawal of its name. old is the previous record of that share. Retire then ends the announcements of old,
// except those that another share needs. done is true if change() succeeded.
func (pb *Publisher) Retire(old catalog.Record, change func() error) (done bool, err error) {
	var outdated Keys
	if old.Key != 0 {
		if now, ok, _ := pb.Catalog.Share(old.Key); ok { // it may have been revised since the caller has read it
			old.ID, old.Attrs = now.ID, now.Attrs
		}
		outdated, err = pb.listKeys(old)
		if err != nil {
			return false, err
		}
	}

	if err := change(); err != nil {
		return false, err
	}
	pb.NotifyChange()

	if old.Key == 0 {
		return true, nil
	}
	return true, errors.Join(pb.stopProvidingUnneeded(pb.dropUnannounced(old, outdated)), pb.DropListing(old.Share))
}

// DropListing removes the listing and the attributes of a directory, unless another share needs them.
func (pb *Publisher) DropListing(s report.Share) error {
	if s.Kind != names.KindDir {
		return nil
	}
	return errors.Join(pb.Listings.Drop(s.ID, pb.Catalog.Has), pb.Listings.Drop(s.Attrs, pb.Catalog.Has))
}

// NotifyChange must be called after each change of what this peer shares. It notifies the neighbors.
func (pb *Publisher) NotifyChange() {
	pb.revision.Add(1)
	pb.Node.LANChanged()
}

// Revision increases with every change of what this peer shares.
func (pb *Publisher) Revision() int64 { return pb.revision.Load() }

// LockName locks the name with this digest, so that no other manifest is signed for it until the returned
// function is called.
func (pb *Publisher) LockName(digest [32]byte) (end func()) { return pb.signing.lockNames(digest) }

// nameRecord is a value record: a signed DHT record that maps a publisher's name to its current content.
type nameRecord struct {
	key   string
	value []byte
}

// nameRecordForShare returns the DHT record for the name of a share, or nil if the name is not published in the DHT.
func (pb *Publisher) nameRecordForShare(r catalog.Record) *nameRecord {
	if !r.Own || !r.Listable() || r.Scope.To != "" || time.Until(r.Expires) < 0 {
		return nil
	}
	value := r.Envelope.Encode()
	if len(value) > manifest.RecordMax {
		return nil
	}
	return &nameRecord{manifest.Key(pb.Node.ID(), r.Name.Digest()), value}
}

func (pb *Publisher) putNameRecord(ctx context.Context, k Keys) {
	if k.record == nil {
		return
	}
	_, err := pb.Node.PutValue(access.LimitAnnouncements(ctx, pb.Node, k.area), k.record.key, k.record.value, k.Reach)
	if err != nil && ctx.Err() == nil {
		pb.Log.Debug("publishing a name failed", "err", err)
	}
}
