package catalog

import (
	"bytes"
	"encoding/binary"
	"slices"
	"time"

	"github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"go.etcd.io/bbolt"
)

// The catalog has an index of the words in the names of shares. Searches use this index, and some of its
// words are announced in the DHT. The names of files in shared directories, and unlisted shares, are not in
// the index.

// bucketWords has, for each word of each listable share:
//
//	word digest(32) key(8) → announced(1) { LAN only(1) length(2) peer ID }
//
// announced is 1 if the share may be announced by this word. The fields in braces are an Audience of the share; they are
// repeated if it is for several peers.
var bucketWords = []byte("words")

const (
	// WordsPerName is how many words of one name are announced, the rarest first. The name itself can consist
	// of up to 128 words, or 169 in Chinese.
	WordsPerName = 32
	// WordsMax is how many words of all names are announced, the rarest first. Announcing them in the DHT
	// takes a few hundred lookups every 22 hours.
	WordsMax = 10_000
	// wordCountMax is the maximum number of shares that are counted for one word.
	wordCountMax = 1000
)

// posting is one entry of the index of words.
type posting struct {
	announced bool
	audiences []byte // the results of Audience.keyPrefix, one after the other
}

func (p posting) encode() []byte {
	return append([]byte{encodeBool(p.announced)}, p.audiences...)
}

func decodePosting(v []byte) (p posting) {
	if len(v) == 0 {
		return p
	}
	return posting{announced: v[0] == 1, audiences: v[1:]}
}

// isAnnouncedRegularly reports whether the word is announced regularly in the DHT (the sweep) for this share.
func (p posting) isAnnouncedRegularly() bool {
	return p.announced && len(p.audiences) > 0 && p.audiences[0] == 0
}

// matchesAnyAudience reports whether one of the posting's audiences is in this list of results of Audience.keyPrefix.
func (p posting) matchesAnyAudience(allowed [][]byte) bool {
	for rest := p.audiences; len(rest) >= 3; {
		end := min(3+int(binary.BigEndian.Uint16(rest[1:])), len(rest))
		if slices.ContainsFunc(allowed, func(a []byte) bool { return bytes.Equal(a, rest[:end]) }) {
			return true
		}
		rest = rest[end:]
	}
	return false
}

func indexWords(tx *bbolt.Tx, r Record) error {
	if !r.Listable() {
		return nil
	}
	words := names.IndexWordsAndParts(r.Name)
	if len(words) > WordsPerName {
		cursor := tx.Bucket(bucketWords).Cursor()
		words = names.Rarest(words, func(w string) int { return countPostings(cursor, names.WordDigest(w)) })
	}
	p := posting{announced: true}
	for _, a := range scopeAudiences(r.Scope) {
		p.audiences = append(p.audiences, a.keyPrefix()...)
	}
	for i, w := range words {
		p.announced = i < WordsPerName && !r.Kept
		d := names.WordDigest(w)
		if err := tx.Bucket(bucketWords).Put(append(d[:], r.Key.Bytes()...), p.encode()); err != nil {
			return err
		}
	}
	return nil
}

func unindexWords(tx *bbolt.Tx, r Record) error {
	for _, w := range names.IndexWordsAndParts(r.Name) {
		d := names.WordDigest(w)
		if err := tx.Bucket(bucketWords).Delete(append(d[:], r.Key.Bytes()...)); err != nil {
			return err
		}
	}
	return nil
}

func countPostings(cursor *bbolt.Cursor, digest [32]byte) int {
	return countKeys(cursor, digest[:], wordCountMax)
}

// CountWords returns for each word how many shares have it, up to wordCountMax.
func (c *Catalog) CountWords(words []string) (map[string]int, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (map[string]int, error) {
		counts := map[string]int{}
		cursor := tx.Bucket(bucketWords).Cursor()
		for _, w := range words {
			counts[w] = countPostings(cursor, names.WordDigest(w))
		}
		return counts, nil
	})
}

// WordKeysOf returns the keys of the words by which a share is announced.
func (c *Catalog) WordKeysOf(r Record) ([]multihash.Multihash, error) {
	if !r.Listable() || !r.Swept() {
		return nil, nil
	}
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (keys []multihash.Multihash, _ error) {
		bucket := tx.Bucket(bucketWords)
		for _, w := range names.IndexWordsAndParts(r.Name) {
			d := names.WordDigest(w)
			if decodePosting(bucket.Get(append(d[:], r.Key.Bytes()...))).isAnnouncedRegularly() {
				keys = append(keys, names.KeyOf(d))
			}
		}
		return keys, nil
	})
}

// NeedsWord reports whether the sweep, the regular announcement in the DHT, must include the word with this
// digest.
func (c *Catalog) NeedsWord(digest [32]byte) (bool, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (bool, error) {
		for k, v := range entriesWithPrefix(tx.Bucket(bucketWords), digest[:]) {
			if !decodePosting(v).isAnnouncedRegularly() {
				continue
			}
			if r, _, err := shares.getInTx(tx, k[32:]); err != nil || c.AsAnnounced(r).Swept() {
				return err == nil, err
			}
		}
		return false, nil
	})
}

