// Package local opens the files of this machine that can be read by content ID: shared files, replicas that
// are stored for groups, and running downloads. Each of them is a Content.
//
// It does not decide which peers may download a file. Its callers pass a function for that. Begin with
// Files.Open in this file. edited.go explains what happens when a shared file is edited.
package local

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/lookup/publish"
	"github.com/p2pshare/p2pshare/share/internal/shares/watch"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/replicas"
	"github.com/p2pshare/p2pshare/share/internal/store/trust"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/system/thumbnail"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

type Config struct {
	Self peer.ID
	// Sealed is the only directory in the data directory with files that can be shared; see IsTemporary and
	// package coord/sealed.
	Sealed    string
	Listings  string // directory with the listings of shared directories
	Catalog   *catalog.Catalog
	Book      *trust.Book
	Silence   *disk.StallTracker
	Publisher *publish.Publisher
	Watcher   *watch.Watcher
	Replica   func(content.ID) (*replicas.File, error) // opens a replica; returns report.ErrNotShared if there is none
	Made      func(content.ID) Content                 // opens a pack of a sealed pin that is made as it is read; returns nil if there is none
	Log       *slog.Logger
}

// Files opens files of this machine by content ID. Its methods are safe for concurrent use.
type Files struct {
	Config
	Thumbnails *thumbnail.Maker
	rechecks   recheckQueue
	notices    notices
	recent     recentChanges
	loans      loans
	Hashed     atomic.Int64 // number of bytes that were read to check or hash files
}

// New returns Files. While Run is running, large files that other peers request are checked in the
// background.
func New(c Config) *Files {
	if c.Made == nil {
		c.Made = func(content.ID) Content { return nil }
	}
	return &Files{Config: c, Thumbnails: thumbnail.NewMaker(), rechecks: newRecheckQueue(), notices: newNotices()}
}

// IsTemporary reports whether the share at path only exists until other peers have downloaded a sealed content (as its first
// replicas) or a sealed offer. The path of a temporary share is two levels below Sealed or SealedOffers: a directory inside a
// group's directory, or a file inside an offer's directory.
func (fl *Files) IsTemporary(path string) bool {
	dir := filepath.Dir(filepath.Dir(path))
	return dir == fl.Sealed || dir == fl.SealedOffers()
}

// SealedOffers returns the directory with the encrypted files of sealed offers.
func (fl *Files) SealedOffers() string { return filepath.Join(fl.Sealed, "left") }

// Open opens a shared file with the given content ID, or a replica if there is no such file. It uses only
// shares for which the function allow returns true. It returns ErrNotShared if there is neither, and
// ErrModified if all such files were modified.
func (fl *Files) Open(ctx context.Context, id content.ID, allow func(catalog.Record) bool) (Content, error) {
	found, err := fl.Catalog.FilesOf([]content.ID{id})
	if err != nil {
		return nil, err
	}
	return fl.openFirstAllowedCopy(ctx, id, found[id], allow, true)
}

// OpenForPeer is like Open, but for the request of another peer. The argument found has the shared files with
// this content. OpenForPeer does not wait long. If a disk does not respond, it returns disk.ErrSilent. If a
// large file must first be read again, it returns ErrRereading.
func (fl *Files) OpenForPeer(ctx context.Context, id content.ID, found catalog.Holders, allow func(catalog.Record) bool) (Content, error) {
	return fl.openFirstAllowedCopy(ctx, id, found, allow, false)
}

// openFirstAllowedCopy opens the first unchanged file in found whose share allow accepts, or else a replica. If it finds
// that the file of a single-file share was modified or deleted, it also stops announcing that share.
func (fl *Files) openFirstAllowedCopy(ctx context.Context, id content.ID, found catalog.Holders, allow func(catalog.Record) bool, patient bool) (Content, error) {
	reason := report.ErrNotShared
	if fl.Book.Blocked("", id) {
		return nil, report.Errorf("%s: %w", id, reason)
	}
	for i, r := range found.Shares {
		if !allow(r) {
			continue
		}
		h, err := fl.openFirstUnchanged(ctx, r, found.FilesIn(i), patient)
		if err == nil {
			return h, nil
		}
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if reason == report.ErrNotShared || err != report.ErrModified {
			reason = err
		}
	}
	f, err := fl.Replica(id)
	if errors.Is(err, report.ErrNotShared) {
		if made := fl.Made(id); made != nil {
			return made, nil
		}
		err = report.Errorf("%s: %w", id, reason)
	}
	if err != nil {
		return nil, err
	}
	return replica{f, fl}, nil
}

