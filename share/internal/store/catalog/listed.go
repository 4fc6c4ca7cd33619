package catalog

import (
	"bytes"
	"cmp"
	"container/heap"
	"encoding/binary"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
	"go.etcd.io/bbolt"
)

// Audience is a set of peers that may know of a share. The index of listed shares has a separate range of
// keys for each audience.
type Audience struct {
	LAN bool    // true if only peers on the local network may know of the share
	To  peer.ID // the only peer that may know of the share; empty: everybody
}

// scopeAudiences returns the audiences that may know of a share.
func scopeAudiences(s report.Scope) []Audience {
	if s.To == "" {
		return []Audience{{LAN: s.LANOnly}}
	}
	var all []Audience
	for _, p := range s.People() {
		all = append(all, Audience{s.LANOnly, p})
	}
	return all
}

// keyPrefix returns the beginning of the audience's keys in the index. It is never the beginning of another
// audience's keys.
func (a Audience) keyPrefix() []byte {
	b := binary.BigEndian.AppendUint16([]byte{encodeBool(a.LAN)}, uint16(len(a.To)))
	return append(b, a.To...)
}

// audienceIndexKeys returns the keys of a share in the index, one for each audience.
func audienceIndexKeys(r Record) (keys [][]byte) {
	for _, a := range scopeAudiences(r.Scope) {
		keys = append(keys, append(a.keyPrefix(), r.Key.Bytes()...))
	}
	return keys
}

func indexAudiencesAndWords(tx *bbolt.Tx, r Record) error {
	if !r.Listable() {
		return nil
	}
	value := binary.BigEndian.AppendUint64(nil, uint64(r.Expires.Unix()))
	value = append(value, encodeLimits(r.Share)...)
	for _, key := range audienceIndexKeys(r) {
		if err := tx.Bucket(bucketListed).Put(key, value); err != nil {
			return err
		}
	}
	return indexWords(tx, r)
}

// encodeLimits returns the commands of a share, and the networks of its area on a second line.
func encodeLimits(s report.Share) string {
	commands := strings.Join(s.Term.Commands, " ")
	if s.Area.IsZero() {
		return commands
	}
	return commands + "\n" + s.Area.Networks
}

func decodeLimits(text string) report.Share {
	commands, networks, _ := strings.Cut(text, "\n")
	return report.Share{Term: report.Term{Commands: strings.Fields(commands)}, Area: report.Area{Networks: networks}}
}

func unindexAudiencesAndWords(tx *bbolt.Tx, r Record) error {
	if err := deleteKeys(tx.Bucket(bucketListed), audienceIndexKeys(r)); err != nil {
		return err
	}
	return unindexWords(tx, r)
}

// buildIndexIfMissing creates the bucket of an index, and calls add for each live share. It does nothing if the bucket exists.
func buildIndexIfMissing(tx *bbolt.Tx, bucket []byte, add func(*bbolt.Tx, Record) error) error {
	if tx.Bucket(bucket) != nil {
		return nil
	}
	if _, err := tx.CreateBucket(bucket); err != nil {
		return err
	}
	return tx.Bucket(bucketShares).ForEach(func(k, v []byte) error {
		r, err := decodeShare(k, v)
		if err != nil || r.Stage != StageLive {
			return err
		}
		return add(tx, r)
	})
}

// NewestShare is higher than the key of any share.
const NewestShare Key = math.MaxUint64

// ListedBefore returns the newest listed share that is for one of these audiences and has a lower key than
// the given one. ok is false if there is none. The caller must check whether the manifest of the share has
// expired.
func (c *Catalog) ListedBefore(to []Audience, before Key) (r Record, ok bool, err error) {
	err = c.db.View(func(tx *bbolt.Tx) error {
		cursor := tx.Bucket(bucketListed).Cursor()
		var newest []byte
		for _, a := range to {
			prefix := a.keyPrefix()
			k, _ := seekBefore(cursor, append(prefix, before.Bytes()...))
			if bytes.HasPrefix(k, prefix) && bytes.Compare(k[len(prefix):], newest) > 0 {
				newest = k[len(prefix):]
			}
		}
		if newest == nil {
			return nil
		}
		r, _, err = shares.getInTx(tx, newest)
		r.Key = Key(binary.BigEndian.Uint64(newest))
		ok = err == nil
		return err
	})
	return r, ok, err
}

