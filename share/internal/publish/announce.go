package publish

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/chans"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/catalog"
	"github.com/p2pshare/p2pshare/share/internal/manifest"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"golang.org/x/sync/errgroup"
)

// Announced names the networks to which the records of a share were sent.
type Announced string

const (
	AnnouncedLAN     Announced = "lan"
	AnnouncedDHT     Announced = "dht"
	AnnouncedBoth    Announced = "both"
	AnnouncedNone    Announced = "none"    // this peer knows no other peer in any network
	AnnouncedPending Announced = "pending" // the announcement takes longer than a command should wait
)

const (
	// announceWait is how long Announce tries to announce a share. After that, it leaves the share to Run.
	announceWait = time.Second
	// announceMax is the timeout for the announcement of one share.
	announceMax = 30 * time.Second
	// announceFirst is how many of the newest shares are announced immediately when the peer has entered a network
	// or has new addresses. The others follow at a limited rate, by package node and by repeatRecords.
	announceFirst = 256
	// refreshEvery is how often manifests near their expiry are signed again. LAN-only shares are also
	// announced again at this interval, because package node does not announce them regularly. Records are
	// valid for 48 hours, so each one is renewed twice within its lifetime.
	refreshEvery = 20 * time.Hour
)

// chooseWordsAfter is the delay before the words to announce are chosen again, if a new share has brought
// more words than can be announced. If many shares are added one after another, this happens only once.
const chooseWordsAfter = 10 * time.Minute

// Keys are the DHT keys under which one share is found.
type Keys struct {
	First []multihash.Multihash // keys of the name and of the content ID, which are announced immediately
	Words []multihash.Multihash // keys of the words in the name, which package node announces later
	Pairs []names.WordPair      // pairs of words in the name, which package node announces later
	Files []multihash.Multihash // keys of the files in a directory, which package node announces later
	Reach node.Reach

	record *nameRecord // the signed record of the name, or nil; see sign.go

	publisher peer.ID // publisher of the manifest; empty if not everybody may see the manifest
	name      names.Name

	share catalog.Key
	scope report.Scope
}

func (pb *Publisher) KeysOf(r catalog.Record) (Keys, error) {
	k, err := pb.keysWithoutDirFiles(r)
	if err != nil || len(k.First) == 0 || r.Kind != names.KindDir || r.Scope.To != "" {
		return k, err // do not announce the files of a share for one peer, because other peers would learn which files that peer gets
	}
	largest := catalog.NewTopList(catalog.FilesAnnouncedMax)
	err = pb.Catalog.ContentsOfShare(r.Key, func(id content.ID, size int64) {
		if id != r.ID && id != r.Attrs {
			largest.Offer(id, size)
		}
	})
	for _, id := range largest.IDs() {
		k.Files = append(k.Files, id.Multihash())
	}
	return k, err
}

// keysWithoutDirFiles is like KeysOf, but without the keys of the files in a directory.
func (pb *Publisher) keysWithoutDirFiles(r catalog.Record) (k Keys, err error) {
	r = pb.asAnnounced(r)
	if !r.IsAnnounced() {
		return k, nil
	}
	k = Keys{First: firstKeys(r), Reach: r.Reach(), record: pb.nameRecordForShare(r), publisher: publicManifestPublisher(r), name: r.Name,
		share: r.Key, scope: r.Scope}
	k.Pairs = r.SweptPairs()
	k.Words, err = pb.Catalog.WordKeysOf(r)
	return k, err
}

// firstKeys returns Keys.First. The key of the content ID comes last.
func firstKeys(r catalog.Record) []multihash.Multihash {
	if r.Scope.ByID {
		return []multihash.Multihash{r.ID.Multihash()}
	}
	return []multihash.Multihash{r.Name.Key(), r.ID.Multihash()}
}

