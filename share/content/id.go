// Package content computes and verifies content IDs. It defines the ID of a file, its outboard, and how to
// check a part of the file against the ID. It does no I/O: reading files, parallel hashing and downloads are
// left to the callers.
//
// # The tree
//
// A content ID is the BLAKE3-256 of the whole content, so it equals the output of b3sum. BLAKE3 is a tree
// over chunks of 1 KiB. This package combines them to chunk groups of 256 KiB, which are complete subtrees
// (the last may be shorter), and stores only the groups' chaining values. This list is the outboard. Merging
// it upward gives the root, which is the content ID. With a verified outboard, each group can be verified on
// its own, in any order and from any source.
//
//	content   | group 0 | group 1 | group 2 | group 3 | group 4 |   256 KiB each
//	outboard  |   cv0   |   cv1   |   cv2   |   cv3   |   cv4   |   32 bytes each
//	               \      /            \      /           |
//	                  P                    P              |
//	                    \________P________/               |
//	                              \________ID_____________/
//
// To compute an ID:
//
//	o := content.NewOutboard(size)
//	for i := range o.Groups() {
//		o.SetGroup(i, group(i)) // in any order, from any goroutine
//	}
//	id := o.ID()
//
// To verify downloaded content:
//
//	o, err := content.ParseOutboard(size, list)
//	err = o.Verify(id)
//	err = o.VerifyGroup(i, group(i)) // the last group first: it proves the size
//
// # Encoding
//
// An outboard consists of the groups' chaining values, 32 bytes each, without a header. That is 128 KiB per
// GiB of content. The size is sent separately. Content of one group has no chaining value below its root, so
// the only entry of its outboard is the content ID itself. Such an outboard need not be downloaded: use
// ParseOutboard(size, id[:]).
//
// The outboard of content above 64 GiB (TwoLevel) is fetched in two levels: first the chaining values of its
// segments, which are the 1 GiB subtrees (VerifySegments), then the groups of each segment (VerifySegment).
// The encoding is the same at both levels.
//
// # What proves the size
//
// A list that merges to the ID does not prove the size that was sent with it, because a node of the tree does
// not contain its height. For example, the two parents [P(0,1), P(2,3)] of content with four groups also
// merge to its ID, so they look like a list for content of two groups. The last group proves the size: each
// chunk is hashed with its position and length, so the last entry of the list matches the last group only if
// the content ends there. Treat the size as unproven until Verify has accepted the list and VerifyGroup the
// last group. A wrong size does not affect groups that were already accepted: each verified group belongs to
// the content, even if other entries of the list are wrong.
//
// Source: O'Connor, Aumasson, Neves, Wilcox-O'Hearn, "BLAKE3", §2.1 (the tree), §2.4 and §2.5 (chunk and
// parent chaining values).
package content

import (
	"encoding/hex"
	"errors"
	"fmt"
	"strings"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"
)

// ErrInvalidID reports text or a multihash that is not a content ID. The error text lists the accepted forms.
var ErrInvalidID = errors.New("not a content ID")

// prefix is the beginning of an ID in text form.
const prefix = "b3:"

// textMax is more than the length of any valid ID as text, which is at most 289 characters (a CID in
// multibase base2). Longer text is rejected without decoding, because some multibase decoders take quadratic
// time.
const textMax = 512

// An ID is a content ID: the BLAKE3-256 of the whole content. Equal IDs mean equal bytes. The zero ID means
// "no content".
type ID [32]byte

