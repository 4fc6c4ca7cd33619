package share

import (
	"context"
	"slices"

	"github.com/p2pshare/p2pshare/share/internal/add"
	"github.com/p2pshare/p2pshare/share/report"
)

// AddOptions are the options of one Add. The zero value shares publicly, under the name of the file or
// directory.
type AddOptions = add.Options

// AddOutcome is the result of AddMany for one path.
type AddOutcome = add.Outcome

// Add shares the file or directory at path in place: it hashes the files, but does not copy them. The new
// share replaces an earlier share of path. Files that have not changed since then are not read again. If
// nothing has changed, Add only signs a new manifest, or keeps the old one if that is still valid.
//
// Peers on the local network can find the share at once, and other peers after Announce.
//
// It returns ErrNotShareable for special files and for the data directory, ErrModified for a file that keeps
// changing, ErrBadName for a name that can't be published, ErrBadNote for an invalid note, and the system's
// errors for a path that can't be read. After an error the previous share of path remains.
func (l *Library) Add(ctx context.Context, path string, o AddOptions) (report.Share, error) {
	return runUntilClose(ctx, l, func(ctx context.Context) (report.Share, error) { return l.adder.Add(ctx, path, o) })
}

// AddMany is like Add for several paths, and returns the results in the same order. It is meant for small
// files. It ignores the options Name, Mirrors, Warn and WarnMessage, and Progress counts all paths together. AnnounceMany
// announces the shares beyond the local network.
func (l *Library) AddMany(ctx context.Context, paths []string, o AddOptions) []AddOutcome {
	ctx, end, err := l.life.Use(ctx)
	if err != nil {
		return slices.Repeat([]AddOutcome{{Err: err}}, len(paths))
	}
	defer end(&err)
	added := l.adder.AddMany(ctx, paths, o)
	if context.Cause(ctx) == ErrClosed {
		for i := range added {
			if added[i].Err != nil {
				added[i].Err = ErrClosed
			}
		}
	}
	return added
}

// AnnounceMany is like Announce, but for the results of AddMany. For paths that were not shared it returns
// AnnouncedNone.
func (l *Library) AnnounceMany(ctx context.Context, added []AddOutcome) []Announced {
	return l.adder.AnnounceMany(ctx, added)
}

// Refresh checks whether the file or directory at path, which is absolute, has changed since it was shared.
// If so, Refresh shares the new version with the same options, and changed is true. Unless the share is
// watched, the new version is unlisted: other peers need its exact name or ID to download it, until the user
// adds it again.
//
// It returns ErrNotShared, the system's error if path does not exist any more, and ErrModified if a directory
// has changed and it is unknown with which options it was added.
func (l *Library) Refresh(ctx context.Context, path string) (s report.Share, changed bool, err error) {
	return l.refreshShare(ctx, path, true)
}

// ShareAgain is like Refresh, but the new version is for everybody who could find and download the earlier one.
func (l *Library) ShareAgain(ctx context.Context, path string) (s report.Share, changed bool, err error) {
	return l.refreshShare(ctx, path, false)
}

func (l *Library) refreshShare(ctx context.Context, path string, unlist bool) (s report.Share, changed bool, err error) {
	ctx, end, err := l.life.Use(ctx)
	if err != nil {
		return s, false, err
	}
	defer end(&err)
	return l.adder.Refresh(ctx, path, unlist)
}

// Unchanged is like Refresh, but only reports whether the file or directory is the same as when it was
// shared.
func (l *Library) Unchanged(ctx context.Context, path string) (bool, error) {
	return runUntilClose(ctx, l, func(ctx context.Context) (bool, error) { return l.adder.Unchanged(ctx, path) })
}