// Announce implements Library.Announce of package share.
func (pb *Publisher) Announce(ctx context.Context, s report.Share) Announced {
	r, ok, err := pb.Catalog.ByPath(s.Path)
	if err != nil || !ok || pb.IsPaused() {
		return AnnouncedNone
	}
	k, err := pb.KeysOf(r)
	if err != nil {
		return AnnouncedNone
	}
	pb.scheduleReannouncing(k)
	return pb.announceNowOrQueue(ctx, r.Key, k)
}

type announceWaitKey struct{}

// WithAnnounceWait returns a context in which Announce tries for the given time instead of announceWait. It is for
// tests. They can't repeat Announce until it succeeds, because on a busy machine each attempt is interrupted, and
// queues more work that delays the next one.
func WithAnnounceWait(ctx context.Context, wait time.Duration) context.Context {
	return context.WithValue(ctx, announceWaitKey{}, wait)
}

// announceNowOrQueue announces a share for at most announceWait. If that time is too short, or too many announcements are
// running, it queues the share for Run. Unlike Announce, it does not schedule the regular announcement of the keys.
func (pb *Publisher) announceNowOrQueue(ctx context.Context, key catalog.Key, k Keys) Announced {
	select {
	case pb.announcing <- struct{}{}:
		defer func() { <-pb.announcing }()
	default: // many shares are announced at the same time: do not wait
		if pb.Node.HasDHT() || pb.Node.HasIPFS() {
			pb.later.add(key)
			return AnnouncedPending
		}
	}
	wait, _ := ctx.Value(announceWaitKey{}).(time.Duration)
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(wait, announceWait))
	defer cancel()
	lan := len(pb.Node.Neighbors()) > 0
	var sent int
	var err error
	if pb.Node.WaitDHT(ctx) {
		sent, err = pb.provideAndPutRecord(ctx, k)
	}
	if sent > 0 && ctx.Err() != nil { // some of the records may be missing
		pb.later.add(key)
	}
	switch {
	case sent > 0 && lan:
		return AnnouncedBoth
	case sent > 0:
		return AnnouncedDHT
	case errors.Is(ctx.Err(), context.DeadlineExceeded) || errors.Is(err, context.DeadlineExceeded):
		pb.later.add(key)
		return AnnouncedPending
	case lan:
		return AnnouncedLAN
	case pb.inIPFS.Load() && k.Reach == node.ReachAll: // package node announces the share in the IPFS DHT later
		return AnnouncedPending
	}
	return AnnouncedNone
}

// AnnounceMany is like Announce, but for many shares. If a catalog key is 0, there is no share, and the
// result is AnnouncedNone.
func (pb *Publisher) AnnounceMany(ctx context.Context, shares []catalog.Key) []Announced {
	results := slices.Repeat([]Announced{AnnouncedNone}, len(shares))
	if pb.IsPaused() {
		return results
	}
	var at []int
	var found []catalog.Key
	for i, key := range shares {
		if key != 0 {
			at, found = append(at, i), append(found, key)
		}
	}
	if pb.Node.HasDHT() || pb.Node.HasIPFS() {
		pb.toProvide.add(found...)
	}
	first := min(len(at), announceParallel)
	var g sync.WaitGroup
	for _, i := range at[:first] {
		g.Go(func() {
			r, ok, err := pb.Catalog.Share(shares[i])
			if err != nil || !ok {
				return
			}
			if k, err := pb.KeysOf(r); err == nil {
				results[i] = pb.announceNowOrQueue(ctx, r.Key, k)
			}
		})
	}
	g.Wait()
	for _, i := range at[first:] {
		// If there is no network for the first share, there is none for the others.
		if results[i] = results[at[0]]; results[i] != AnnouncedNone && results[i] != AnnouncedLAN {
			pb.later.add(shares[i])
			results[i] = AnnouncedPending
		}
	}
	return results
}

