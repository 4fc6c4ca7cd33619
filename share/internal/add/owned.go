package add

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync"

	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/internal/add/backup"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// This file makes the records of offers, links and pins. Such a record changes no share. From the share of its path it
// takes only the name.

// Request says which files an owner wants in its record.
type Request struct {
	Owner   report.Owner
	Path    string // absolute
	Hidden  bool
	Exclude []string
	// Only, if set, has the only paths that a directory may have.
	Only *listing.PathSet
	// Backup is only for a pin.
	Backup backup.Options

	Progress func(report.Progress)
	Warn     func(report.Message)
}

// ownership is the part of a task that is set only for an owned record.
type ownership struct {
	owner   report.Owner
	only    *listing.PathSet // see Request
	leftOut catalog.LeftOut  // the entries that were left out when only was fixed
	forPin  *backup.Options
}

// Record makes or updates the owner's record, so that it has the files as they are now. For a pin, it returns ErrRefused if
// the path itself is restricted.
func (ad *Adder) Record(ctx context.Context, q Request) (report.Share, error) {
	done, err := ad.recording.takeTurn(ctx, q.Owner, q.Path)
	if err != nil {
		return report.Share{}, err
	}
	defer done()
	t, _, err := ad.newOwnedTask(q)
	if err != nil {
		return report.Share{}, err
	}
	_, s, err := ad.runWithRetries(ctx, t)
	return s, err
}

// newOwnedTask returns the task of a request, and the record that it replaces.
func (ad *Adder) newOwnedTask(q Request) (t task, previous catalog.Record, err error) {
	if !filepath.IsAbs(q.Path) {
		return t, previous, fmt.Errorf("%s: not an absolute path: %w", names.Escape(q.Path), report.ErrNotShareable)
	}
	previous, _, err = ad.Catalog.ByOwner(q.Owner, q.Path)
	if err != nil {
		return t, previous, err
	}
	shared, _, err := ad.Catalog.ByPath(ad.Catalog.PathOfShare(q.Path))
	if err != nil {
		return t, previous, err
	}

	t = task{path: q.Path, ownership: ownership{owner: q.Owner, only: q.Only, forPin: &q.Backup}}
	if q.Only != nil && previous.How != nil {
		t.leftOut = previous.How.LeftOut
	}
	if q.Owner.Kind == report.OwnerPin && !shared.Own {
		shared.Name = "" // under the name of a download, the pin could replace what was downloaded
	}
	t.options = Options{
		Name:        string(cmp.Or(previous.Name, shared.Name)),
		Hidden:      q.Hidden,
		Exclude:     q.Exclude,
		Scope:       ad.scopeOf(q.Owner),
		Narrow:      q.Owner.Kind == report.OwnerPin,
		Progress:    q.Progress,
		WarnMessage: q.Warn,
	}
	return t, previous, t.checkRequest()
}

// scopeOf returns the scope of an owned record. The receivers of an offer are admitted by package access.
func (ad *Adder) scopeOf(owner report.Owner) report.Scope {
	if owner.Kind == report.OwnerPin {
		return report.ScopeOfPins()
	}
	return ad.privateScope()
}

// readPathRecords returns the record that the job replaces.
func (t *task) readPathRecords(c *catalog.Catalog) (known catalog.PathRecords, err error) {
	if t.owner.IsZero() {
		return c.ReadPath(t.path)
	}
	known.Share, _, err = c.ByOwner(t.owner, t.path)
	if err == nil {
		known.File, _, err = c.File(known.Share.Key, t.path)
	}
	return known, err
}

// CopyRecord gives owner a record with the same version as from. It reads none of the user's files. only is as in Request.
func (ad *Adder) CopyRecord(ctx context.Context, from catalog.Record, owner report.Owner, only *listing.PathSet) (report.Share, error) {
	if only == nil {
		return ad.copyPart(ctx, from, owner, nil)
	}
	return ad.copyPart(ctx, from, owner, func(p names.Path, isDir bool) bool { return !only.Has(p, isDir) })
}

// CopyVisibleFiles gives owner a record with the files that the share of path has now, except the hidden ones.
func (ad *Adder) CopyVisibleFiles(ctx context.Context, path string, owner report.Owner) (made report.Share, err error) {
	isHidden := func(p names.Path, _ bool) bool { return strings.Contains("/"+string(p), "/.") }
	err = ad.retryWithRecord(ctx, report.Owner{}, path, func(shared catalog.Record) (err error) {
		made, err = ad.copyPart(ctx, shared, owner, isHidden)
		return err
	})

	if err == nil && made.Owner.IsZero() {
		err = fmt.Errorf("%s: %w", names.Escape(path), report.ErrNotShared)
	}
	return made, err
}

