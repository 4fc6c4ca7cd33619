package publish

import (
	"context"
	"errors"
	"iter"
	"slices"

	"github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/names"
)

// The sweep is the regular announcement of keys by package node. This file adds keys to it, removes those that no
// share needs any more, and rebuilds the whole set from the catalog.

// scheduleReannouncing makes package node announce the keys of shares regularly. It leaves out LAN-only shares,
// because package node announces all keys in all networks.
func (pb *Publisher) scheduleReannouncing(shares ...Keys) {
	var all, ipfs multihashes // collect all keys first, because each call of KeepProviding writes to the disk
	for _, k := range shares {
		if k.Reach != node.ReachAll {
			continue
		}

		all.add(k.First...)
		all.add(k.Files...)
		if pb.inIPFS.Load() {
			ipfs.add(k.ipfsKeys()...)
		}

		words := pb.wordCount.Add(int64(len(k.Words)))
		if words <= catalog.WordsMax {
			all.add(k.Words...)
		} else {
			chans.TrySend(pb.wordLimitReached, struct{}{}) // runAnnounceLoop later chooses again which words are announced
		}
		pairs := pb.pairCount.Add(int64(len(k.Pairs)))
		if pairs <= catalog.PairsMax {
			all.add(names.PairKeys(k.Pairs)...)
		}
	}

	err := errors.Join(pb.Node.KeepProviding(all.list...), pb.Node.KeepProvidingIPFS(ipfs.list...))
	stop, outdatedErr := pb.OutdatedKeys(shares)
	err = errors.Join(err, outdatedErr, pb.Node.StopProviding(stop...))
	if err != nil {
		pb.Log.Warn("announcing shares failed", "err", err)
	}
}

// multihashes is a list of keys without duplicates.
type multihashes struct {
	list []multihash.Multihash
	seen map[string]bool
}

func (m *multihashes) add(keys ...multihash.Multihash) {
	if m.seen == nil {
		m.seen = map[string]bool{}
	}
	for _, k := range keys {
		if !m.seen[string(k)] {
			m.seen[string(k)] = true
			m.list = append(m.list, k)
		}
	}
}

// WithdrawModified stops announcing a share that consists of one file, because the file was modified. A
// directory stays announced, because its other files can still be downloaded.
func (pb *Publisher) WithdrawModified(r catalog.Record) {
	if r.Kind != names.KindFile {
		return
	}

	k, err := pb.KeysOf(r)
	if err == nil {
		if stored, _ := pb.Catalog.Replicas.HasContent(r.ID); stored && len(k.First) > 0 {
			k.First = k.First[:len(k.First)-1] // continue to announce the ID, because this peer still has a replica of the content
		}
		err = pb.Node.StopProviding(k.First...)
	}
	if err != nil {
		pb.Log.Warn("withdrawing a changed file failed", "path", r.Path, "err", err)
	}
}

// WithdrawKeys stops announcing keys, except those that a share or a replica needs.
func (pb *Publisher) WithdrawKeys(k []multihash.Multihash) error {
	return pb.stopProvidingUnneeded(Keys{First: k})
}

// stopProvidingUnneeded stops announcing the keys of a share, except those that another share needs.
func (pb *Publisher) stopProvidingUnneeded(k Keys) error {
	stop, err := pb.UnneededKeys(k)
	if err != nil {
		return err
	}
	return pb.Node.StopProviding(stop...)
}

// UnneededKeys returns the keys in k that no share needs any more.
func (pb *Publisher) UnneededKeys(k Keys) ([]multihash.Multihash, error) {
	var stop []multihash.Multihash
	for _, key := range slices.Concat(k.First, k.Words, k.Files) {
		needed, err := pb.mustAnnounceKey(key)
		if err != nil {
			return nil, err
		}
		if !needed {
			stop = append(stop, key)
		}
	}

	for _, p := range k.Pairs {
		needed, err := pb.Catalog.NeedsPair(p)
		if err != nil {
			return nil, err
		}
		if !needed {
			stop = append(stop, p.Key())
		}
	}

	word, err := pb.unneededPublisherNameKey(k)
	return append(stop, word...), err
}