// openFirstUnchanged opens one of the equal files of the share r. If it can't, it returns report.ErrModified, or the reason why
// a later try may succeed.
func (fl *Files) openFirstUnchanged(ctx context.Context, r catalog.Record, equal iter.Seq[catalog.File], patient bool) (*sharedFile, error) {
	reason := report.ErrModified
	isReported := false
	for f := range equal {
		h, err := fl.openIfUnchanged(ctx, f, patient)
		switch {
		case err == nil || ctx.Err() != nil:
			return h, err
		case errors.Is(err, ErrRereading) || errors.Is(err, disk.ErrSilent):
			reason = err
		case !isReported:
			isReported = true
			fl.reportUnservable(r, f, err)
		}
	}
	return nil, reason
}

func (fl *Files) reportUnservable(r catalog.Record, f catalog.File, err error) {
	fl.doubt(r)
	fl.Log.Info("shared file can't be served", "path", f.Path, "id", f.ID, "err", err)
	if errors.Is(err, report.ErrModified) || (errors.Is(err, fs.ErrNotExist) && fl.isDiskMounted(f)) {
		fl.Publisher.WithdrawModified(r)
	}
}

// isDiskMounted reports whether the disk of a missing file is still mounted. If it is, the file was deleted or moved.
func (fl *Files) isDiskMounted(f catalog.File) bool {
	for dir := filepath.Dir(f.Path); ; dir = filepath.Dir(dir) {
		info, err := fl.Silence.Stat(f.Identity.Dev, dir, disk.PeerPatience)
		if err == nil || !errors.Is(err, fs.ErrNotExist) || f.Identity.Dev == 0 || dir == filepath.Dir(dir) {
			return err == nil && disk.IdentityOf(info).Like(f.Identity).Dev == f.Identity.Dev
		}
	}
}

// CheckUnchanged returns nil if a shared file still has its content. It does not always read the whole file;
// see CheckOpenFile.
func (fl *Files) CheckUnchanged(ctx context.Context, f catalog.File) error {
	return fl.checkUnchanged(ctx, f, true)
}

func (fl *Files) checkUnchanged(ctx context.Context, f catalog.File, patient bool) error {
	h, err := fl.openIfUnchanged(ctx, f, patient)
	if err == nil {
		h.Close()
	}
	return err
}

// openIfUnchanged opens a shared file if it still has the same content. If patient is true, openIfUnchanged waits for a
// slow disk, and reads the file again if necessary.
func (fl *Files) openIfUnchanged(ctx context.Context, f catalog.File, patient bool) (*sharedFile, error) {
	patience := disk.OwnerPatience
	if !patient {
		patience = disk.PeerPatience
	}
	answered, err := fl.Silence.Begin(f.Identity.Dev, f.Path, patience)
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", f.Path, err)
	}
	file, now, err := disk.OpenSharedFile(f.Path)
	answered()
	if err != nil {
		return nil, err
	}

	isUnchanged := !f.Modified && f.Identity.SameVersion(now)
	if patient || !isUnchanged { // only the requests of peers come by the thousand, and are worth doing without an os.File
		if err := fl.CheckOpenFile(ctx, &f, file.OSFile(), now, patient); err != nil {
			file.Close()
			return nil, err
		}
	}
	return &sharedFile{files: fl, file: file, record: f, identity: now, check: fl.Catalog.NewGroupCheck(f.ID, f.Identity.Size)}, nil
}

// chainingValues returns chaining values of content that is shared or stored as a replica.
func (fl *Files) chainingValues(id content.ID, size int64, level byte, first, count int64) ([]byte, error) {
	if content.GroupCount(size) == 1 {
		return id[:], nil
	}
	if level == 0 {
		b, err := fl.Catalog.OutboardRange(id, first, count)
		if err == nil && b == nil {
			err = fetch.ErrNotHeld
		}
		return b, err
	}
	o, err := fl.Catalog.Outboard(id, size)
	if err != nil || o == nil {
		return nil, errors.Join(err, fetch.ErrNotHeld)
	}
	return content.EncodeCVs(o.Segments()[first : first+count]), nil
}

// AdoptableShares finds shares that can serve as replicas for a group, so that this peer does not store the files
// twice. Only public shares are suitable, and no temporary ones.
type AdoptableShares struct{ Files *Files }

