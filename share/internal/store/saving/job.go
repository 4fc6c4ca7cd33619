package saving

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/internal/transfer/recipe"
	"github.com/p2pshare/p2pshare/share/report"
)

// Job has the parameters and callbacks of a download or a replication.
type Job struct {
	Sources *fetch.SourceSet
	Meter   *report.Meter
	Note    func(format string, args ...any) // shows a message to the user
	Seeds   *Seeds                           // nil: none
	Here    Copies
	System  disk.System // rules for file names
	Foreign bool        // the files come from other people; see disk.MarkForeign

	Seeding *fetch.Seeding // serves what has arrived; may be nil
	// IsUnseeded means that this peer will not serve the finished files, so they need not stay in the system's cache.
	IsUnseeded bool

	// Plain returns the bytes of a file that is in a sealed directory, and is therefore not downloaded
	// itself. Nil: all files are downloaded.
	Plain func(id content.ID, size int64) io.ReaderAt

	Catalog *catalog.Catalog // records a directory's files as they are saved; may be nil

	// Previous maps the IDs of wanted files to the IDs of their old versions, which Here may have. May be nil.
	Previous map[content.ID]content.ID

	searchBudget recipe.Budget // limits the search for moved data in old versions
}

// Copies finds content that is already on this machine, so that it is copied instead of downloaded. The
// caller must verify the data.
type Copies interface {
	// Source returns the source that is reported for copied data.
	Source() fetch.Source
	// Open opens a file that probably has this content. The caller closes it.
	Open(ctx context.Context, id content.ID) (*os.File, error)
	// Small is like Open, but looks for several small files (one chunk group each) at once.
	Small(ctx context.Context, files []*fetch.SmallFile) (Copier, error)
}

// Copier reads a file's content into buf from somewhere on this machine. The data is not verified. It returns
// false if there is no such content.
type Copier func(file *fetch.SmallFile, buf *[content.GroupSize]byte) bool

func (j *Job) countCopied(bytes int64) { j.Sources.CountReceived(j.Here.Source(), bytes) }

// Abandon removes the partial file or directory of an interrupted download. name is the path in root where
// the complete download would have been saved. Abandon does nothing if another download is using the partial
// data.
func Abandon(root *os.Root, name string) error {
	temp := tempName(root, name)
	info, err := root.Lstat(temp)
	if errors.Is(err, fs.ErrNotExist) || (err == nil && !info.IsDir() && !info.Mode().IsRegular()) {
		return nil
	}
	if err != nil {
		return err
	}
	lock := temp
	if info.IsDir() {
		lock = tempName(root, temp) // as in Tree.buildUnderTempName
	}
	f, err := root.OpenFile(lock, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	if free, err := disk.TryLock(f); err != nil || !free {
		return err
	}
	mine, err1 := f.Stat()
	there, err2 := root.Lstat(lock)
	if errors.Join(err1, err2) != nil || !os.SameFile(mine, there) {
		return nil // another download has completed and renamed the partial file
	}
	if there, err := root.Lstat(temp); err != nil || !os.SameFile(info, there) {
		return root.Remove(lock) // another download has finished before the call of OpenFile, so this call has created an empty file
	}
	return errors.Join(root.RemoveAll(temp), root.RemoveAll(lock))
}
