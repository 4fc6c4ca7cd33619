package catalog

import (
	"context"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"go.etcd.io/bbolt"
)

// The files of a synced folder belong to a record with StageSynced, so that its other devices can download them. Only
// FilesOf finds that record: it is never listed or announced. Repair and earlier versions drop it, which does no harm, because
// package synced then records the files again.

// OpenSynced returns the key for the files of the synced folder at dir, and creates it if necessary. self is this peer.
func (c *Catalog) OpenSynced(dir string, self peer.ID) (Key, error) {
	if key, err := c.findSynced(dir); key != 0 || err != nil {
		return key, err
	}
	return c.insertRecord(Record{Stage: StageSynced, Kept: true, Share: report.Share{Path: dir, Kind: names.KindDir, Scope: report.Scope{To: self}}})
}

// findSynced returns 0 if the folder has no key yet.
func (c *Catalog) findSynced(dir string) (Key, error) {
	for r, err := range shares.iterateRecords(c.db, nil, nil, false) {
		if err != nil || (r.Stage == StageSynced && r.Path == dir) {
			return r.Key, err
		}
	}
	return 0, nil
}

// ListSynced returns the directories for which OpenSynced has created keys. It stops at a record that can't be read.
func (c *Catalog) ListSynced() (dirs []string) {
	for r, err := range shares.iterateRecords(c.db, nil, nil, false) {
		if err != nil {
			break
		}
		if r.Stage == StageSynced {
			dirs = append(dirs, r.Path)
		}
	}
	return dirs
}

// ChangeSynced records the changed files of a synced folder, and deletes the records of the paths in gone. It returns
// ErrOutboardGone like PutFiles.
func (c *Catalog) ChangeSynced(key Key, changed []HashedFile, gone []string) error {
	if len(changed)+len(gone) == 0 {
		return nil
	}
	change := func(tx *bbolt.Tx) error {
		_, err := changeFileRecords(tx, key, changed, gone)
		return err
	}
	return disk.Change(disk.StepWrite, "", c.db.Path(), func() error { return c.db.Update(change) })
}

// PreloadSynced reads the records of the synced folder at dir, so that the next reader finds them in memory. The database reads its
// pages one by one, which takes seconds for a million files. Errors are left to that reader.
func (c *Catalog) PreloadSynced(ctx context.Context, dir string) {
	if key, _ := c.findSynced(dir); key != 0 {
		for range c.FilesOfShare(key) {
			if ctx.Err() != nil {
				return
			}
		}
	}
}
