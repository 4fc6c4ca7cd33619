package catalog

import (
	"errors"
	"fmt"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
	"go.etcd.io/bbolt"
)

// A stored content may be a patch, which needs another stored content as its base. A base has only one patch, so the versions
// of a file form a chain that begins with a plain file. A content in a chain keeps its record after its last replica has gone,
// until SetPatch or RemoveUnused takes it out.

// ChainMax is the maximum number of contents in a chain. A reader of the last one opens a file for each.
const ChainMax = 256

// ErrChainChanged is returned if a replica was added or removed while a patch was written.
var ErrChainChanged = errors.New("the stored versions of the file have changed")

// PatchRecord describes the file of a content that is stored as a patch. It is zero for a plain file.
type PatchRecord struct {
	Base  content.ID
	Bytes int64 // size of the file
	Spans int64 // number of entries in its table
}

// StoredName identifies a file in the store. Base is zero for a plain file.
type StoredName struct{ ID, Base content.ID }

func (f StoredFile) Name() StoredName { return StoredName{f.ID, f.Patch.Base} }

func (s StoredRecord) IsPatch() bool { return !s.Patch.Base.IsZero() }

func (s StoredRecord) IsInChain() bool { return s.IsPatch() || !s.Dependent.IsZero() }

// FileSize returns the size of the content's file in the store.
func (s StoredRecord) FileSize() int64 {
	if s.IsPatch() {
		return s.Patch.Bytes
	}
	return s.Size
}

// Charge returns the space of the content's file, record and outboard.
func (s StoredRecord) Charge() Charge { return chargeFile(s.FileSize(), s.Size) }

// Chain returns the chain of a stored content, beginning with the plain file. It is empty if the content is not stored.
func (rs Replicas) Chain(id content.ID) ([]StoredFile, error) {
	return queryInReadTx(rs.db, func(tx *bbolt.Tx) ([]StoredFile, error) { return getChain(tx, id) })
}

func getChain(tx *bbolt.Tx, id content.ID) ([]StoredFile, error) {
	f, ok, err := stored.getInTx(tx, id[:])
	if err != nil || !ok {
		return nil, err
	}

	chain := []StoredFile{f}
	for _, next := range []func(StoredFile) content.ID{
		func(f StoredFile) content.ID { return f.Patch.Base },
		func(f StoredFile) content.ID { return f.Dependent },
	} {
		slices.Reverse(chain)
		for at := next(f); !at.IsZero(); at = next(chain[len(chain)-1]) {
			neighbor, ok, err := stored.getInTx(tx, at[:])
			if err != nil || !ok || len(chain) == ChainMax {
				return nil, errors.Join(err, fmt.Errorf("catalog: the chain of %s is broken at %s", id, at))
			}
			chain = append(chain, neighbor)
		}
	}
	return chain, nil
}

// SetPatch records that a content is now stored as this patch, or as a plain file if it is zero. It removes the former base if no
// replica has it, marks the files that are no longer needed as doubtful, and returns the change of the used space.
func (rs Replicas) SetPatch(id content.ID, patch PatchRecord) (used Charge, err error) {
	err = rs.db.Update(func(tx *bbolt.Tx) error {
		f, ok, err := stored.getInTx(tx, id[:])
		if err != nil || !ok {
			return errors.Join(err, ErrChainChanged)
		}
		if err := errors.Join(markDoubtful(tx, f.Name()), setDependent(tx, f.Patch.Base, content.ID{})); err != nil {
			return err
		}
		freed, err := removeIfUnused(tx, f.Patch.Base)
		if err != nil {
			return err
		}

		freed = freed.Plus(f.Charge())
		f.Patch = PatchRecord{}
		if err := errors.Join(putStoredRecord(tx, f), checkLinkable(tx, id, patch.Base)); err != nil {
			return err
		}

		f.Patch = patch
		used = f.Charge().Minus(freed)
		return errors.Join(putStoredRecord(tx, f), setDependent(tx, patch.Base, id), addUsedSpace(tx, used))
	})
	return used, err
}

// checkLinkable checks that the chain that begins with id can follow the chain that ends with base. base may be zero.
func checkLinkable(tx *bbolt.Tx, id, base content.ID) error {
	if base.IsZero() {
		return nil
	}
	ours, err := getChain(tx, id)
	if err != nil {
		return err
	}
	theirs, err := getChain(tx, base)
	if err != nil {
		return err
	}

	if len(theirs) == 0 || theirs[len(theirs)-1].ID != base || theirs[0].ID == id || len(ours)+len(theirs) > ChainMax {
		return ErrChainChanged
	}
	return nil
}

// setDependent does nothing if base is zero.
func setDependent(tx *bbolt.Tx, base, dependent content.ID) error {
	f, ok, err := stored.getInTx(tx, base[:])
	if err != nil || !ok {
		return err
	}
	f.Dependent = dependent
	return putStoredRecord(tx, f)
}

func putStoredRecord(tx *bbolt.Tx, f StoredFile) error {
	return tx.Bucket(bucketStored).Put(f.ID[:], f.encode())
}

// RemoveUnused removes the record of a content if no replica and no patch needs it, and returns its space.
func (rs Replicas) RemoveUnused(id content.ID) (freed Charge, err error) {
	err = rs.db.Update(func(tx *bbolt.Tx) error {
		freed, err = removeIfUnused(tx, id)
		return errors.Join(err, addUsedSpace(tx, Charge{}.Minus(freed)))
	})
	return freed, err
}

func removeIfUnused(tx *bbolt.Tx, id content.ID) (freed Charge, err error) {
	f, ok, err := stored.getInTx(tx, id[:])
	if err != nil || !ok || f.Refs > 0 || !f.Dependent.IsZero() {
		return Charge{}, err
	}
	return f.Charge(), errors.Join(markDoubtful(tx, f.Name()), setDependent(tx, f.Patch.Base, content.ID{}), deleteStoredRecord(tx, id))
}

// bucketDoubtful has the files of chains that may have to go, as content ID(32) base(32) → "". Such a file is about to be recorded,
// has been replaced, or belongs to no replica any more. The record of the content says which, also after a crash.
var bucketDoubtful = []byte("doubtful")

func markDoubtful(tx *bbolt.Tx, name StoredName) error {
	return tx.Bucket(bucketDoubtful).Put(partKey(name.ID, name.Base), nil)
}

// MarkDoubtful must be called before a file gets the name that SetPatch then records.
func (rs Replicas) MarkDoubtful(name StoredName) error {
	return rs.db.Update(func(tx *bbolt.Tx) error { return markDoubtful(tx, name) })
}

func (rs Replicas) ListDoubtful() ([]StoredName, error) {
	return queryInReadTx(rs.db, func(tx *bbolt.Tx) (names []StoredName, _ error) {
		for k := range entriesWithPrefix(tx.Bucket(bucketDoubtful), nil) {
			if len(k) == 64 {
				names = append(names, StoredName{content.ID(k[:32]), content.ID(k[32:])})
			}
		}
		return names, nil
	})
}

// ClearDoubts removes the marks of these files, except for recorded ones that no replica has.
func (rs Replicas) ClearDoubts(names []StoredName) error {
	return rs.db.Update(func(tx *bbolt.Tx) error {
		for _, name := range names {
			f, ok, err := stored.getInTx(tx, name.ID[:])
			isUnused := ok && f.Name() == name && f.Refs == 0
			if err == nil && !isUnused {
				err = tx.Bucket(bucketDoubtful).Delete(partKey(name.ID, name.Base))
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}
