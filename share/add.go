package share

import (
	"context"
	"io/fs"
	"slices"

	"github.com/p2pshare/p2pshare/share/internal/add"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/report"
)

// AddOptions are the options of one Add. The zero value shares publicly, under the name of the file or
// directory.
type AddOptions struct {
	// Name is the published name. If it is empty, the base name of the path is used.
	Name string
	// Hidden includes files and directories whose names begin with a dot.
	Hidden bool
	// Exclude has patterns of entries to leave out, in the format of .p2pignore files. A .p2pignore file
	// can't include these entries again. An absolute path in the directory means that entry.
	Exclude []string
	// DropRestrictions shares the path with these options alone. Otherwise it keeps the audience, the end, the patterns and the area
	// that it or a directory above it has or had, with a warning. The people of Scope always replace the earlier ones.
	DropRestrictions bool
	// Scope limits who may download the share. The zero value allows everybody.
	Scope Scope
	// Term says what ends the share. With the zero value it lasts until Remove.
	Term Term
	// Area limits the share to some local networks; see Library.AreaHere. With the zero value, a share with Scope.LANOnly
	// belongs to the network in which it is first served, and any other share to all networks.
	Area Area
	// HeldBack keeps the share in a closed network that this peer has left. Copy it from an earlier Share.
	HeldBack Network
	// Mirrors are URLs from which the same file can be downloaded, at most MirrorsMax; see ParseMirror. A
	// directory can't have mirrors.
	Mirrors []string
	// Note is a description in the manifest, of one line; see ParseNote.
	Note string
	// Watch keeps the share up to date with path while Library.Run runs, also after a restart: see
	// Library.Watching.
	Watch bool
	// Narrow makes Add return ErrRefused if it would make a file available to more people than before, as far
	// as this peer knows.
	Narrow bool
	// MovedFrom is the earlier absolute path of a directory that was moved. Add then lifts the restriction of that path, as
	// it does for its own. Otherwise it would leave out all files, because they are restricted.
	MovedFrom string
	// Lstat, if set, is called by AddMany instead of os.Lstat, so that a caller can reuse its own results. It may
	// be called from several goroutines. If a file changes after the caller has looked at it, AddMany may share
	// the old version. Add ignores Lstat.
	Lstat func(path string) (fs.FileInfo, error)
	// Progress, if set, is called from one goroutine at a time.
	Progress func(Progress)
	// Warn, if set, is called with a warning about each entry that is left out. The text is safe for a
	// terminal.
	Warn func(string)
	// WarnMessage, if set, is called instead of Warn, and also gets the key of the warning.
	WarnMessage func(Message)
}

// AddOutcome is the result of AddMany for one path.
type AddOutcome struct {
	Share    Share
	Err      error     // error of Add; nil if the path is shared
	Warnings []string  // warnings about this path, each safe for a terminal
	Messages []Message // the same warnings with their keys

	key catalog.Key // key of the share; 0 if it must be looked up by path
}

// Add shares the file or directory at path in place: it hashes the files, but does not copy them. The new
// share replaces an earlier share of path. Files that have not changed since then are not read again. If
// nothing has changed, Add only signs a new manifest, or keeps the old one if that is still valid.
//
// A directory leaves out the files and directories in it that the user has restricted to fewer people or a shorter time, and
// reports them as problems. A directory for everybody also leaves out the private downloads that were saved in it.
// It leaves out what the ignore files above it exclude, and what the user's present and earlier shares above and below it exclude,
// with a warning. Those lose what the new share excludes.
// A path that is added with a restriction is taken out of the user's wider shares that contain it.
//
// Add waits up to ten seconds for files that a program is writing. Then it shares what is there, and lists them in
// Share.Unfinished. Run shares each of them once more when it rests.
//
// Peers on the local network can find the share at once, and other peers after Announce.
//
// It returns ErrNotShareable for special files and for the data directory, ErrModified for a file that keeps
// changing, ErrBadName for a name that can't be published, ErrBadNote for an invalid note, and the system's
// errors for a path that can't be read. After an error the previous share of path remains.
func (l *Library) Add(ctx context.Context, path string, o AddOptions) (report.Share, error) {
	defer l.cleaner.ScheduleExpiry(o.Term)
	defer l.areas.ScheduleSettling(o.Area)
	return runUntilClose(ctx, l, func(ctx context.Context) (report.Share, error) {
		o, warning := l.ReadEarlier(path).completeOptions(path, o)
		added, err := l.adder.Add(ctx, path, add.Options(o))
		if err == nil && warning.Text != "" {
			add.SendWarning(warning, o.WarnMessage, o.Warn)
		}
		return added, err
	})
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
	defer l.cleaner.ScheduleExpiry(o.Term)
	defer l.areas.ScheduleSettling(o.Area)

	var added []AddOutcome
	addAll := func(paths []string, o AddOptions) {
		for _, a := range l.adder.AddMany(ctx, paths, add.Options(o)) {
			if a.Err != nil && context.Cause(ctx) == ErrClosed {
				a.Err = ErrClosed
			}
			added = append(added, AddOutcome{Share: a.Share, Err: a.Err, Warnings: a.Warnings, Messages: a.Messages, key: a.Key})
		}
	}

	if o.DropRestrictions {
		addAll(paths, o)
		return added
	}

	earlier := l.ReadEarlier(paths...)
	for i, path := range paths {
		own, warning := earlier.completeOptions(path, o)
		if warning.Text == "" {
			continue
		}

		addAll(paths[len(added):i], o)
		addAll(paths[i:i+1], own)
		if last := &added[i]; last.Err == nil {
			last.Warnings = append(last.Warnings, warning.Text)
			last.Messages = append(last.Messages, warning)
		}
	}
	addAll(paths[len(added):], o)
	return added
}

