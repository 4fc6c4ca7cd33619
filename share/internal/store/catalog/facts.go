package catalog

import (
	"sync/atomic"

	"github.com/p2pshare/p2pshare/share/content"
	"go.etcd.io/bbolt"
)

// facts are answers about the whole catalog that spare a transaction for each file of a directory. Each is read again after a write.
type facts struct {
	writes atomic.Uint64 // number of write transactions that have ended

	hasRestrictions    fact
	hasContentNetworks fact
	hasLimitedShare    fact
}

// fact holds the last answer; nil: there is none.
type fact struct{ atomic.Pointer[answer] }

type answer struct {
	writes uint64 // facts.writes before the answer was read
	isTrue bool
}

// mayBeTrue returns the result of read for the present catalog. After an error it returns true, so that the caller makes its own
// request, which reports the error.
func (d database) mayBeTrue(f *fact, read func(*bbolt.Tx) (bool, error)) bool {
	writes := d.facts.writes.Load()
	if last := f.Load(); last != nil && last.writes == writes {
		return last.isTrue
	}

	isTrue, err := queryInReadTx(d, read)
	if err != nil {
		return true
	}
	f.Store(&answer{writes, isTrue})
	return isTrue
}

func (d database) mayHaveEntries(f *fact, bucket []byte) bool {
	return d.mayBeTrue(f, func(tx *bbolt.Tx) (bool, error) {
		b := tx.Bucket(bucket)
		return b != nil && countKeys(b.Cursor(), nil, 1) > 0, nil
	})
}

// judgedSharesMax limits the records that MayHaveLimitedShare reads after each write, to about 2 ms.
const judgedSharesMax = 200

// MayHaveLimitedShare returns false only if every share is for everybody and has no end. Offers, links and pins do not count.
func (c *Catalog) MayHaveLimitedShare() bool {
	return c.db.mayBeTrue(&c.db.facts.hasLimitedShare, func(tx *bbolt.Tx) (hasLimit bool, _ error) {
		all := tx.Bucket(bucketShares)
		if countKeys(all.Cursor(), nil, judgedSharesMax) == judgedSharesMax {
			return true, nil
		}

		err := all.ForEach(func(k, v []byte) error {
			r, err := decodeShare(k, v)
			isUnlimited := r.Scope.Public() && r.Term.Until.IsZero() && r.HeldBack == ""
			hasLimit = hasLimit || (isLive(r) && !isUnlimited)
			return err
		})
		return hasLimit, err
	})
}

// MayRestrictContent returns false only if no share has a limit, and the content with this ID has neither a restriction nor a network
// that holds it back.
func (c *Catalog) MayRestrictContent(id content.ID) bool {
	if c.MayHaveLimitedShare() || c.IsHeldBack(id) {
		return true
	}
	scope, err := c.Restricted(id)
	return scope != nil || err != nil
}
