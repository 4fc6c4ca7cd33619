package manifest

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// The manifest of a name is also stored in the DHTs, as a value record, so that other peers find it while the
// publisher is offline; see cli/manual/protocols-discovery.md. While the publisher is online, it publishes
// the record again regularly. The record expires with the manifest, after 30 days.
//
// Shares for one peer and unlisted shares have no such record, because DHT servers can read the records that
// they store. LAN-only shares have a record in the DHT of the local network.

// Namespace is the first component of the keys of value records.
const Namespace = "p2pshare"

// RecordMax is the maximum length in bytes of a value record in the DHT. A manifest with four mirrors of the
// longest URLs fits.
const RecordMax = 16 << 10

// Validator checks value records for the node. It uses this machine's clock.
type Validator struct{}

// Validate returns an error for a value that is invalid for key.
func (Validator) Validate(key string, value []byte) error {
	publisher, digest, err := parseKey(key)
	if err != nil {
		return err
	}
	_, err = OpenRecord(publisher, digest, value, time.Now())
	return err
}

// Select returns the index of the best of several valid values: the one with the highest sequence number. If
// several have the same number, the one whose bytes sort last is the best, so that all servers keep the same
// value.
func (Validator) Select(key string, values [][]byte) (int, error) {
	best := -1
	bestSeq := int64(0)
	for i, v := range values {
		e, err := node.DecodeEnvelope(v)
		if err != nil {
			continue
		}
		w, err := openManifestOrWithdrawal(e, time.Now())
		if err != nil {
			continue
		}
		if best < 0 || w.Manifest.Seq > bestSeq || (w.Manifest.Seq == bestSeq && bytes.Compare(v, values[best]) > 0) {
			best = i
			bestSeq = w.Manifest.Seq
		}
	}
	if best < 0 {
		return 0, errBadRecord
	}
	return best, nil
}

var errBadRecord = errors.New("bad value record")

// Key returns the key of a publisher's value record for the name with this digest.
func Key(publisher peer.ID, digest [sha256.Size]byte) string {
	return "/" + Namespace + "/" + publisher.String() + "/" + hex.EncodeToString(digest[:])
}

// parseKey parses a key in the form that the function Key returns. It refuses other spellings of the same
// key, because a record has only one key.
func parseKey(key string) (publisher peer.ID, digest [sha256.Size]byte, err error) {
	rest, ok := strings.CutPrefix(key, "/"+Namespace+"/")
	who, hexDigest, ok2 := strings.Cut(rest, "/")
	if !ok || !ok2 || len(hexDigest) != 2*sha256.Size {
		return "", digest, fmt.Errorf("%w: malformed key", errBadRecord)
	}
	publisher, err = names.DecodePeerID(who)
	if err != nil {
		return "", digest, fmt.Errorf("%w: no device ID in the key", errBadRecord)
	}
	if _, err := hex.Decode(digest[:], []byte(hexDigest)); err != nil || Key(publisher, digest) != key {
		return "", digest, fmt.Errorf("%w: malformed key", errBadRecord)
	}
	return publisher, digest, nil
}

// NameRecord is what a publisher has stored in the DHT for a name: a manifest, or the withdrawal of the name. For a
// withdrawal, Manifest has only the name, the publisher, the sequence number and the times.
type NameRecord struct {
	Manifest  report.Manifest
	Envelope  node.Envelope
	Withdrawn bool
}

func openManifestOrWithdrawal(e node.Envelope, now time.Time) (NameRecord, error) {
	m, err := Open(e, now)
	if !errors.Is(err, node.ErrBadEnvelope) {
		return NameRecord{Manifest: m, Envelope: e}, err
	}
	w, err := OpenWithdrawal(e, now)
	m = report.Manifest{V: w.V, Name: w.Name, Publisher: w.Publisher, Seq: w.Seq, Issued: w.Issued, Expires: w.Expires}
	return NameRecord{Manifest: m, Envelope: e, Withdrawn: true}, err
}

// OpenRecord verifies a value record at time now. The record must be signed by the given publisher, and be
// for the name with this digest.
func OpenRecord(publisher peer.ID, digest [sha256.Size]byte, value []byte, now time.Time) (NameRecord, error) {
	bad := func(err error) (NameRecord, error) { return NameRecord{}, fmt.Errorf("%w: %w", errBadRecord, err) }
	if len(value) > RecordMax {
		return bad(fmt.Errorf("%d bytes, more than %d", len(value), RecordMax))
	}
	e, err := node.DecodeEnvelope(value)
	if err != nil {
		return bad(err)
	}
	if e.Sender != publisher {
		return bad(errors.New("signed by another than its key names"))
	}
	if !bytes.Equal(e.Encode(), value) {
		return bad(errors.New("not in the one spelling of its envelope"))
	}
	w, err := openManifestOrWithdrawal(e, now)
	if err != nil {
		return bad(err)
	}
	if w.Manifest.Name.Digest() != digest {
		return bad(errors.New("of another name than its key"))
	}
	return w, nil
}

// NameRecordKey returns the key for a publisher's name in the IPFS DHT. Peers announce it if they have the content
// that the publisher shares under this name. It is the multihash of SHA-256("p2pshare/publisher/1", 00, the
// 32 bytes of the name's digest, the peer ID).
func NameRecordKey(publisher peer.ID, name names.Name) multihash.Multihash {
	digest := name.Digest()
	return names.KeyOf(sha256.Sum256(slices.Concat([]byte("p2pshare/publisher/1\x00"), digest[:], []byte(publisher))))
}

// Withdrawal is signed by a publisher when it stops sharing a name. It replaces the value record of the name,
// which would otherwise lead to the content for weeks. It revokes all manifests with a lower sequence number,
// and expires with the last of them. Its envelope has the kind "name".
type Withdrawal struct {
	V         int        `json:"v"` // 1
	Name      names.Name `json:"name"`
	Publisher peer.ID    `json:"publisher"` // the sender of the envelope
	Seq       int64      `json:"seq"`       // one more than the sequence number of the last manifest
	Issued    time.Time  `json:"issued"`
	Expires   time.Time  `json:"expires"`
	Withdrawn bool       `json:"withdrawn"` // true
}

// Withdraw signs a withdrawal for the name of m, at time now.
func Withdraw(m report.Manifest, key crypto.PrivKey, now time.Time) (node.Envelope, error) {
	body, err := json.Marshal(Withdrawal{V: version, Name: m.Name, Publisher: m.Publisher, Seq: m.Seq + 1,
		Issued: now.UTC().Truncate(time.Second), Expires: m.Expires, Withdrawn: true})
	if err != nil {
		return node.Envelope{}, err
	}
	return node.Seal(key, node.KindName, body)
}

// OpenWithdrawal is like Open, but for a withdrawal. now is the present time. The error matches
// ErrBadManifest or node.ErrBadEnvelope.
func OpenWithdrawal(e node.Envelope, now time.Time) (w Withdrawal, err error) {
	if err := verifyAndDecodeEnvelope(e, node.KindName, &w); err != nil {
		return w, err
	}
	reason := whyNameOrSeqInvalid(w.Name, w.Seq)
	if reason == "" && !w.Withdrawn {
		reason = "it withdraws nothing"
	}
	if reason != "" {
		return w, fmt.Errorf("%w: %s", ErrBadManifest, reason)
	}
	return w, checkTimes(w.Seq, w.Issued, w.Expires, now)
}
