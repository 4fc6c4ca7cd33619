package folder

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/retry"
	"github.com/p2pshare/p2pshare/share"
)

// A browser can't name a file on its disk, so the web interface uploads a copy of each file to be sent. These
// copies are in a hidden directory, which is left out when the user shares the folder. Nothing else uses that
// directory, so the copies can be removed after the offer without checking the user's own files.
//
//	FOLDER/.p2pshare-sent/TOP/talk.mp4     TOP contains one file or directory to send

const (
	sentDir = ".p2pshare-sent"
	// SentUnused is how long a copy is kept if no offer has used it, because the upload of the other files in
	// the offer may take hours.
	SentUnused = 24 * time.Hour
	sentLook   = time.Hour
)

// IsSentCopy reports whether path is the temporary copy of a file or directory that was uploaded to be sent.
func IsSentCopy(path string) bool { return filepath.Base(filepath.Dir(filepath.Dir(path))) == sentDir }

// RemoveSentCopies regularly removes the uploaded copies of files that no offer needs any more, until ctx
// ends.
func (f *Folder) RemoveSentCopies(ctx context.Context) error {
	used := map[string]bool{}
	for range retry.Attempts(ctx, retry.Plan{Min: sentLook}, f.library.OffersChanged) {
		f.RemoveUnusedCopies(used, time.Now())
	}
	return nil
}

// RemoveUnusedCopies removes the copies that are not shared. A copy is shared until its offer ends, or longer
// if the user has also shared it in another way. A copy that was never shared is only removed after
// SentUnused. The caller must pass the same map to each call, because the map records which copies were
// shared.
func (f *Folder) RemoveUnusedCopies(used map[string]bool, now time.Time) {
	f.mu.Lock()
	paths := slices.Clone(f.paths)
	f.mu.Unlock()
	for _, dir := range paths {
		f.removeUnusedCopiesIn(dir, used, now)
	}
}

func (f *Folder) removeUnusedCopiesIn(dir string, used map[string]bool, now time.Time) {
	root, err := os.OpenRoot(dir)
	if err != nil { // the folder does not exist yet, or its disk is not mounted
		return
	}
	defer root.Close()
	entries, err := fs.ReadDir(root.FS(), sentDir)
	if err != nil {
		return
	}
	for _, e := range entries {
		info, err := e.Info()
		if err != nil {
			continue
		}
		top := filepath.Join(sentDir, e.Name())
		path := filepath.Join(dir, top)
		switch shared, err := f.containsShare(path); {
		case err != nil:
		case shared:
			used[path] = true
		case used[path] || now.Sub(info.ModTime()) > SentUnused:
			if err := root.RemoveAll(top); err != nil {
				f.log.Warn("remove the copy of a sent file", "path", top, "err", err)
			}
			delete(used, path)
		}
	}
	f.batches.removeSentDirIfEmpty(root)
}

func (f *Folder) containsShare(path string) (shared bool, err error) {
	err = filepath.WalkDir(path, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		_, err = f.library.Lookup(path)
		switch {
		case err == nil:
			shared = true
			return filepath.SkipAll
		case errors.Is(err, share.ErrNotShared):
			return nil
		}
		return err
	})
	return shared, err
}
