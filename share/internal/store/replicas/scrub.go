package replicas

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/replicas/patch"
	"github.com/p2pshare/p2pshare/share/internal/system/bitfield"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/report"
)

// Scrub verifies and repairs a replica; see Library.Scrub of package share.
func (s *Store) Scrub(ctx context.Context, id content.ID, o ScrubOptions) (report.Scrubbed, error) {
	r, ok, err := s.Catalog.Replicas.Get(id)
	if err == nil && (!ok || r.Stage != catalog.ReplicaComplete) {
		err = fmt.Errorf("%s: %w", id, report.ErrNotHeld)
	}
	if err == nil {
		err = s.checkMounted()
	}
	if err != nil {
		return report.Scrubbed{}, err
	}
	ctx, cancel := context.WithCancel(ctx)
	m := &scrubRun{store: s, options: o, meter: report.NewMeter(o.Progress, report.PhaseVerifying), pace: disk.NewPacer(o.Rate)}
	m.meter.Begin(report.PhaseVerifying, max(r.Bytes, r.Size))
	err = m.scrubReplica(ctx, id)
	cancel()
	if m.sourceSet != nil {
		m.sourceSet.Close()
	}
	m.meter.Flush()
	return m.found, err
}

type scrubRun struct {
	store     *Store
	options   ScrubOptions
	meter     *report.Meter
	sourceSet *fetch.SourceSet // sources for repairs; nil until something must be downloaded
	pace      *disk.Pacer
	found     report.Scrubbed
}

func (s *scrubRun) scrubReplica(ctx context.Context, id content.ID) error {
	begun := time.Now()
	var unrepaired []content.ID
	var errs []error
	for p, err := range s.store.listPartsBeyond(id, s.options.Except) {
		if err != nil {
			return err
		}
		if err := s.scrubContent(ctx, p); err != nil {
			if ctx.Err() != nil {
				return ctx.Err()
			}
			unrepaired = append(unrepaired, p.ID)
			errs = append(errs, err)
		}
	}
	attrs := s.store.selectAttrs(ctx, id, unrepaired...)
	if len(attrs) < len(unrepaired) {
		return errors.Join(errs...)
	}
	for list := range attrs {
		if err := s.store.dropAttrs(id, list); err != nil {
			return err
		}
	}
	return s.store.Catalog.Replicas.SetVerified(id, begun)
}

// scrubContent verifies and repairs one content of the store.
func (s *scrubRun) scrubContent(ctx context.Context, p catalog.Part) error {
	o, err := s.verifyOrRefetchOutboard(ctx, p)
	if err != nil {
		return err
	}
	s.repairBases(ctx, p.ID)
	good, err := s.findIntactGroups(ctx, p, o)
	if err != nil || good == nil {
		return err
	}
	wrong := good.Len() - good.Count()
	if wrong > 0 {
		s.found.Damaged += wrong
		if err := s.store.Catalog.Replicas.SetDamage(p.ID, good); err != nil {
			return err
		}
		if err := s.repairGroups(ctx, p, o, good); err != nil {
			s.store.checkOtherVersions(p.ID, good)
			return fmt.Errorf("repair %s: %w", p.ID, disk.NoSpace(err))
		}
		s.found.Repaired += wrong
	}
	recorded, err := s.store.Catalog.Replicas.DamageOf(p.ID)
	if err != nil || len(recorded) == 0 {
		return err // an intact file causes no write
	}
	return s.store.Catalog.Replicas.ClearDamage(p.ID)
}

// verifyOrRefetchOutboard returns the verified outboard of the content; nil for a single chunk group. It downloads a
// damaged outboard again.
func (s *scrubRun) verifyOrRefetchOutboard(ctx context.Context, p catalog.Part) (*content.Outboard, error) {
	if content.GroupCount(p.Size) == 1 {
		return nil, nil
	}
	o, err := s.store.Catalog.Outboard(p.ID, p.Size)
	if err != nil {
		return nil, err
	}
	if o != nil && o.Verify(p.ID) == nil {
		return o, nil
	}
	s.found.Damaged++
	f := &fetch.Fetch{Sources: s.sourcesForRepair(ctx), Meter: report.NewMeter(nil, report.PhaseFetching), ID: p.ID, Size: p.Size}
	if err := f.Open(ctx); err != nil {
		return nil, fmt.Errorf("outboard of %s: %w", p.ID, err)
	}
	s.found.Fetched += int64(len(f.Outboard.Bytes()))
	s.found.Repaired++
	return f.Outboard, s.store.Catalog.Replicas.ReplaceOutboard(p.ID, f.Outboard)
}

// findIntactGroups reads the content of p and returns its intact chunk groups, or nil if the content was released in the
// meantime. It truncates a file that is too long.
func (s *scrubRun) findIntactGroups(ctx context.Context, p catalog.Part, o *content.Outboard) (*bitfield.Bitfield, error) {
	good := bitfield.New(content.GroupCount(p.Size))
	f, err := s.store.openContent(p.ID)
	if errors.Is(err, report.ErrNotShared) {
		return nil, nil
	}
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, report.ErrNotShareable) || errors.Is(err, patch.ErrMalformed) {
		return good, nil
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	f.dropFromCache()
	if s.store.isTooLong(p.ID, f) { // cut off bytes after the end of the file, because the verification below does not read them
		if err := s.store.truncateToSize(p); err != nil {
			return nil, err
		}
	}
	buf := disk.GroupBuffers.Get().(*[content.GroupSize]byte)
	defer disk.GroupBuffers.Put(buf)
	for i := range good.Len() {
		n := content.GroupLen(p.Size, i)
		if err := s.pace.Wait(ctx, n); err != nil {
			return nil, err
		}
		got, _ := f.ReadAt(buf[:n], i*content.GroupSize)
		s.found.Read += int64(got)
		s.meter.Add(int64(n))
		if got == n && disk.VerifyGroup(p.ID, o, i, buf[:n]) == nil {
			good.Set(i)
		}
	}
	return good, nil
}