// AnnounceLater makes Run announce the share at path.
func (pb *Publisher) AnnounceLater(path string) error {
	r, ok, err := pb.Catalog.ByPath(path)
	if err != nil || !ok {
		return err
	}
	k, err := pb.KeysOf(r)
	if err != nil {
		return err
	}
	pb.scheduleReannouncing(k)
	pb.later.add(r.Key)
	return nil
}

// WithdrawModified stops announcing a share that consists of one file, because the file was modified. A
// directory stays announced, because its other files can still be downloaded.
func (pb *Publisher) WithdrawModified(r catalog.Record) {
	if r.Kind != names.KindFile {
		return
	}
	k, err := pb.KeysOf(r)
	if err == nil {
		if _, stored, _ := pb.Catalog.Replicas.GetStored(r.ID); stored && len(k.First) > 0 {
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

// provideAndPutRecord announces a share's name and ID, and publishes the record of its name.
func (pb *Publisher) provideAndPutRecord(ctx context.Context, k Keys) (sent int, err error) {
	if len(k.First) == 0 {
		return 0, nil
	}
	counts := make([]int, len(k.First))
	g, ctx := errgroup.WithContext(ctx)
	for i, key := range k.First {
		g.Go(func() error {
			n, err := pb.Node.Provide(ctx, key, k.Reach)
			counts[i] = n
			return err
		})
	}
	g.Go(func() error {
		pb.putNameRecord(ctx, k)
		return nil
	})
	err = g.Wait()
	return slices.Min(counts), err
}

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
		if pb.wordCount.Add(int64(len(k.Words))) <= catalog.WordsMax {
			all.add(k.Words...)
		} else {
			chans.TrySend(pb.wordLimitReached, struct{}{}) // runAnnounceLoop later chooses again which words are announced
		}
		if pb.pairCount.Add(int64(len(k.Pairs))) <= catalog.PairsMax {
			all.add(names.PairKeys(k.Pairs)...)
		}
	}
	err := errors.Join(pb.Node.KeepProviding(all.list...), pb.Node.KeepProvidingIPFS(ipfs.list...))
	stop, outdated := pb.OutdatedKeys(shares)
	if err = errors.Join(err, outdated, pb.Node.StopProviding(stop...)); err != nil {
		pb.Log.Warn("announcing shares failed", "err", err)
	}
}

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
	var shares []catalog.Record
	if id, err := content.FromMultihash(key); err == nil {
		if _, stored, err := pb.Catalog.Replicas.GetStored(id); stored || err != nil {
			return stored, err
		}
		if _, shares, err = pb.Catalog.Files(id); err != nil {
			return false, err
		}
	} else {
		d, err := multihash.Decode(key)
		if err != nil {
			return false, err
		}
		if needed, err := pb.Catalog.NeedsWord([32]byte(d.Digest)); needed || err != nil {
			return needed, err
		}
		if shares, err = pb.Catalog.ByName([32]byte(d.Digest), catalog.LookupMax); err != nil {
			return false, err
		}
		shares = slices.DeleteFunc(shares, func(r catalog.Record) bool { return r.Scope.ByID })
	}
	return slices.ContainsFunc(shares, pb.isSwept), nil
}

// keepAnnouncing renews manifests, and announces the shares whenever the peer enters a network, until ctx ends.
func (pb *Publisher) keepAnnouncing(ctx context.Context) error {
	begun := time.Now()
	if err := pb.Renew(ctx); err != nil {
		return err
	}
	var repeating sync.WaitGroup
	defer repeating.Wait()
	repeating.Go(func() { pb.keepPuttingWithdrawals(ctx) })
	repeating.Go(func() { pb.keepRepeatingRecords(ctx) })
	pb.runAnnounceLoop(ctx, repeatSchedule{last: begun})
	return nil
}