// Parse reads an ID in one of three forms:
//
//   - "b3:" and 64 hex digits in either case;
//   - 64 hex digits alone;
//   - a CIDv1 of the raw codec with a BLAKE3-256 multihash, in any multibase
//     (bafkr4i… in base32).
//
// Spaces around s are not removed. The error wraps ErrInvalidID. It is one line with the beginning of s and
// the accepted forms.
func Parse(s string) (ID, error) {
	digits := strings.TrimPrefix(s, prefix)
	if id, ok := fromHex(digits); ok {
		return id, nil
	}
	if len(digits) != len(s) {
		return ID{}, invalidIDError(s, "b3: needs 64 hex digits after it")
	}
	if len(s) > textMax {
		return ID{}, invalidIDError(s, "too long")
	}
	c, err := cid.Decode(s)
	if err != nil {
		return ID{}, invalidIDError(s, "neither hex nor a CID")
	}
	if c.Type() != cid.Raw {
		return ID{}, invalidIDError(s, "a CID of another codec than raw")
	}
	id, err := FromMultihash(c.Hash())
	if err != nil {
		return ID{}, invalidIDError(s, "a CID of another hash than BLAKE3-256")
	}
	return id, nil
}

func fromHex(digits string) (id ID, ok bool) {
	if len(digits) != hex.EncodedLen(len(id)) {
		return ID{}, false
	}
	if _, err := hex.Decode(id[:], []byte(digits)); err != nil {
		return ID{}, false
	}
	return id, true
}

func invalidIDError(s, reason string) error {
	return fmt.Errorf("%.80q is %w: %s; want b3: and 64 hex digits, or a CIDv1 of raw bytes and BLAKE3-256 (bafkr4i…)", s, ErrInvalidID, reason)
}

// FromMultihash returns the ID in mh, which must be a 32-byte BLAKE3 multihash (code 0x1e). Otherwise the
// error wraps ErrInvalidID. mh is not retained.
func FromMultihash(mh multihash.Multihash) (ID, error) {
	d, err := multihash.Decode(mh)
	if err != nil {
		return ID{}, fmt.Errorf("multihash %.40x is %w: %v", []byte(mh), ErrInvalidID, err)
	}
	if d.Code != multihash.BLAKE3 || d.Length != len(ID{}) {
		return ID{}, fmt.Errorf("multihash %.40x is %w: want BLAKE3 (0x1e) of 32 bytes", []byte(mh), ErrInvalidID)
	}
	return ID(d.Digest), nil
}

// String returns the canonical text form: "b3:" and 64 lower-case hex digits.
func (id ID) String() string { return prefix + id.Hex() }

// Hex returns the 64 lower-case hex digits, as b3sum prints them.
func (id ID) Hex() string { return hex.EncodeToString(id[:]) }

// Short returns the first 8 hex digits, for users and logs. Do not identify content by them, because
// collisions are easy to make.
func (id ID) Short() string { return hex.EncodeToString(id[:4]) }

// CID returns the CIDv1 with the raw codec in base32: bafkr4i and 52 more characters.
func (id ID) CID() string { return cid.NewCidV1(cid.Raw, id.Multihash()).String() }

// Multihash returns 34 bytes in a new slice: 0x1e, 0x20 and the ID. Providers of the content are found in the
// DHT under this key.
func (id ID) Multihash() multihash.Multihash {
	mh := make(multihash.Multihash, 0, 2+len(id))
	mh = append(mh, multihash.BLAKE3, byte(len(id)))
	return append(mh, id[:]...)
}

// IsZero reports whether id is the zero ID, which means "no content". Empty content has a different ID,
// b3:af1349b9….
func (id ID) IsZero() bool { return id == ID{} }

// MarshalText returns String. The error is always nil.
func (id ID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText reads only the form that MarshalText writes, so that an ID has a single form in hashed or
// signed documents. Use Parse for user input. The error wraps ErrInvalidID and leaves id unchanged.
func (id *ID) UnmarshalText(text []byte) error {
	digits, ok := strings.CutPrefix(string(text), prefix)
	parsed, valid := fromHex(digits)
	if !ok || !valid || parsed.Hex() != digits {
		return fmt.Errorf("%.80q is %w: want b3: and 64 lower-case hex digits", text, ErrInvalidID)
	}
	*id = parsed
	return nil
}
