package share

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/add"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// MoveShares updates the shares whose files were moved from one directory to another. Both paths are absolute. It considers the
// missing shares that this peer has published below the directory from. If the same place below the directory to has exactly the
// same content, MoveShares shares it with the same options. The result absent counts the shares that exist in neither place.
func (l *Library) MoveShares(ctx context.Context, from, to string) (absent int, err error) {
	ctx, end, err := l.life.Use(ctx)
	if err != nil {
		return 0, err
	}
	defer end(&err)
	for r, err := range l.catalog.Shares() {
		if err != nil {
			return absent, err
		}
		inner, err := filepath.Rel(from, r.Path)
		if err != nil || !filepath.IsLocal(inner) || !r.Own || l.Kept(r.Scope) || !isAbsent(r.Path) {
			continue
		}
		path := filepath.Join(to, inner)
		if isAbsent(path) {
			absent++
		} else if err := l.moveShare(ctx, r, path); ctx.Err() != nil {
			return absent, ctx.Err()
		} else if err != nil {
			l.log.Warn("a share stays missing", "path", r.Path, "err", err)
		}
	}
	return absent, nil
}

func isAbsent(path string) bool {
	_, err := os.Stat(path)
	return errors.Is(err, fs.ErrNotExist)
}

func (l *Library) moveShare(ctx context.Context, old catalog.Record, path string) error {
	if _, err := l.adder.AddMoved(ctx, old, path); err != nil {
		return err
	}
	if _, err := l.Remove(ctx, old.Path); err != nil {
		return err
	}
	return l.publisher.AnnounceLater(path)
}

// AddOptionsOf returns the options with which an absolute path is shared. The result known is false if it is not
// shared, or if they were not recorded.
func (l *Library) AddOptionsOf(path string) (o AddOptions, known bool) {
	r, shared, err := l.catalog.RowAt(path)
	if err != nil || !shared {
		return o, false
	}
	recorded, known := add.OptionsOf(r)
	return AddOptions(recorded), known
}

// FindMovedShares returns a function that finds the share whose file or directory was moved to a path. It
// considers only shares with a restriction, an expiry, or excluded files.
func (l *Library) FindMovedShares() func(path string) (Share, bool) {
	type lost struct {
		share Share
		file  catalog.File // its first one
	}
	var all []lost
	for r, err := range l.catalog.Shares() {
		if err != nil || !l.adder.RestrictsMovedFiles(r) || l.files.StateForPeer(r) != StateMissing {
			continue
		}
		for f, err := range l.catalog.FilesFrom(r.Key, r.Path) {
			if err == nil && strings.HasPrefix(f.Path, r.Path) {
				all = append(all, lost{r.Share, f})
			}
			break
		}
	}
	return func(path string) (Share, bool) {
		for _, one := range all {
			now, err := disk.Identify(path + strings.TrimPrefix(one.file.Path, one.share.Path))
			if was := one.file.Identity; err == nil && now.Size == was.Size && now.Mtime == was.Mtime {
				return one.share, true
			}
		}
		return Share{}, false
	}
}
