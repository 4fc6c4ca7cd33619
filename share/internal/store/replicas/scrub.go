package replicas

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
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
	f, err := osfile.Open(s.store.storedFilePath(p.ID))
	if errors.Is(err, fs.ErrNotExist) {
		if _, ok, err := s.store.Catalog.Replicas.GetStored(p.ID); !ok || err != nil {
			return nil, err
		}
		return good, nil
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	disk.DropFromCache(f)
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if info.Size() > p.Size && info.Mode().IsRegular() { // cut off bytes after the end of the content, because the verification below does not read them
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
		if got == n && disk.VerifyGroup(p.ID, o, i, buf[:n]) == nil && info.Mode().IsRegular() {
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
// a crash can't damage them.
func (s *scrubRun) repairGroups(ctx context.Context, p catalog.Part, o *content.Outboard, good *bitfield.Bitfield) error {
	f, err := s.store.openForRepair(p)
	if err != nil {
		return err
	}
	defer f.Close()
	sources := s.sourcesForRepair(ctx)
	before := sources.FetchedBytes()
	get := &fetch.Fetch{Sources: sources, Meter: report.NewMeter(nil, report.PhaseFetching), ID: p.ID, Size: p.Size,
		Sink: repairSink{file: f}, Outboard: o, Have: good.Clone()}
	_, err = get.Run(ctx)
	s.found.Fetched += sources.FetchedBytes() - before
	if err != nil {
		return err
	}
	if err := errors.Join(f.Sync(), syncDirs(s.store.Dir, map[string]bool{filepath.Dir(f.Name()): true})); err != nil {
		return err
	}
	disk.DropFromCache(f)
	buf := disk.GroupBuffers.Get().(*[content.GroupSize]byte)
	defer disk.GroupBuffers.Put(buf)
	for i := good.NextClear(0); i < good.Len(); i = good.NextClear(i + 1) {
		n := content.GroupLen(p.Size, i)
		if got, _ := f.ReadAt(buf[:n], i*content.GroupSize); got < n || disk.VerifyGroup(p.ID, o, i, buf[:n]) != nil {
			return &fs.PathError{Op: "read back", Path: f.Name(), Err: fmt.Errorf("chunk group %d: the disk returned other data than was written: %w", i, ErrDamaged)}
		}
	}
	return nil
}

// repairSink is a fetch.Sink that writes into a damaged file. The data is not served to other peers before it
// is complete.
type repairSink struct {
	fetch.Discard
	file *os.File
}

func (m repairSink) Write(index int64, data []byte) error {
	_, err := m.file.WriteAt(data, index*content.GroupSize)
	return disk.NoSpace(err)
}

// openForRepair opens a file of the store for writing, and sets its size. It creates the file and its directory if
// they are missing, because the store may be on a new, empty disk.
func (s *Store) openForRepair(p catalog.Part) (*os.File, error) {
	s.changing.Lock()
	defer s.changing.Unlock()
	if _, ok, err := s.Catalog.Replicas.GetStored(p.ID); err != nil || !ok {
		return nil, errors.Join(err, report.ErrNotHeld) // the replica was released meanwhile
	}
	path := s.storedFilePath(p.ID)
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
	if err := f.Truncate(p.Size); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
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
