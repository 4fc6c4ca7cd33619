package saving

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"hash/crc32"
	"io"
	"math/bits"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/copies"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// A proof says that an entry of a saved directory was on the disk with a content. It holds for as long as a file keeps its
// identity, so an outdated proof is harmless, and a lost one only costs a reading.
//
// The file of proofs has a line with proofsHead as JSON. Then follow the proofs, sorted by the hash of their paths, and a
// CRC-32 of all that. A proof is a copies.Key of the local path, a byte for the kind, and a disk.Identity.

const (
	proofsFormat = 1
	proofLen     = len(copies.Key{}) + 1 + disk.IdentityLen
)

// proofKind is stored, so new values are only appended.
type proofKind byte

const (
	proofOfFile proofKind = iota
	proofOfLink           // its content is symlinks.VersionOf, and it needs no identity
	proofOfDir            // of one that has its own entry in the listing
)

type proof struct {
	key      copies.Key
	kind     proofKind
	identity disk.Identity
}

func newProof(local string, kind proofKind, id content.ID, identity disk.Identity) proof {
	return proof{copies.NewKey(names.Path(local), id), kind, identity}
}

func (p *proof) pathHash() uint64 { return binary.BigEndian.Uint64(p.key[:]) }

func compareProofs(a, b proof) int { return cmp.Compare(a.pathHash(), b.pathHash()) }

// proofsHead describes the download that has written the proofs.
type proofsHead struct {
	Format int        `json:"format"`
	ID     content.ID `json:"id,omitzero"`    // of the kept listing
	Attrs  content.ID `json:"attrs,omitzero"` // of the kept attributes
	Count  int        `json:"count"`

	// IsComplete is true if each entry of that version has a proof. The totals are those of its Tree.
	IsComplete bool  `json:"complete,omitempty"`
	Files      int64 `json:"files"`
	Size       int64 `json:"size"`
	LinkedSize int64 `json:"linked_size,omitempty"`
}

// proofs are those of one directory. The zero value proves nothing.
type proofs struct {
	proofsHead
	all []proof // sorted by compareProofs

	// firstWith has, for each value of the first bits of a path's hash, the index of the first proof with at least that value. A
	// binary search would wait for the memory at each step.
	firstWith []int32
	shift     int // leaves those bits
}

func (ps *proofs) buildIndex() {
	used := bits.Len(uint(len(ps.all)))
	ps.shift = 64 - used
	ps.firstWith = make([]int32, 0, 1<<used+1)
	for i := range ps.all {
		for uint64(len(ps.firstWith)) <= ps.all[i].pathHash()>>ps.shift {
			ps.firstWith = append(ps.firstWith, int32(i))
		}
	}
	for len(ps.firstWith) < cap(ps.firstWith) {
		ps.firstWith = append(ps.firstWith, int32(len(ps.all)))
	}
}

// find returns the index of the proof that has the path of p, or -1.
func (ps *proofs) find(p proof) int {
	if len(ps.all) == 0 {
		return -1
	}

	hash := p.pathHash()
	first := hash >> ps.shift
	for i := ps.firstWith[first]; i < ps.firstWith[first+1]; i++ {
		if ps.all[i].pathHash() == hash {
			return int(i)
		}
	}
	return -1
}

func (ps *proofs) writeTo(w io.Writer) error {
	head := ps.proofsHead
	head.Format = proofsFormat
	head.Count = len(ps.all)

	sum := crc32.NewIEEE()
	out := bufio.NewWriterSize(io.MultiWriter(w, sum), 64<<10)
	if err := json.NewEncoder(out).Encode(head); err != nil {
		return err
	}
	for _, p := range ps.all {
		line := append(append(out.AvailableBuffer(), p.key[:]...), byte(p.kind))
		out.Write(p.identity.Append(line)) // Flush returns the error
	}
	if err := out.Flush(); err != nil {
		return err
	}

	_, err := w.Write(sum.Sum(nil))
	return err
}

var errBadProofs = errors.New("the proofs are damaged, or of a later format")

// readProofs reads a file that has this size.
func readProofs(r io.Reader, size int64) (ps proofs, _ error) {
	sum := crc32.NewIEEE()
	in := bufio.NewReaderSize(io.TeeReader(io.LimitReader(r, size-crc32.Size), sum), 64<<10)
	line, err := in.ReadSlice('\n')
	if err != nil || json.Unmarshal(line, &ps.proofsHead) != nil || ps.Format != proofsFormat {
		return proofs{}, errBadProofs
	}
	rest := size - crc32.Size - int64(len(line))
	if rest%int64(proofLen) != 0 || rest/int64(proofLen) != int64(ps.Count) {
		return proofs{}, errBadProofs
	}

	ps.all = make([]proof, ps.Count)
	var encoded [proofLen]byte
	for i := range ps.all {
		if _, err := io.ReadFull(in, encoded[:]); err != nil {
			return proofs{}, err
		}
		kindAt := len(copies.Key{})
		ps.all[i] = proof{copies.Key(encoded[:]), proofKind(encoded[kindAt]), disk.DecodeIdentity(encoded[kindAt+1:])}
	}

	var stored [crc32.Size]byte
	if _, err := io.ReadFull(r, stored[:]); err != nil || !bytes.Equal(stored[:], sum.Sum(nil)) {
		return proofs{}, errBadProofs
	}

	ps.buildIndex()
	return ps, nil
}