// copyPart is CopyRecord without the entries that drops returns true for. drops may be nil.
func (ad *Adder) copyPart(ctx context.Context, from catalog.Record, owner report.Owner, drops func(names.Path, bool) bool) (made report.Share, err error) {
	record := func(part report.Share, lists []catalog.HashedFile) error {
		made = report.Share{Owner: owner, Scope: ad.scopeOf(owner), State: report.StateShared, Name: part.Name, Path: part.Path, Added: part.Added,
			Kind: part.Kind, ID: part.ID, Attrs: part.Attrs, Mtime: part.Mtime, Size: part.Size, Files: part.Files, Problems: part.Problems, ProblemCount: part.ProblemCount}
		return ad.publishCopy(from, made, lists, drops)
	}
	if from.Kind == names.KindDir && drops != nil {
		err = ad.makePart(ctx, from.Share, selection{drops: drops, keepsEmptied: true}, record)
	}
	if isWhole := made.Owner.IsZero(); err == nil && isWhole {
		err = record(from.Share, nil)
	}
	return made, err
}

// publishCopy records s with its new lists, and with those files of from that it needs.
func (ad *Adder) publishCopy(from catalog.Record, s report.Share, lists []catalog.HashedFile, drops func(names.Path, bool) bool) (err error) {
	r := catalog.Record{Share: s}
	replaced := from
	if from.Owner != s.Owner {
		replaced, _, err = ad.Catalog.ByOwner(s.Owner, s.Path)
		if err != nil {
			return err
		}
	}
	r.Instead = replaced.Key // a record that has ended meanwhile must not come back

	if how := from.HowAdded(); how != nil {
		r.How = new(*how)
		r.How.LeftOut = catalog.LeftOut{First: s.Problems, Count: s.ProblemCount}
	}
	r.Key, err = ad.Catalog.Begin(s.Path)
	if err != nil {
		return err
	}
	more, err := ad.Catalog.MoreInherited(from.Key)
	if err := errors.Join(err, ad.Catalog.SetMoreInherited(r.Key, more)); err != nil {
		return errors.Join(err, ad.Remove(r.Key))
	}

	records := recorder{catalog: ad.Catalog, key: r.Key, batch: lists}
	for f, err := range ad.Catalog.FilesOfShare(from.Key) {
		isNeeded := f.ID == s.ID || f.ID == s.Attrs
		if local, isEntry := strings.CutPrefix(f.Path, s.Path+string(filepath.Separator)); isEntry {
			p, _ := names.ParsePath(filepath.ToSlash(local)) // an invalid path is in no listing
			isNeeded = isNeeded || drops == nil || !drops(p, false)
		}
		if err == nil && isNeeded {
			err = records.addToBatch(catalog.HashedFile{Path: f.Path, Record: f.FileRecord})
		}
		if err != nil {
			return errors.Join(err, ad.Remove(r.Key))
		}
	}
	if err := ad.Publisher.Publish(replaced, r, records.batch...); err != nil {
		return errors.Join(err, ad.Remove(r.Key))
	}
	return nil
}

// turns lets one job at a time change a record, because all receivers of an offer may ask for it at once.
type turns struct {
	running sync.Map // for each busy record, a channel that is closed at the end of its job
}

func (t *turns) takeTurn(ctx context.Context, owner report.Owner, path string) (done func(), _ error) {
	key := struct {
		owner report.Owner
		path  string
	}{owner, path}
	mine := make(chan struct{})
	for {
		other, isBusy := t.running.LoadOrStore(key, mine)
		if !isBusy {
			return func() {
				t.running.Delete(key)
				close(mine)
			}, nil
		}
		if err := chans.Await(ctx, other.(chan struct{})); err != nil {
			return nil, err
		}
	}
}

// LoadOwned returns the owner's record of path, or report.ErrNotShared.
func (ad *Adder) LoadOwned(owner report.Owner, path string) (catalog.Record, error) {
	r, ok, err := ad.Catalog.ByOwner(owner, path)
	if err == nil && !ok {
		err = fmt.Errorf("%s: %w", names.Escape(path), report.ErrNotShared)
	}
	return r, err
}