func (a AdoptableShares) adoptableRecords(id content.ID, kind names.Kind) ([]catalog.Record, error) {
	records, err := a.Files.Catalog.ByID(id)
	return slices.DeleteFunc(records, func(r catalog.Record) bool {
		return r.Kind != kind || r.Patched != nil || a.Files.IsTemporary(r.Path) || !access.IsPublicForGood(r)
	}), err
}

// FindUnchanged returns a public share with this content whose files are all unchanged since they were hashed, or
// nil.
func (a AdoptableShares) FindUnchanged(ctx context.Context, id content.ID, kind names.Kind) (*report.Share, error) {
	records, err := a.adoptableRecords(id, kind)
	if err != nil {
		return nil, err
	}
	for _, r := range records {
		whole, err := a.Files.IsUnchanged(ctx, r)
		if err != nil {
			return nil, err
		}
		if whole {
			return &r.Share, nil
		}
	}
	return nil, nil
}

// Exists reports whether a share that can serve as a replica of this content still exists. For a directory,
// it only checks that the directory exists. Verify reads the files.
func (a AdoptableShares) Exists(id content.ID, kind names.Kind) bool {
	records, err := a.adoptableRecords(id, kind)
	return err == nil && slices.ContainsFunc(records, a.Files.Servable)
}

// Verify reads the shares that can serve as the replica, until it finds an undamaged one, and records the
// time of this check. It also returns how many bytes it has read, and how many damaged shares it has found.
// If all shares are damaged, the error is ErrModified.
func (a AdoptableShares) Verify(ctx context.Context, id content.ID, held catalog.ReplicaRecord, progress func(report.Progress), rate int64) (read, damaged int64, err error) {
	reading := a.Files.Reread(progress, held.Size, rate)
	defer func() { read = reading.End() }()
	begun := time.Now()
	records, err := a.adoptableRecords(id, held.Kind)
	if err != nil {
		return 0, 0, err
	}
	for _, r := range records {
		whole, err := reading.VerifyShare(ctx, r)
		if err != nil {
			return 0, damaged, err
		}
		if whole {
			return 0, damaged, a.Files.Catalog.Replicas.SetVerified(id, begun)
		}
		damaged++
	}
	return 0, damaged, report.Errorf("%s: reading the shared file: %w", id, report.ErrModified)
}

// CheckGroups reads the given chunk groups from r, and returns ErrModified at the first one that does not
// match its hash.
func (fl *Files) CheckGroups(ctx context.Context, check catalog.GroupCheck, r io.ReaderAt, groups iter.Seq[int64]) error {
	buf := disk.GroupBuffers.Get().(*[content.GroupSize]byte)
	defer disk.GroupBuffers.Put(buf)
	for i := range groups {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := disk.ReadGroup(r, check.Size, i, buf); err != nil {
			return err
		}
		n := content.GroupLen(check.Size, i)
		fl.Hashed.Add(int64(n))
		right, err := check.Matches(i, buf[:n])
		if err != nil {
			return err
		}
		if !right {
			return fmt.Errorf("chunk group %d has changed: %w", i, report.ErrModified)
		}
	}
	return nil
}

// samples is the number of groups that SampleGroups yields for a large file. They include the first and the last
// group, because programs that edit a file in place usually change one of these.
const samples = 64

// SampleGroups yields the chunk groups to check in a file of size bytes, in ascending order. These are all groups
// of a file of up to disk.ReadWholeMax bytes, and a random selection for a larger one.
func SampleGroups(size int64) iter.Seq[int64] {
	groups := content.GroupCount(size)
	if size <= disk.ReadWholeMax {
		return AllGroups(size)
	}
	return func(yield func(int64) bool) {
		each := groups / samples
		for i := range int64(samples) {
			at := i*each + rand.Int64N(each) // random, so that repeated checks can find any modification
			switch i {
			case 0:
				at = 0
			case samples - 1:
				at = groups - 1
			}
			if !yield(at) {
				return
			}
		}
	}
}

// FirstAndLastGroup yields the first and the last chunk group, because most edits in place are there.
func FirstAndLastGroup(size int64) iter.Seq[int64] {
	return func(yield func(int64) bool) {
		last := content.GroupCount(size) - 1
		if yield(0) && last > 0 {
			yield(last)
		}
	}
}

func AllGroups(size int64) iter.Seq[int64] {
	return func(yield func(int64) bool) {
		for i := range content.GroupCount(size) {
			if !yield(i) {
				return
			}
		}
	}
}
