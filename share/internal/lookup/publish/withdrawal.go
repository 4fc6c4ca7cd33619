package publish

import (
	"context"
	"encoding/json"
	"iter"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// pendingWithdrawal is a withdrawal that is published repeatedly, like the records of shares, until it
// expires. The catalog stores it in the bucket "withdrawals", under the digest of the name.
type pendingWithdrawal struct {
	Envelope node.Envelope `json:"envelope"`
	LANOnly  bool          `json:"lan_only,omitempty"`
	Area     report.Area   `json:"area,omitzero"` // of the share; a withdrawal has its name, so it stays out of the same tunnels

	manifest.Withdrawal `json:"-"` // the content of Envelope
}

// decideWithdrawal implements catalog.Withdraw. It withdraws a name if a share with a value record has ended, and no
// newer share has a record of the name in the same DHTs.
func (pb *Publisher) decideWithdrawal(changed catalog.Record, live iter.Seq2[catalog.Record, error], recorded []byte) ([]byte, error) {
	old, known, err := decodeWithdrawal(recorded, time.Now())
	if err != nil {
		return nil, err
	}
	area := access.AreaToAnnounce(pb.Node, changed.Share)
	if !changed.Area.IsZero() || !pb.Terms.Now().HasReachedFar(changed.Term) {
		changed.Scope.LANOnly = true
	}
	ended := pb.nameRecordForShare(changed) != nil
	if ended {
		replaced, err := pb.hasRecordWithMinSeq(live, changed.Scope.LANOnly, changed.Seq)
		if err != nil {
			return nil, err
		}
		ended = !replaced
	}
	if !ended {
		if !known {
			return recorded, nil
		}
		replaced, err := pb.hasRecordWithMinSeq(live, old.LANOnly, old.Seq+1)
		if replaced || err != nil {
			return nil, err
		}
		chans.TrySend(pb.withdrawn, struct{}{}) // see renewIfStillShared
		return recorded, nil
	}
	p := pendingWithdrawal{LANOnly: changed.Scope.LANOnly && (!known || old.LANOnly)}
	if p.LANOnly {
		p.Area = area
	}
	m := report.Manifest{Name: changed.Name, Publisher: changed.Envelope.Sender, Seq: max(changed.Seq, old.Seq), Expires: changed.Expires}
	p.Envelope, err = manifest.Withdraw(m, pb.Node.Key(), time.Now())
	if err != nil {
		return nil, err
	}
	chans.TrySend(pb.withdrawn, struct{}{})
	return json.Marshal(p)
}

// hasRecordWithMinSeq reports whether one of these shares has a value record with the sequence number seq or a higher one.
// LAN-only shares count only if lanOnly is true.
func (pb *Publisher) hasRecordWithMinSeq(live iter.Seq2[catalog.Record, error], lanOnly bool, seq int64) (bool, error) {
	for r, err := range live {
		if err != nil {
			return false, err
		}
		if r.Seq >= seq && (lanOnly || !r.Scope.LANOnly) && pb.nameRecordForShare(r) != nil {
			return true, nil
		}
	}
	return false, nil
}

// renewIfStillShared signs the shares of a withdrawn name again if there are any, so that their records replace the
// withdrawal. This is necessary if the newest of several shares with the same name has ended. It returns false if there
// is no such share, so that the withdrawal must be published.
func (pb *Publisher) renewIfStillShared(p pendingWithdrawal) (renewed bool, err error) {
	same, err := pb.Catalog.ByName(p.Name.Digest())
	for _, r := range slices.Backward(same) { // the newest share stays the newest
		r = pb.asAnnounced(r)
		if err != nil || pb.nameRecordForShare(r) == nil || (r.Scope.LANOnly && !p.LANOnly) {
			continue
		}
		err = pb.renewManifest(r)
		renewed = true
		pb.later.add(r.Key)
	}
	return renewed, err
}

// putWithdrawals publishes the withdrawals, the latest first, and removes expired ones. If a name is still shared, it renews
// the shares of that name instead. It returns early if there is a new withdrawal, because the caller then calls it again.
func (pb *Publisher) putWithdrawals(ctx context.Context) error {
	if pb.IsPaused() || (!pb.Node.HasDHT() && !pb.Node.HasIPFS()) {
		return nil
	}
	pending, err := Withdrawals(pb.Catalog, time.Now())
	if err != nil || len(pending) == 0 || !pb.Node.WaitDHT(ctx) {
		return err
	}
	slices.SortFunc(pending, func(a, b pendingWithdrawal) int { return b.Issued.Compare(a.Issued) })
	for _, p := range pending {
		if len(pb.withdrawn) > 0 {
			return nil
		}
		if renewed, err := pb.renewIfStillShared(p); err != nil {
			return err
		} else if renewed {
			continue
		}
		reach := node.ReachAll
		if p.LANOnly {
			reach = node.ReachLAN
		}
		one, cancel := context.WithTimeout(ctx, announceMax)
		pb.putNameRecord(one, Keys{Reach: reach, area: p.Area, record: &nameRecord{manifest.Key(p.Publisher, p.Name.Digest()), p.Envelope.Encode()}})
		cancel()
	}
	return nil
}

// Withdrawals returns the stored withdrawals, and removes those that have expired.
func Withdrawals(c *catalog.Catalog, now time.Time) (pending []pendingWithdrawal, err error) {
	err = c.PruneWithdrawals(func(data []byte) bool {
		p, stands, _ := decodeWithdrawal(data, now) // an invalid one is removed as well
		if stands {
			pending = append(pending, p)
		}
		return stands
	})
	return pending, err
}

// loadWithdrawal returns the withdrawal of a name. ok is false if there is none, or it has expired.
func loadWithdrawal(c *catalog.Catalog, n names.Name) (p pendingWithdrawal, ok bool, err error) {
	data, err := c.Withdrawal(n.Digest())
	if err != nil {
		return p, false, err
	}
	return decodeWithdrawal(data, time.Now())
}

// decodeWithdrawal decodes a withdrawal of the catalog. ok is false if data is nil, or the withdrawal has expired.
func decodeWithdrawal(data []byte, now time.Time) (p pendingWithdrawal, ok bool, err error) {
	if data == nil {
		return p, false, nil
	}
	if err := json.Unmarshal(data, &p); err != nil {
		return p, false, err
	}
	var expired error
	p.Withdrawal, expired = manifest.OpenWithdrawal(p.Envelope, now)
	return p, expired == nil, nil
}