// runAnnounceLoop is the event loop of Run.
func (pb *Publisher) runAnnounceLoop(ctx context.Context, refresh repeatSchedule) {
	clock := time.Tick(clockLook)
	var choose <-chan time.Time // fires when the words to announce must be chosen again; nil: not planned
	var keep debouncer          // fires when package node must get the keys of new shares
	for {
		var err error
		select {
		case <-ctx.Done():
			return
		case <-pb.later.news:
			err = pb.announceSharesConcurrently(ctx, pb.later.takeBatch(laterAtOnce))
		case <-pb.toProvide.news:
			keep.postponeTimer()
		case <-keep.C:
			keep.C = nil
			err = pb.scheduleReannouncingShares(ctx, pb.toProvide.takeBatch(math.MaxInt))
		case <-pb.Node.Changed():
			chans.TrySend(pb.withdrawn, struct{}{})
			err = pb.announceNewestShares(ctx)
		case <-pb.wordLimitReached:
			if choose == nil {
				choose = time.After(chooseWordsAfter)
			}
		case <-choose:
			choose = nil
			err = pb.resetAnnouncedKeys(ctx)
		case now := <-clock:
			due, set := refresh.startRoundIfDue(now)
			if due || set {
				err = pb.Renew(ctx)
			}
			if due {
				chans.TrySend(pb.withdrawn, struct{}{})
				chans.TrySend(pb.roundDue, struct{}{})
			}
		}
		if err != nil && ctx.Err() == nil {
			pb.Log.Warn("announce", "err", err)
		}
	}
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
		if err = errors.Join(err, pairsErr); err != nil {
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

func (pb *Publisher) announceNewestShares(ctx context.Context) error {
	var keys []catalog.Key
	for r, err := range pb.Catalog.SharesAndPins() {
		if err != nil {
			return err
		}
		if pb.asAnnounced(r).IsAnnounced() {
			keys = append(keys, r.Key)
		}
	}
	return pb.announceSharesConcurrently(ctx, keys[max(len(keys)-announceFirst, 0):])
}

const announceParallel = 4

// announceShare announces a share, unless it was removed. It takes at most announceMax. It is not an error if
// no peer was reached.
func (pb *Publisher) announceShare(ctx context.Context, key catalog.Key) error {
	ctx, cancel := context.WithTimeout(ctx, announceMax)
	defer cancel()
	r, ok, err := pb.Catalog.Share(key)
	if err != nil || !ok {
		return err
	}
	k, err := pb.keysWithoutDirFiles(r)
	if err != nil {
		return err
	}
	if _, err := pb.provideAndPutRecord(ctx, k); err != nil {
		pb.Log.Debug("announce", "name", r.Name, "err", err)
	}
	return nil
}

// needsRenewal reports whether the manifest of r has less than half of its lifetime left, or would be refused
// by other peers.
func needsRenewal(r catalog.Record, now time.Time) bool {
	return r.Expires.Sub(now) <= manifest.Life/2 || !isAcceptedSeq(r.Seq, now)
}

// Renew signs this peer's manifests again where necessary. The new signature makes a share the newest one of
// its name. So if there are newer shares of the same name, Renew then signs their manifests again as well,
// and the newest share stays the newest.
func (pb *Publisher) Renew(ctx context.Context) error {
	for r, err := range pb.Catalog.Shares() {
		if err != nil {
			return err
		}
		if ctx.Err() != nil {
			return nil
		}
		if !r.Own || !needsRenewal(r, time.Now()) {
			continue
		}
		if now, ok, err := pb.Catalog.Share(r.Key); err != nil {
			return err
		} else if !ok || !needsRenewal(now, time.Now()) {
			continue // it was renewed together with another share of the same name
		}
		same, err := pb.Catalog.ByName(r.Name.Digest(), catalog.LookupMax)
		if err != nil {
			return err
		}
		same = slices.DeleteFunc(same, func(s catalog.Record) bool { return !s.Own || s.Seq < r.Seq })
		slices.SortFunc(same, func(a, b catalog.Record) int { return cmp.Compare(a.Seq, b.Seq) })
		for _, s := range same {
			if err := pb.renewManifest(s); err != nil {
				return err
			}
		}
	}
	return nil
}