// mustAnnounceKey reports whether package node must regularly announce a key for any share. LAN-only shares do not
// count.
func (pb *Publisher) mustAnnounceKey(key multihash.Multihash) (bool, error) {
	if id, err := content.FromMultihash(key); err == nil {
		return pb.mustAnnounceContent(id)
	}

	d, err := multihash.Decode(key)
	if err != nil {
		return false, err
	}
	return pb.mustAnnounceWordOrName([32]byte(d.Digest))
}

func (pb *Publisher) mustAnnounceContent(id content.ID) (bool, error) {
	if stored, err := pb.Catalog.Replicas.HasContent(id); stored || err != nil {
		return stored, err
	}

	return pb.Catalog.HasShareWith(id, pb.isSwept)
}

func (pb *Publisher) mustAnnounceWordOrName(digest [32]byte) (bool, error) {
	if needed, err := pb.Catalog.NeedsWord(digest); needed || err != nil {
		return needed, err
	}

	_, isNeeded, err := pb.Catalog.FindByName(digest, func(r catalog.Record) bool { return !r.Scope.HidesName() && pb.isSwept(r) })
	return isNeeded, err
}

// resetAnnouncedKeys makes package node regularly announce the keys of the catalog, and no others. Keys that
// package node has stored in an earlier run may be outdated.
func (pb *Publisher) resetAnnouncedKeys(ctx context.Context) error {
	var failed error
	err := pb.Node.ResetProviding(ctx, pb.SweptKeys(&failed))
	return errors.Join(err, failed)
}

// SweptKeys yields all keys that package node must announce regularly. If an error occurs, it stops, and
// stores the error in *failed.
func (pb *Publisher) SweptKeys(failed *error) iter.Seq[multihash.Multihash] {
	return func(yield func(multihash.Multihash) bool) {
		if !pb.Terms.Now().ServesNothing() {
			for key := range pb.shareKeys(failed) {
				if !yield(key) {
					return
				}
			}
		}

		for key, err := range pb.ReplicaKeys() {
			if err != nil {
				*failed = err
			}
			if *failed != nil || !yield(key) {
				return
			}
		}
	}
}

// shareKeys is like SweptKeys, but without the keys of replicas.
func (pb *Publisher) shareKeys(failed *error) iter.Seq[multihash.Multihash] {
	return func(yield func(multihash.Multihash) bool) {
		for r := range pb.sweptShares(failed) {
			k, err := pb.KeysOf(r)
			if err != nil {
				*failed = err
				return
			}
			for _, key := range append(k.First, k.Files...) {
				if !yield(key) {
					return
				}
			}
		}
		if *failed != nil {
			return
		}

		words, err := pb.Catalog.SweptWords(catalog.WordsMax)
		pairs, pairsErr := pb.Catalog.SweptPairs(catalog.PairsMax)
		if err := errors.Join(err, pairsErr); err != nil {
			*failed = err
			return
		}
		pb.wordCount.Store(int64(len(words)))
		pb.pairCount.Store(int64(len(pairs)))

		for _, key := range slices.Concat(words, names.PairKeys(pairs)) {
			if !yield(key) {
				return
			}
		}
	}
}

// sweptShares yields the shares that are announced regularly. If an error occurs, it stops, and stores the error in
// *failed.
func (pb *Publisher) sweptShares(failed *error) iter.Seq[catalog.Record] {
	return func(yield func(catalog.Record) bool) {
		for r, err := range pb.Catalog.SharesAndPins() {
			if err != nil {
				*failed = err
				return
			}
			if pb.isSwept(r) && !yield(r) {
				return
			}
		}
	}
}
