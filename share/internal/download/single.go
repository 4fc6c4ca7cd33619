package download

import (
	"cmp"
	"context"
	"errors"
	"path"
	"path/filepath"
	"sync"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/lookup/resolve"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/copies"
	"github.com/p2pshare/p2pshare/share/internal/store/saving"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// single is the download of one file to its target, also of one from a directory.
type single struct {
	*Download
	file    *saving.File
	content resolve.Candidate
	at      target
	origin  copies.Origin
	record  copies.Record // of any origin; zero: no download has saved a file there
	whole   *wholeCopy    // nil: the record is stored by itself
}

// saveSingleFile saves the file c. attrs are zero if they are unknown.
func (p PlainKind) saveSingleFile(ctx context.Context, c resolve.Candidate, attrs disk.Attrs, got *Got) (err error) {
	at, err := p.chooseAndOpenTarget(c, names.KindFile)
	if err != nil {
		return err
	}
	defer at.close()

	got.Path = at.typed
	got.Size = max(0, c.Size) // the expected size, in case the download fails

	s := &single{Download: p.Download, content: c, at: at, origin: p.describeOrigin(p.candidate, p.options.Path)}
	s.file = &saving.File{
		Job:        p.NewJob(),
		Root:       at.parent,
		Name:       at.base,
		ID:         c.ID,
		Size:       p.expectedSize(c),
		Meter:      p.Meter,
		Path:       names.Path(at.base),
		Hint:       max(c.Size, c.Hint),
		Given:      at.typed != p.options.Target,
		Sealed:     p.sealedFile,
		Executable: attrs.Mode&0o100 != 0,
		Attrs:      cmp.Or(attrs, p.guessAttrs(c)),
	}

	if err := s.compareAndSave(ctx, describeOffered(c.ID, attrs)); err != nil {
		return err
	}
	return s.finish(got)
}

// guessAttrs makes a file private if its original may be. That is so for a file from a directory, and for a pin or a replica, which is
// unlisted and has no manifest.
func (d *Download) guessAttrs(c resolve.Candidate) disk.Attrs {
	if d.options.Path != "" || c.Unlisted() {
		return disk.OwnerOnly
	}
	return disk.Attrs{}
}

func describeOffered(id content.ID, attrs disk.Attrs) copies.Version {
	v := copies.Version{Key: copies.NewKey(copies.Top, id), Time: copies.NoTime}
	if attrs != (disk.Attrs{}) {
		v.Mode = attrs.FileMode(attrs.Mode&0o100 != 0)
		v.Marks = copies.Given
	}
	if attrs.Path != "" {
		v.Time = attrs.Mtime
	}
	return v
}

func (s *single) compareAndSave(ctx context.Context, offered copies.Version) error {
	s.loadRecord()
	saved := s.record.VersionsFor(readOwnBirthTime(s.at.path, s.record))
	if !s.record.IsSame(s.origin) {
		saved = saved.WithoutAttrs()
	}
	if s.consent().Rereads() && !s.isDryRun() {
		s.Catalog.ForgetVerifiedFile(s.at.path) // after an error, only a failed repair leaves the record
	}

	u := saving.NewUpdate(s.chooseRules(copies.MayFollowAttrs), saved, copies.Versions{offered})
	decided, err := s.file.Compare(ctx, u, s.findVerifiedContent)
	if err != nil {
		return err
	}

	err = s.offerOtherName(s.saveUnlessShared(ctx, decided), s.at.typed, nil)
	if taken, ok := errors.AsType[*report.ExistsError](err); ok && !errors.Is(err, saving.ErrInTheWay) {
		taken.IsOldVersion = decided.Reason == copies.IsOutdated && s.record.IsSame(s.origin) && !s.isDirect
	}
	return err
}

// loadRecord sets s.record. Release 0.6.0 has recorded no origin, and earlier ones only the last version of each name.
func (s *single) loadRecord() {
	var isRecorded bool
	s.record, isRecorded = s.Catalog.SavedFile(s.at.path)
	if dir := s.findWholeCopy(s.at.path); dir != "" && !isRecorded {
		paths := copies.PathMap{}
		paths.Add(copies.Top, s.options.Path)
		s.whole, s.record = s.cutFromWhole(dir, s.at.path, paths)
		return
	}

	if (isRecorded && !s.record.IsOld) || !s.at.isTaken() {
		return
	}

	last, _, _ := s.Catalog.LastVersion(s.content.Envelope.Sender, s.content.Name) // after an error, the file counts as the user's
	if !last.ID.IsZero() && (!isRecorded || last.ID == s.record.ID) {
		s.record = copies.NewOldFileRecord(last.ID)
		s.record.Origin = s.origin
	}
}

// findVerifiedContent lets the download skip the reading of a file that is unchanged since it was verified.
func (s *single) findVerifiedContent(now disk.Identity) content.ID {
	id := s.Catalog.FindVerifiedContent(s.at.path, now)
	needsOutboard := id == s.file.ID && s.WillReshare() && !s.Catalog.CanRecordUnread(id, now.Size)
	if s.consent().Rereads() || needsOutboard {
		return content.ID{}
	}
	return id
}

// saveUnlessShared runs the download. It never changes the user's own file in a share.
func (s *single) saveUnlessShared(ctx context.Context, decided copies.Decision) error {
	f, at := s.file, s.at
	shared := s.checkShares()
	if shared != nil {
		f.Update.Disown()
	}
	f.Replace = (s.consent().TakesTarget() || decided.Removes()) && shared == nil
	if s.isDryRun() {
		return s.endDryRunOfFile(ctx, shared)
	}
	s.reportFileTarget(at, f.Replace)

	rememberScope := sync.OnceValue(func() error { return s.RememberScope(at.path, f.ID, nil) })
	f.CheckReplace = func() error {
		if err := s.checkShares(); err != nil { // the user may share or edit the file meanwhile
			return err
		}
		return rememberScope()
	}

	if !at.isTaken() {
		if shared != nil {
			return shared
		}
		if err := rememberScope(); err != nil {
			return err
		}
		return CheckArrived(at.parent, at.base, at.path, f.Run(ctx))
	}

	err := CheckArrived(at.parent, at.base, at.path, f.Run(ctx))
	if errors.Is(err, report.ErrExists) {
		return cmp.Or(shared, err)
	}
	if err != nil {
		return err
	}

	if f.Already && !s.isRestrictedAlike(at.path) {
		err = s.rememberNetwork(f.ID, nil)
		s.SpareOtherFiles()
		return err
	}
	return rememberScope()
}

// checkShares returns ErrInTheWay if saving the file would harm a share of the user.
func (s *single) checkShares() error {
	c := change{written: []string{"."}}
	if !s.file.IsUntouchedDownload() {
		c.own = c.written
	}
	return s.checkOwnShares(s.at.path, s.file.ID, c)
}

// finish records and seeds the saved file.
func (s *single) finish(got *Got) (err error) {
	f, at := s.file, s.at
	addSetAside(got, f.Update, filepath.Dir(at.path))
	if s.Scope.IsUnlimited() { // the file that was replaced may have been restricted
		if err := s.Catalog.Unrestrict(at.path); err != nil {
			return err
		}
	}

	// Sync the directory in parallel with the write to the catalog.
	named := make(chan error, 1)
	go func() { named <- disk.SyncRoot(at.parent, path.Dir(at.base)) }()
	defer func() { err = errors.Join(err, <-named) }()

	got.Size = f.Size
	got.Already = f.Already
	if f.IsUnread {
		got.Unread = 1
	}
	s.putRecord()
	if c := s.content; c.Size >= 0 && c.Name != "" && c.Size != f.Size {
		s.Meter.Note("the manifest gives a size of %d bytes, but the content has %d", c.Size, f.Size)
	}

	if !s.WillReshare() {
		return s.stopPassingOnOldTerms(s.content, at.path)
	}
	wrote := !got.Already || f.Update.HasChangedAttrs()
	return s.reshareCopy(s.NewRecord(s.content, *got), wrote, []catalog.HashedFile{f.Hashed(at.path)})
}

// putRecord records the file that is on the disk. After an error, it counts as the user's, and is read again.
func (s *single) putRecord() {
	f := s.file
	proof := f.Hashed(s.at.path).Record
	hasProof := f.IsUnread && !f.Update.HasChangedAttrs()
	if hasProof || f.Size <= content.GroupSize || !proof.Identity.IsProof() {
		proof = catalog.FileRecord{}
	}

	record := describeCopy(s.record, s.origin, s.at.path, f.Update.ListVersions(false))
	switch {
	case s.whole == nil && (!record.Equal(s.record) || !proof.ID.IsZero()):
		s.Catalog.PutSavedFile(record, proof)
	case s.whole != nil && !record.Equal(s.record):
		s.pasteIntoWhole(s.whole, record.Versions)
	}
}
