package download

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/lookup/resolve"
	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// PlainKind is the Kind of a download by a name, an ID or a link.
type PlainKind struct{ *Download }

// FindContent searches for the content. If a group stores it encrypted, the download continues as a sealed one.
func (p PlainKind) FindContent(ctx context.Context) (resolve.Candidate, error) {
	c, err := p.request.Resolve(ctx)

	asked, _ := p.what.AsVersion()
	namesVersion := asked.Prefix != "" || !asked.At.IsZero()
	p.keepsReplaced = namesVersion || c.IsEarlierVersion()
	if c.IsEarlierVersion() {
		p.options.NoServe = true // this peer would offer it under the name
	}

	if replica := c.Sealed(); err == nil && replica != nil {
		p.Kind = &sealedKind{Kind: p.Kind, d: p.Download, head: replica.Head}
	}
	return c, err
}

// ChooseScope passes on the restrictions of the publisher.
func (p PlainKind) ChooseScope(ctx context.Context, c resolve.Candidate) (report.Scope, error) {
	return p.Access.ScopeForDownload(ctx, c.ID, c.Scope, c.Envelope)
}

// SaveContent first uses only sources whose data may be passed on. If they do not have the content, SaveContent
// also uses sources that share the content with this peer only. The copy is then for this peer alone.
func (p PlainKind) SaveContent(ctx context.Context, c resolve.Candidate) (Got, error) {
	got, err := p.downloadFileOrDir(ctx, c)
	lacksData := errors.Is(err, report.ErrNotFound) || errors.Is(err, report.ErrModified) || errors.Is(err, report.ErrPartial)
	if lacksData && p.options.Output == nil && p.sources.AcceptScoped() {
		p.Scope = p.selfOnlyScope()
		return p.downloadFileOrDir(ctx, c)
	}
	return got, err
}

// downloadFileOrDir decides whether the content is a file or a directory. A directory has the same content ID
// as a file with the text of its listing, and both can be shared. So the ID does not reveal the kind; the
// manifests do. If the manifests disagree, a content that is a valid listing is saved as a directory.
func (p PlainKind) downloadFileOrDir(ctx context.Context, c resolve.Candidate) (Got, error) {
	sure := p.what.Kind != "" || (p.what.Name != "" && !c.Disputed())
	if c.Disputed() {
		c = c.As(names.KindDir)
	}
	if c.Kind != names.KindDir {
		return p.downloadFile(ctx, c)
	}

	got, err := p.downloadDir(ctx, c)
	if !errors.Is(err, names.ErrBadListing) {
		return got, err
	}
	if !sure {
		return p.downloadFile(ctx, c.As(names.KindFile)) // without a valid listing, the content can only be a file
	}

	// The data matches the ID, so the manifest that calls the content a directory is wrong.
	return got, &report.CorruptError{ID: c.ID, Peer: c.Envelope.Sender, Reason: err.Error()}
}

// expectedSize returns the size that the file c must have, or -1 if the size of c is only a hint.
func (p PlainKind) expectedSize(c resolve.Candidate) int64 {
	if p.sizeExact {
		return c.Size
	}
	return -1
}

func (p PlainKind) StreamFile(ctx context.Context, c resolve.Candidate) (int64, error) {
	p.Access.RememberRead(p.Scope, c.ID)

	f := &fetch.Fetch{
		Sources: p.sources,
		Meter:   p.Meter,
		ID:      c.ID,
		Size:    p.expectedSize(c),
		Hint:    max(c.Size, c.Hint),
		Sink:    &fetch.OrderedSink{Out: p.options.Output},
		Window:  fetch.OrderedWindow,
	}
	if fetch.IsNullWriter(p.options.Output) {
		f.Sink = fetch.Discard{}
		f.Window = 0
	}
	return f.Run(ctx)
}

func (p PlainKind) SaveFile(ctx context.Context, c resolve.Candidate, got *Got) error {
	var published disk.Attrs
	if m := OpenManifest(c); m.ID == c.ID { // otherwise the manifest describes the directory that has the file
		published = disk.AttrsOfSingleFile(m.Mtime, m.Private, m.Executable)
	}
	return p.saveSingleFile(ctx, c, cmp.Or(p.selected, disk.AttrsOfOriginal(c.Original()), published), got)
}

// FetchListing downloads only a part of a large listing if options.Path selects a file.
func (p PlainKind) FetchListing(ctx context.Context, id content.ID, f *listing.File) (*names.Entry, error) {
	whole := &fetch.Fetch{Sources: p.sources, Meter: p.Meter, ID: id, Size: -1, Sink: listing.Sink{File: f}}
	file, err := p.findSelectedFile(ctx, (&listing.Download{Fetch: whole, File: f}).Find)
	if file == nil && err == nil {
		old, oldID := p.earlierListing()
		err = f.RunAsUpdate(ctx, whole, old, oldID)
	}
	return file, err
}

// findSelectedFile returns the entry of options.Path in a listing, or nil if no single file is selected.
func (d *Download) findSelectedFile(ctx context.Context, find func(context.Context, names.Path) (names.Entry, bool, error)) (*names.Entry, error) {
	p := d.options.Path
	if p == "" {
		return nil, nil
	}

	e, found, err := find(ctx, p)
	switch {
	case err != nil:
		return nil, err
	case !found:
		return nil, &report.NotInsideError{Path: p}
	case e.Path == p && e.Kind == names.KindFile:
		return &e, nil
	}
	return nil, nil
}

func (p PlainKind) SaveDir(ctx context.Context, c resolve.Candidate, list *listing.File, got *Got) error {
	p.anchorPatterns(c, list)
	t, err := p.surveyUnlessUntouched(c, list)
	if err != nil {
		return err
	}

	at, err := p.openDirTarget(c)
	if err == nil && p.namesCopyAsTarget(ctx, t, at, list) {
		at.close()
		p.isTargetCopy = true
		at, err = p.openDirTarget(c)
	}
	if err != nil {
		return err
	}
	defer at.close()

	return p.saveAndReshareTree(ctx, c, list, t, at, got)
}

// FetchAttrs downloads the attributes that the directory's pin or manifest names.
func (p PlainKind) FetchAttrs(ctx context.Context, c resolve.Candidate, checked *listing.File) (*listing.File, error) {
	if id := c.Original().Attrs; !id.IsZero() {
		return p.fetchAttrsByID(ctx, id, checked)
	}

	if c.Envelope.Sender == "" {
		c.Envelope = p.request.ManifestOf(ctx, c.ID)
	}
	if c.Envelope.Sender == "" {
		p.Meter.Note("the original times and modes of its files are unknown: they have those of new files, and only you can open a new folder")
	}

	if m := OpenManifest(c); m.ID == c.ID {
		return p.fetchAttrsByID(ctx, m.Attrs, checked)
	}
	return nil, nil
}

// OpenManifest returns the newest manifest of c, or the zero value if c has no valid one.
func OpenManifest(c resolve.Candidate) report.Manifest {
	m, _ := manifest.Open(c.Envelope, time.Now())
	return m
}
