package share

import (
	"context"
	"io/fs"
	"iter"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/lookup/reader"
	"github.com/p2pshare/p2pshare/share/internal/lookup/resolve"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// OpenOptions are the options of Look, Open and ReadDir.
type OpenOptions struct {
	// Path selects a file inside the requested directory. For ReadDir and Look it can also be a directory.
	Path Path
	// Peers are asked first. If a peer has no ID, its address is dialled to learn the ID; see
	// node.Node.Learn.
	Peers []peer.AddrInfo
	// From, Any, Strict, AcceptChange and Pick decide what a name means, as in GetOptions.
	From                      peer.ID
	Any, Strict, AcceptChange bool
	Pick                      content.ID
	// StallMax is how long one Read may wait for data. 0: a minute.
	StallMax time.Duration
}

// Meant is the content that a request refers to; see Library.Look. It also remembers the sources of the content. Its
// fields are:
//
//	Name      the published name, or the last part of Path; may be empty
//	ID, Kind  the content
//	Path      the path of a selected subdirectory; ID is then that of the whole shared directory
//	Size      in bytes, according to the listing or the manifest; -1: unknown
type Meant = reader.Resolved

// Reader reads one content; see Library.Open. Only ReadAt may be called from several goroutines at the
// same time.
type Reader = reader.Reader

// FS is a shared directory as a file system; see Library.FS.
type FS = reader.FS

const (
	// CacheMaxDefault is the default of Config.CacheMax, in bytes. It is enough for an evening of videos.
	CacheMaxDefault = reader.CacheMaxDefault
	// CacheMaxMin is the minimum of Config.CacheMax, in bytes. It has room for the read-ahead of a few
	// Readers.
	CacheMaxMin = reader.CacheMaxMin
)

var (
	// ErrIsDir is returned if a directory is opened as a file. Open one of its files, or use ReadDir.
	ErrIsDir = reader.ErrIsDir
	// ErrStalled is returned if a read gets no data within OpenOptions.StallMax. The sources may be slow or
	// offline.
	ErrStalled = reader.ErrStalled
)

// NewMeant returns a Meant for content whose ID and kind are known, so that it can be opened without Look.
// The given peers are asked first. The size is -1 if it is unknown.
func NewMeant(n names.Name, id content.ID, k names.Kind, size int64, peers ...peer.AddrInfo) Meant {
	return reader.NewResolved(n, id, k, size, peers...)
}

func (l *Library) CacheUsage() (CacheUsage, error) { return l.opener.CacheUsage() }

// SetCacheMax sets the maximum size of the cache for data that Readers download, in bytes, and removes data
// that exceeds it. 0 means CacheMaxDefault, and less than CacheMaxMin means CacheMaxMin.
func (l *Library) SetCacheMax(bytes int64) { l.opener.SetCacheMax(bytes) }

// ReadDir yields all entries of a directory, including those in subdirectories, in the order of the listing.
// The directory is the one that w refers to, or the subdirectory o.Path in it. If the listing is not on this
// machine, it is downloaded.
func (l *Library) ReadDir(ctx context.Context, w names.What, o OpenOptions) iter.Seq2[names.Entry, error] {
	return l.opener.ReadDir(ctx, w, reader.Options(o))
}

// Entries is like ReadDir, but if w is a file, it yields that file. It leaves the trust book unchanged.
func (l *Library) Entries(ctx context.Context, w names.What, o FindOptions) iter.Seq2[names.Entry, error] {
	return l.opener.Entries(ctx, w, resolve.FindOptions(o), l.words.RememberListed)
}

// ReadMeant is like ReadDir, but for a directory that Look has returned.
func (l *Library) ReadMeant(ctx context.Context, m Meant, o OpenOptions) iter.Seq2[names.Entry, error] {
	return l.opener.ReadResolved(ctx, m, reader.Options(o))
}

// ReadChildren is like ReadMeant, but skips most entries in the subdirectories of m. It yields at least one entry of each
// subdirectory. So the time depends on the number of direct children of m, and not on the size of its subdirectories.
func (l *Library) ReadChildren(ctx context.Context, m Meant, o OpenOptions) iter.Seq2[names.Entry, error] {
	return l.opener.ReadChildren(ctx, m, reader.Options(o))
}

// FS returns the directory that w means, or o.Path inside it, as a file system. If w or o.Path means a file,
// the file system contains only this file. The listing is read at once and kept in memory, with some 100
// bytes per file.
//
// The file system and its files can be used until ctx ends. o.StallMax limits how long one read may wait.
func (l *Library) FS(ctx context.Context, w names.What, o OpenOptions) (*FS, error) {
	return l.opener.FS(ctx, w, reader.Options(o))
}

// Look finds out which content w means, and its kind, without downloading it. To find o.Path, it may read the
// listing of the directory. It returns the errors of Get.
func (l *Library) Look(ctx context.Context, w names.What, o OpenOptions) (Meant, error) {
	return l.opener.Resolve(ctx, w, reader.Options(o))
}

// LookIn is like Look, but for a path inside the directory m.
func (l *Library) LookIn(ctx context.Context, m Meant, p names.Path, o OpenOptions) (Meant, error) {
	return l.opener.ResolveIn(ctx, m, p, reader.Options(o))
}

// Open opens the file that w means, or the file o.Path in the directory that w means, for reading at any
// position. Data that is not on this machine is downloaded when it is read, and the data after it is
// downloaded ahead. Seek downloads nothing, and ends the read-ahead at the old position. All data is verified
// before it is returned. It is kept in the cache (SetCacheMax) and served to other peers, like the data of a
// running download.
//
// The reader can be used until ctx ends. Open returns when the size is known and verified. Open and Read
// return the errors of Get, ErrIsDir and ErrStalled. When Run ends, readers get no more data.
func (l *Library) Open(ctx context.Context, w names.What, o OpenOptions) (*Reader, error) {
	return l.opener.Open(ctx, w, reader.Options(o))
}

// OpenMeant is like Open, but for a file that Look has returned.
func (l *Library) OpenMeant(ctx context.Context, m Meant, o OpenOptions) (*Reader, error) {
	return l.opener.OpenResolved(ctx, m, reader.Options(o))
}

// IsLocal reports whether this peer can read the file with this content ID without asking other peers. It is false for
// a shared file that was changed or deleted.
func (l *Library) IsLocal(ctx context.Context, id content.ID) bool { return l.opener.IsLocal(ctx, id) }

// FetchTimes is like Times, but downloads the times that another peer has published. For a file without a time, it
// has the time of publishing.
func (l *Library) FetchTimes(ctx context.Context, m Meant) (of func(names.Path) time.Time, end func()) {
	return l.opener.FetchTimes(ctx, m)
}

// FindDates returns the argument of Meant.WithDates for the ID in w. Look finds the dates only for a name.
func (l *Library) FindDates(ctx context.Context, w names.What, o OpenOptions) report.Dates {
	dates, _ := runUntilClose(ctx, l, func(ctx context.Context) (report.Dates, error) { return l.opener.FindDates(ctx, w, o.Peers), nil })
	return dates // zero after Close
}

// Modes is like FetchTimes, but its first function returns the permissions that a copy of a file may have at most, so that it
// is not more open than the original. They are 0777 if they are unknown.
func (l *Library) Modes(ctx context.Context, m Meant) (of func(names.Path) fs.FileMode, end func()) {
	return l.opener.Modes(ctx, m)
}