// CountListed returns the number of shares that are listed for the given audiences at time now, up to max. It
// reads only keys and expiry dates, so that counting 10,000 shares takes a quarter of a millisecond. The function
// allow decides about shares that end with a command or have an area, and gets only these fields and Scope.LANOnly.
func (c *Catalog) CountListed(to []Audience, allow func(report.Share) bool, now time.Time, max int) (int, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (n int, _ error) {
		cursor := tx.Bucket(bucketListed).Cursor()
		for _, a := range to {
			isServed := map[string]bool{"": true} // by the result of encodeLimits, which most shares have in common
			prefix := a.keyPrefix()
			for k, v := cursor.Seek(prefix); n < max && bytes.HasPrefix(k, prefix); k, v = cursor.Next() {
				expires := int64(binary.BigEndian.Uint64(v))
				limits := v[8:]
				if _, isKnown := isServed[string(limits)]; !isKnown {
					share := decodeLimits(string(limits))
					share.Scope.LANOnly = a.LAN
					isServed[string(limits)] = allow(share)
				}
				if isServed[string(limits)] && expires >= now.Unix() {
					n++
				}
			}
		}
		return n, nil
	})
}

// The recorded files of a shared directory include its listing and its attributes, which are stored in the
// data directory. When the data directory is moved, or restored to another path, the recorded paths of these
// files have to be changed.

// listingAt is the file that stores a directory's listing or attributes, if the catalog has an outdated path
// for it.
type listingAt struct {
	share    Key
	old, now string
}

// misplacedListings returns the files in which the listing and the attributes of a share are stored, if the
// catalog records them in another directory than dir.
func misplacedListings(tx *bbolt.Tx, r Record, dir string) (all []listingAt) {
	for _, id := range []content.ID{r.ID, r.Attrs} {
		now := filepath.Join(dir, id.Hex())
		if id.IsZero() || tx.Bucket(bucketFiles).Get(append(r.Key.Bytes(), now...)) != nil {
			continue
		}
		prefix := contentKey(id, r.Key, "")
		for k := range entriesWithPrefix(tx.Bucket(bucketContents), prefix) {
			if old := string(k[len(prefix):]); filepath.Base(old) == id.Hex() && filepath.Base(filepath.Dir(old)) == filepath.Base(dir) {
				all = append(all, listingAt{r.Key, old, now})
				break
			}
		}
	}
	return all
}

// updateListingPaths corrects the recorded paths of listings after the data directory has moved.
func (c *Catalog) updateListingPaths(all []listingAt) error {
	for batch := range slices.Chunk(all, BatchMax) {
		err := c.db.Update(func(tx *bbolt.Tx) error {
			for _, l := range batch {
				f, err := decodeFileRecord(tx.Bucket(bucketFiles).Get(append(l.share.Bytes(), l.old...)))
				if err != nil {
					return err
				}
				if _, err := changeFileRecords(tx, l.share, []HashedFile{{Path: l.now, Record: f}}, []string{l.old}); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

type sizedID struct {
	id   content.ID
	size int64
}

type sizedHeap []sizedID

func (h sizedHeap) Len() int           { return len(h) }
func (h sizedHeap) Less(i, j int) bool { return h[i].size < h[j].size }
func (h sizedHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *sizedHeap) Push(x any)        { *h = append(*h, x.(sizedID)) }
func (h *sizedHeap) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}

// FilesAnnouncedMax is the maximum number of files of one directory that are announced by ID. The largest
// files are chosen.
const FilesAnnouncedMax = 10_000

// TopList keeps the IDs of the largest files and directories that were passed to Offer, without duplicates.
type TopList struct {
	max  int
	heap sizedHeap
	seen map[content.ID]bool
}

func NewTopList(max int) *TopList { return &TopList{max: max, seen: map[content.ID]bool{}} }

// Offer adds a content ID if its size is one of the largest.
func (l *TopList) Offer(id content.ID, size int64) {
	if l.seen[id] || (len(l.heap) == l.max && size <= l.heap[0].size) {
		return
	}
	if len(l.heap) == l.max {
		delete(l.seen, heap.Pop(&l.heap).(sizedID).id)
	}
	l.seen[id] = true
	heap.Push(&l.heap, sizedID{id, size})
}

// IDs returns the content IDs, the largest size first.
func (l *TopList) IDs() []content.ID {
	slices.SortFunc(l.heap, func(a, b sizedID) int { return cmp.Compare(b.size, a.size) })
	ids := make([]content.ID, len(l.heap))
	for i, s := range l.heap {
		ids[i] = s.id
	}
	return ids
}