// HasShareWithWord reports whether a share with the word of this digest matches. Like a search, it reads only the newest
// SearchLooksMax of them. matches must not write to the catalog.
func (c *Catalog) HasShareWithWord(digest [32]byte, matches func(Record) bool) (bool, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (bool, error) {
		looks := 0
		for key := range shareKeysNewestFirst(tx.Bucket(bucketWords), digest[:]) {
			r, _, err := shares.getInTx(tx, key)
			if err != nil || (r.Stage == StageLive && matches(r)) {
				return err == nil, err
			}
			if looks++; looks == SearchLooksMax {
				break
			}
		}
		return false, nil
	})
}

// SweptWords returns the keys of the words for the sweep, which is the regular announcement in the DHT. The
// rarest words come first. If there are more than max words, the others are left out. SweptWords reads the
// whole index.
func (c *Catalog) SweptWords(max int) (keys []multihash.Multihash, err error) {
	withheld := map[Key]bool{}
	for r, err := range c.Shares() {
		if err != nil {
			return nil, err
		}
		if !c.AsAnnounced(r).Swept() {
			withheld[r.Key] = true
		}
	}
	kept := NewTopList(max)
	err = c.db.View(func(tx *bbolt.Tx) error {
		var last [32]byte
		shares := int64(0)
		swept := false
		offer := func() {
			if swept {
				kept.Offer(content.ID(last), -shares)
			}
		}
		for k, v := range entriesWithPrefix(tx.Bucket(bucketWords), nil) {
			if digest := [32]byte(k); digest != last {
				offer()
				last = digest
				shares = 0
				swept = false
			}
			shares++
			if share := Key(binary.BigEndian.Uint64(k[32:])); !withheld[share] {
				swept = swept || decodePosting(v).isAnnouncedRegularly()
			}
		}
		offer()
		return nil
	})
	for _, id := range kept.IDs() {
		keys = append(keys, names.KeyOf(id))
	}
	return keys, err
}

const (
	// SearchLooksMax is the maximum number of shares that one search reads.
	SearchLooksMax = 512
	// searchStepsMax is the maximum number of index entries that one search reads. This takes 5 ms.
	searchStepsMax = 20_000
)

// SearchShares returns up to max shares that match a query and are for one of the given audiences; nil means
// all audiences. It leaves out those that allow refuses.
//
// If the query has alternatives, the results of each alternative are sorted from newest to
// oldest. The result more is true if there may be more results.
func (c *Catalog) SearchShares(q names.Query, to []Audience, allow func(Record) bool, now time.Time, max int) (found []Record, more bool, err error) {
	var allowed [][]byte
	for _, a := range to {
		allowed = append(allowed, a.keyPrefix())
	}
	err = c.db.View(func(tx *bbolt.Tx) error {
		j := wordJoin{tx: tx, steps: searchStepsMax, looks: SearchLooksMax, seen: map[Key]bool{}}
		for _, words := range q.KeyWords() {
			err := j.forEachMatch(words, allowed, func(r Record) bool {
				if !r.Listable() || !r.Expires.After(now) || !q.Match(r.Name, r.Size) || !allow(r) {
					return true
				}
				if len(found) == max {
					more = true
					return false
				}
				found = append(found, r)
				return true
			})
			if err != nil {
				return err
			}
		}
		more = more || j.steps <= 0 || j.looks <= 0
		return nil
	})
	return found, more, err
}

// wordJoin searches for the shares whose names contain all the given words. The index lists the shares of
// each word in the same order, so the search can skip shares that lack one of the words.
type wordJoin struct {
	tx    *bbolt.Tx
	steps int // index entries that may still be read
	looks int // number of shares that the search may still read
	seen  map[Key]bool
}

// forEachMatch calls fn with each share whose name has all the words, newest first, until fn returns false.
func (j *wordJoin) forEachMatch(words []string, allowed [][]byte, fn func(Record) bool) error {
	cursors := make([]wordCursor, len(words))
	for i, w := range words {
		cursors[i] = wordCursor{digest: names.WordDigest(w), Cursor: j.tx.Bucket(bucketWords).Cursor()}
	}
	at := NewestShare
	agreed := 0 // number of consecutive lookups that have found the same share
	for turn := 0; j.steps > 0 && j.looks > 0; turn++ {
		j.steps--
		key, value, ok := cursors[turn%len(cursors)].seekAtOrBefore(at)
		if !ok {
			return nil
		}
		agreed++
		if key != at {
			at = key
			agreed = 1
		}
		if agreed < len(words) {
			continue
		}
		agreed = 0
		if !j.seen[key] && (allowed == nil || decodePosting(value).matchesAnyAudience(allowed)) {
			j.looks--
			r, live, err := shares.getInTx(j.tx, key.Bytes())
			if err != nil {
				return err
			}
			j.seen[key] = true
			if live && r.Stage == StageLive && !fn(r) {
				return nil
			}
		}
		if key == 0 {
			return nil
		}
		at = key - 1
	}
	return nil
}

// wordCursor iterates over the shares that have a given word in their names, newest first.
type wordCursor struct {
	*bbolt.Cursor
	digest [32]byte
}

// seekAtOrBefore returns the newest share whose key is not higher than the parameter key.
func (c *wordCursor) seekAtOrBefore(key Key) (at Key, value []byte, ok bool) {
	want := append(c.digest[:], key.Bytes()...)
	k, v := c.Seek(want)
	switch {
	case k == nil:
		k, v = c.Last()
	case !bytes.Equal(k, want):
		k, v = c.Prev()
	}
	if !bytes.HasPrefix(k, c.digest[:]) {
		return 0, nil, false
	}
	return Key(binary.BigEndian.Uint64(k[32:])), v, true
}
