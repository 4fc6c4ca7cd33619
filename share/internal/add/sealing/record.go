package sealing

import (
	"bytes"
	"encoding/gob"
	"os"
	"path/filepath"
	"slices"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/packs"
)

// record is what this device remembers of the version that it has sealed last. It only saves work: without it, the files are
// read again, and the ledger comes from the table of the version in the group.
//
// Its file has its content ID, the record in the encoding of package gob, and then the bulk of its ledger. It lies
// beside the directory of the sealed files:
//
//	sealed-NAME/          the file keys and the staged packs, until the members have them
//	pending-sealed-NAME   the record of that version
//	known-sealed-NAME     the record of the last version that the members have got
type record struct {
	Version int // recordVersion

	ID   content.ID // of the sealed directory
	Base content.ID // of the one that the group had before; zero: none
	Keys []byte     // the file keys; empty: another device or an earlier release has sealed the version
	Path string     // of the user's file or directory

	Plain    [2]content.ID // IDs of the content, and of its attributes
	HasTable bool          // the table of the version was made with Ledger.Secrets
	Ledger   packs.Ledger
}

const recordVersion = 1

const (
	pendingPrefix = "pending-"
	knownPrefix   = "known-"
)

func pathBeside(dir, prefix string) string {
	return filepath.Join(filepath.Dir(dir), prefix+filepath.Base(dir))
}

// loadRecord returns nil if there is no intact record.
func loadRecord(path string) *record {
	data, err := os.ReadFile(path)
	sumLen := len(content.ID{})
	if err != nil || len(data) < sumLen || content.Root(data[sumLen:]) != content.ID(data) {
		return nil
	}

	r := &record{}
	rest := bytes.NewBuffer(data[sumLen:])
	if gob.NewDecoder(rest).Decode(r) != nil || r.Version != recordVersion || !r.Ledger.DecodeBulk(rest.Bytes()) {
		return nil
	}
	return r
}

func (r *record) save(path string) error {
	sumLen := len(content.ID{})
	start := bytes.NewBuffer(make([]byte, sumLen))
	small := *r
	small.Version = recordVersion
	small.Ledger.Parts = nil
	small.Ledger.Files = nil
	if err := gob.NewEncoder(start).Encode(small); err != nil {
		return err
	}

	data := r.Ledger.AppendBulk(slices.Grow(start.Bytes(), r.Ledger.MeasureBulk()))
	sum := content.Root(data[sumLen:])
	copy(data, sum[:])

	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return osfile.WriteFile(path, data)
}

// withOnlyHashes returns a record with new secrets, which knows nothing but the IDs of the files. r may be nil.
func (r *record) withOnlyHashes() *record {
	fresh := &record{Ledger: packs.Ledger{Secrets: packs.NewSecrets()}}
	if r != nil {
		fresh.Ledger.Files = r.Ledger.Files
	}
	for i := range fresh.Ledger.Files {
		fresh.Ledger.Files[i].Parts = nil
	}
	return fresh
}
