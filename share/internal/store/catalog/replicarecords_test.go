package catalog

import (
	"fmt"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
)

var chainedRecord = StoredRecord{Size: 6, Refs: 7, Patch: PatchRecord{Bytes: 8, Spans: 9, Base: content.ID{10}}, Dependent: content.ID{11}}

func FuzzStoreRecords(f *testing.F) {
	f.Add(ReplicaRecord{Stage: ReplicaComplete, Kind: names.KindDir, Adopted: true, Size: 1, Files: 2, Bytes: 3, Verified: 4}.encode())
	f.Add(PartRecord{true, 5}.encode())
	f.Add(StoredRecord{Size: 6, Refs: 7}.encode())
	f.Add(chainedRecord.encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		if r, err := decodeReplicaRecord(b); err == nil && string(r.encode()) != string(b) {
			t.Errorf("replica record %x is written as %x", b, r.encode())
		}
		if p, err := decodePartRecord(b); err == nil && string(p.encode()) != string(b) {
			t.Errorf("part record %x is written as %x", b, p.encode())
		}
		if s, err := decodeStoredRecord(b); err == nil && string(s.encode()) != string(b) {
			t.Errorf("stored record %x is written as %x", b, s.encode())
		}
	})
}

// The records as they are on disks out there.
func TestStoreRecordsKeepTheirForm(t *testing.T) {
	for want, got := range map[string][]byte{
		"01020201" + "0000000000000001" + "0000000000000002" + "0000000000000003" + "0000000000000004": ReplicaRecord{
			Stage: ReplicaComplete, Kind: names.KindDir, Adopted: true, Size: 1, Files: 2, Bytes: 3, Verified: 4}.encode(),
		"01010100" + strings.Repeat("00", 32): ReplicaRecord{Stage: ReplicaFetching, Kind: names.KindFile}.encode(),
		"010000000000000005":                  PartRecord{true, 5}.encode(),
		"00000000000000060000000000000007":    StoredRecord{Size: 6, Refs: 7}.encode(),
		"0000000000000006" + "0000000000000007" + "0000000000000008" + "0000000000000009" +
			"0a" + strings.Repeat("00", 31) + "0b" + strings.Repeat("00", 31): chainedRecord.encode(),
	} {
		if fmt.Sprintf("%x", got) != want {
			t.Errorf("record is %x, want %s", got, want)
		}
	}
}
