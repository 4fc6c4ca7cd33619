package publish

import (
	"errors"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
)

// MayPublishChanges reports whether PublishChanges can replace old by r, which has the same key and name. The files that stay
// must be announced to the same people as before.
func (pb *Publisher) MayPublishChanges(old, r catalog.Record) bool {
	r.Own = true // as it is after signing
	r.Kept = r.Scope.IsOnlyFor(pb.Node.ID())
	was, now := pb.asAnnounced(old), pb.asAnnounced(r)
	return old.Own && was.Scope == now.Scope && was.IsAnnounced() == now.IsAnnounced()
}

// PublishChanges is like Publish for a directory that keeps its key. It records only the changed files, and deletes the records
// of the files at the paths in gone. It returns catalog.ErrReplaced if the catalog no longer has old.
func (pb *Publisher) PublishChanges(old, r catalog.Record, changed []catalog.HashedFile, gone []string) error {
	followVersion(&r, old)
	return pb.recordChanges(old, &r, changed, gone)
}

// Wake is like PublishChanges for the record r of a pin, which continues a dormant record; see catalog.Wake.
func (pb *Publisher) Wake(dormant, r catalog.Record, moreInherited []catalog.Exclusion, changed []catalog.HashedFile, gone []string) error {
	defer pb.NotifyChange()
	return pb.signAndRecord(&r, func() error { return pb.Catalog.Wake(dormant, r, moreInherited, changed, gone) })
}

// Revise is like PublishChanges, but also announces the directory and its changed files. r has the words of old. It gets a new
// manifest only if this peer has signed that of old.
func (pb *Publisher) Revise(old, r catalog.Record, changed []catalog.HashedFile, gone []string) error {
	if old.Own {
		r.Since = 0
		r.After = old.Since
	}
	if err := pb.recordChanges(old, &r, changed, gone); err != nil {
		return err
	}

	if err := pb.announceChanges(r, changed); err != nil { // only log it, because the new version is already published
		pb.Log.Warn("announcing the new version failed", "path", r.Path, "err", err)
	}
	return nil
}

// recordChanges replaces old by r, and withdraws what only old has needed.
func (pb *Publisher) recordChanges(old catalog.Record, r *catalog.Record, changed []catalog.HashedFile, gone []string) (err error) {
	r.InsteadSeq = old.Seq
	var dropped []catalog.FileRecord
	record := func() (err error) {
		dropped, err = pb.Catalog.Revise(*r, changed, gone)
		return err
	}

	if old.Own {
		err = pb.signAndRecord(r, record)
	} else {
		err = record()
	}
	if err != nil {
		return err
	}
	pb.NotifyChange()

	var outdated Keys
	for _, f := range dropped {
		outdated.Files = append(outdated.Files, f.ID.Multihash())
	}
	if err := errors.Join(pb.stopProvidingUnneeded(outdated), pb.DropListing(old.Share)); err != nil { // only log it, as above
		pb.Log.Warn("withdrawing the previous version failed", "path", r.Path, "err", err)
	}
	return nil
}

func (pb *Publisher) announceChanges(r catalog.Record, changed []catalog.HashedFile) error {
	k, err := pb.keysWithoutDirFiles(r)
	k.Words, k.Pairs = nil, nil // they are the same as before
	if len(k.First) > 0 && r.Scope.To == "" {
		for _, f := range changed {
			if f.Record.ID != r.ID && f.Record.ID != r.Attrs {
				k.Files = append(k.Files, f.Record.ID.Multihash())
			}
		}
	}

	pb.scheduleReannouncing(k)
	pb.later.add(r.Key)
	return err
}