// sourcesForRepair returns the sources from which damaged data is downloaded again.
func (s *scrubRun) sourcesForRepair(ctx context.Context) *fetch.SourceSet {
	if s.sourceSet == nil {
		s.sourceSet = s.store.Engine.NewSourceSet(report.NewMeter(nil, report.PhaseDialling), fetch.SourceOptions{
			InBackground: true,
			Pace:         &s.store.rate,
		})
		for _, p := range s.options.Sources {
			s.sourceSet.TryPeer(ctx, p)
		}
	}
	return s.sourceSet
}

// repairGroups downloads the damaged groups, and overwrites them in the file. It never writes to intact groups, so
// a crash can't damage them. A patch passes the data of its spans on to its base.
func (s *scrubRun) repairGroups(ctx context.Context, p catalog.Part, o *content.Outboard, good *bitfield.Bitfield) error {
	f, err := s.store.openForRepair(p)
	if errors.Is(err, patch.ErrMalformed) {
		return s.replacePatch(ctx, p, o)
	}
	if err != nil {
		return err
	}
	defer f.Close()
	if err := s.fetchGroups(ctx, p, o, good, f); err != nil {
		return err
	}
	if err := f.sync(s.store.Dir); err != nil {
		return err
	}

	repaired, err := s.store.openContent(p.ID) // the files may have been rewritten meanwhile
	if err != nil {
		return err
	}
	defer repaired.Close()
	repaired.dropFromCache()
	if err := checkRepairedGroups(p, o, good, repaired); err != nil {
		return &fs.PathError{Op: "read back", Path: repaired.ownFile().Name(), Err: err}
	}
	return nil
}

// fetchGroups downloads the chunk groups that are not in good.
func (s *scrubRun) fetchGroups(ctx context.Context, p catalog.Part, o *content.Outboard, good *bitfield.Bitfield, to io.WriterAt) error {
	sources := s.sourcesForRepair(ctx)
	before := sources.FetchedBytes()
	get := &fetch.Fetch{Sources: sources, Meter: report.NewMeter(nil, report.PhaseFetching), ID: p.ID, Size: p.Size,
		Sink: repairSink{file: to}, Outboard: o, Have: good.Clone()}
	_, err := get.Run(ctx)
	s.found.Fetched += sources.FetchedBytes() - before
	return err
}

// checkRepairedGroups verifies the chunk groups that are not in good.
func checkRepairedGroups(p catalog.Part, o *content.Outboard, good *bitfield.Bitfield, f io.ReaderAt) error {
	buf := disk.GroupBuffers.Get().(*[content.GroupSize]byte)
	defer disk.GroupBuffers.Put(buf)
	for i := good.NextClear(0); i < good.Len(); i = good.NextClear(i + 1) {
		n := content.GroupLen(p.Size, i)
		if got, _ := f.ReadAt(buf[:n], i*content.GroupSize); got < n || disk.VerifyGroup(p.ID, o, i, buf[:n]) != nil {
			return fmt.Errorf("chunk group %d: the disk returned other data than was written: %w", i, ErrDamaged)
		}
	}
	return nil
}

// repairSink is a fetch.Sink that writes into a damaged file. The data is not served to other peers before it
// is complete.
type repairSink struct {
	fetch.Discard
	file io.WriterAt
}

func (m repairSink) Write(index int64, data []byte) error {
	_, err := m.file.WriteAt(data, index*content.GroupSize)
	return disk.NoSpace(err)
}

// openForRepair opens the files of a content for writing, and sets their sizes. It returns patch.ErrMalformed if a patch
// is missing or has a damaged table.
func (s *Store) openForRepair(p catalog.Part) (*Content, error) {
	s.changing.Lock()
	defer s.changing.Unlock()
	needed, err := s.listNeededFiles(p.ID)
	if errors.Is(err, report.ErrNotShared) {
		return nil, report.ErrNotHeld // the replica was released meanwhile
	}
	if err != nil {
		return nil, err
	}

	files := map[string]catalog.StoredFile{}
	for _, f := range needed {
		files[s.pathOf(f.Name())] = f
	}
	return s.openFiles(listNames(needed), func(path string) (*os.File, error) { return openWithSize(path, files[path].FileSize()) })
}

// openWithSize creates the file and its directory if they are missing, because the store may be on a new, empty disk.
func openWithSize(path string, size int64) (*os.File, error) {
	if info, err := os.Lstat(path); err == nil && !info.Mode().IsRegular() {
		if err := osfile.RemoveAll(path); err != nil {
			return nil, err
		}
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, err
	}
	f, err := osfile.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	if err := f.Truncate(size); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

func (s *Store) isTooLong(id content.ID, c *Content) bool {
	r, _, err := s.Catalog.Replicas.GetStored(id)
	info, statErr := c.ownFile().Stat()
	return err == nil && statErr == nil && info.Size() > r.FileSize()
}

// truncateToSize truncates the file of a stored content to its size.
func (s *Store) truncateToSize(p catalog.Part) error {
	f, err := s.openForRepair(p)
	if errors.Is(err, report.ErrNotHeld) {
		return nil
	}
	if err != nil {
		return err
	}
	return f.Close()
}