// AnnounceMany is like Announce, but for the results of AddMany. For paths that were not shared it returns
// AnnouncedNone.
func (l *Library) AnnounceMany(ctx context.Context, added []AddOutcome) []Announced {
	shares := make([]catalog.Key, len(added))
	for i, a := range added {
		shares[i] = a.key
		if a.Err == nil && a.key == 0 {
			if r, ok, err := l.catalog.ByPath(a.Share.Path); err == nil && ok {
				shares[i] = r.Key
			}
		}
	}
	return l.publisher.AnnounceMany(ctx, shares)
}

// Refresh checks whether the file or directory at path, which is absolute, has changed since it was shared.
// If so, Refresh shares the new version with the same options, and changed is true. Unless the share is
// watched, the new version is unlisted: other peers need its exact name or ID to download it, until the user
// adds it again.
//
// It returns ErrNotShared, the system's error if path does not exist any more, and ErrModified if a directory
// has changed and it is unknown with which options it was added.
func (l *Library) Refresh(ctx context.Context, path string) (s report.Share, changed bool, err error) {
	ctx, end, err := l.life.Use(ctx)
	if err != nil {
		return s, false, err
	}
	defer end(&err)
	return l.adder.Refresh(ctx, l.PathOfShare(path))
}

// Unchanged is like Refresh, but only reports whether the file or directory is the same as when it was
// shared.
func (l *Library) Unchanged(ctx context.Context, path string) (bool, error) {
	return runUntilClose(ctx, l, func(ctx context.Context) (bool, error) {
		r, ok, err := l.catalog.RowAt(l.readPath(path))
		if err != nil || !ok {
			return false, err
		}
		return l.adder.IsUnchanged(ctx, r)
	})
}

// FindRestriction returns who may download the absolute path so far, also if its share was removed or has expired. With
// inherited, a shared directory that contains the path counts as well. found is false if nothing restricts the path.
func (l *Library) FindRestriction(path string, inherited bool) (scope Scope, found bool) {
	find := l.adder.RestrictionOf
	if inherited {
		find = l.adder.RestrictionAround
	}
	known, err := find(path)
	if err != nil || known == nil { // Add fails as well if the catalog can't be read
		return Scope{}, false
	}
	return known.WithoutBounds(), !known.Public()
}

// FindExcluded returns the patterns with which the user shares the absolute path, also if that share was removed or has expired.
func (l *Library) FindExcluded(path string) []string {
	e, _ := add.FindOwnExclusion(l.catalog, path) // Add fails as well if the catalog can't be read
	return e.Patterns
}

// WithholdsEntry reports whether s is a downloaded or pinned directory with an entry that the user shares with fewer people, or
// for a shorter time. Such a directory must not be passed on as a whole.
func (l *Library) WithholdsEntry(s Share) bool {
	r, _, err := l.catalog.ByOwner(s.Owner, s.Path)
	return err == nil && access.HasFixedListing(r) && l.access.HasRestrictedShare(r)
}

// FindNameHolder returns the user's share of another path that would lose its name if Add shared the absolute path with these
// options. Shares for different people can have the same name.
func (l *Library) FindNameHolder(path string, o AddOptions) (holder Share, found bool) {
	holder, found = l.adder.FindNameHolder(path, add.Options(o))
	return holder, found && !isAbsent(holder.Path) // a share that was moved or deleted has nothing to lose
}
