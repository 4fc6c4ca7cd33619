package catalog

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// The buckets of the replica store (integers big-endian):
//
//	holds    content ID(32)                → ReplicaRecord  the requested replicas, and their progress
//	parts    replica ID(32) content ID(32) → PartRecord     the files of a replica, including the listing of a directory
//	stored   content ID(32)                → StoredRecord   the files in the store
//	damaged  content ID(32) group(8)       → ""             damaged chunk groups
//	store    "used"                        → Bytes(8) Cost(8), the Charge of all stored files
//	removed  content ID(32)                → ""             files that are being deleted; see bucketRemoved
//	doubtful content ID(32) base ID(32)    → ""             files of chains that may have to go; see bucketDoubtful
//
// This peer keeps replicas for groups, and a part is one file of a replica. The outboards of
// stored files are in the same bucket as the outboards of shared files.
var (
	bucketReplicas = []byte("holds")
	bucketParts    = []byte("parts")
	bucketStored   = []byte("stored")
	bucketDamaged  = []byte("damaged")
	bucketStore    = []byte("store")

	keyUsed = []byte("used")
)

// ReplicaStage is the progress of creating or removing a replica. The numbers are stored on the disk,
// so they must not change.
type ReplicaStage byte

const (
	ReplicaFetching ReplicaStage = 1
	ReplicaComplete ReplicaStage = 2
	ReplicaDropping ReplicaStage = 3
)

// ReplicaRecord describes a replica that this peer keeps for groups.
type ReplicaRecord struct {
	Stage    ReplicaStage
	Kind     names.Kind
	Adopted  bool
	Size     int64 // see report.Held
	Files    int64 // 0 for a file that was found in the store without a record; see Replicas.Recover
	Bytes    int64 // total size of the files that are already in the store
	Verified int64 // time of the last verification in Unix nanoseconds
}

const (
	replicaRecordVersion = 1
	replicaRecordLen     = 4 + 4*8
)

func (r ReplicaRecord) encode() []byte {
	b := make([]byte, 4, replicaRecordLen)
	b[0], b[1], b[2] = replicaRecordVersion, byte(r.Stage), 1
	if r.Kind == names.KindDir {
		b[2] = 2
	}
	b[3] = encodeBool(r.Adopted)
	for _, v := range []int64{r.Size, r.Files, r.Bytes, r.Verified} {
		b = binary.BigEndian.AppendUint64(b, uint64(v))
	}
	return b
}

func decodeReplicaRecord(b []byte) (ReplicaRecord, error) {
	if len(b) != replicaRecordLen || b[0] != replicaRecordVersion {
		return ReplicaRecord{}, fmt.Errorf("catalog: replica record of %d bytes is not of version %d", len(b), replicaRecordVersion)
	}
	r := ReplicaRecord{Stage: ReplicaStage(b[1]), Kind: names.KindFile, Adopted: b[3] == 1}
	if b[2] == 2 {
		r.Kind = names.KindDir
	}
	for i, v := range []*int64{&r.Size, &r.Files, &r.Bytes, &r.Verified} {
		*v = int64(binary.BigEndian.Uint64(b[4+8*i:]))
	}
	if r.Stage < ReplicaFetching || r.Stage > ReplicaDropping || b[2] < 1 || b[2] > 2 || b[3] > 1 ||
		r.Size < 0 || r.Files < 0 || r.Bytes < 0 {
		return ReplicaRecord{}, errors.New("catalog: replica record makes no sense")
	}
	return r, nil
}

// PartRecord describes one file of a replica.
type PartRecord struct {
	There bool // true if the file is in the store; StoredRecord.Refs then counts this replica
	Size  int64
}

func (p PartRecord) encode() []byte {
	return binary.BigEndian.AppendUint64([]byte{encodeBool(p.There)}, uint64(p.Size))
}

func decodePartRecord(b []byte) (PartRecord, error) {
	if len(b) != 9 || b[0] > 1 {
		return PartRecord{}, fmt.Errorf("catalog: part record of %d bytes", len(b))
	}
	p := PartRecord{There: b[0] == 1, Size: int64(binary.BigEndian.Uint64(b[1:]))}
	if content.CheckSize(p.Size) != nil {
		return PartRecord{}, errors.New("catalog: part record makes no sense")
	}
	return p, nil
}

// StoredRecord describes a file in the replica store.
type StoredRecord struct {
	Size int64
	Refs int64 // number of replicas that contain the file; 0 until a released content has left its chain

	Patch     PatchRecord
	Dependent content.ID // the content that is stored as a patch of this one; zero: none
}

// The second form is for a content in a chain; see patches.go.
const (
	storedRecordLen  = 16
	chainedRecordLen = storedRecordLen + 16 + 2*32
)

func (s StoredRecord) encode() []byte {
	b := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, uint64(s.Size)), uint64(s.Refs))
	if !s.IsInChain() {
		return b
	}
	b = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, uint64(s.Patch.Bytes)), uint64(s.Patch.Spans))
	return append(append(b, s.Patch.Base[:]...), s.Dependent[:]...)
}

func decodeStoredRecord(b []byte) (StoredRecord, error) {
	if len(b) != storedRecordLen && len(b) != chainedRecordLen {
		return StoredRecord{}, fmt.Errorf("catalog: stored record of %d bytes", len(b))
	}
	readNumber := func(at int) int64 { return int64(binary.BigEndian.Uint64(b[at:])) }
	s := StoredRecord{Size: readNumber(0), Refs: readNumber(8)}
	if len(b) == chainedRecordLen {
		s.Patch = PatchRecord{Bytes: readNumber(16), Spans: readNumber(24), Base: content.ID(b[32:64])}
		s.Dependent = content.ID(b[64:])
	}
	if content.CheckSize(s.Size) != nil || s.Refs < 0 || s.Patch.Bytes < 0 || s.Patch.Spans < 0 ||
		s.IsInChain() != (len(b) == chainedRecordLen) {
		return StoredRecord{}, errors.New("catalog: stored record makes no sense")
	}
	return s, nil
}

// Charge is the size of stored files: Bytes is the size of their data, and Cost the disk space that they use,
// with all overhead.
type Charge struct{ Bytes, Cost int64 }

const (
	// storeBlock is the common block size of file systems, to which the size of a file is rounded up.
	storeBlock = 4096
	// StoreRecord is the approximate overhead of one file in the catalog and the file system.
	StoreRecord = 512
)

func ChargeOf(size int64) Charge { return chargeFile(size, size) }

func chargeFile(size, contentSize int64) Charge {
	cost := StoreRecord + (size+storeBlock-1)/storeBlock*storeBlock
	if groups := content.GroupCount(contentSize); groups > 1 {
		cost += 32 * groups
	}
	return Charge{size, cost}
}

func (c Charge) Plus(d Charge) Charge { return Charge{c.Bytes + d.Bytes, c.Cost + d.Cost} }

func (c Charge) Minus(d Charge) Charge { return Charge{c.Bytes - d.Bytes, c.Cost - d.Cost} }

// AtMost returns the smaller Bytes and the smaller Cost of c and d.
func (c Charge) AtMost(d Charge) Charge {
	return Charge{min(c.Bytes, d.Bytes), min(c.Cost, d.Cost)}
}

// Excess returns by how many bytes the charge is above a quota. The cost may be a little above it.
func (c Charge) Excess(quota int64) int64 {
	return report.Usage{Used: c.Bytes, Overhead: c.Cost - c.Bytes, Quota: quota}.Excess()
}
