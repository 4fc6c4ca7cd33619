package add

import (
	"context"
	"os"
	"path/filepath"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/shares/inuse"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Measure returns what Record would make, but without content IDs, because it reads no files. The size is approximate if
// files change, and includes restricted files. Measure calls visit for each entry of a directory.
func (ad *Adder) Measure(ctx context.Context, q Request, visit func(disk.WalkEntry)) (report.Share, error) {
	a, err := ad.newOwnedJob(q)
	if err != nil {
		return report.Share{}, err
	}
	s, info, err := a.checkAndDescribeShare()
	if err != nil || s.Kind == names.KindFile {
		if err == nil {
			s.Size = info.Size()
		}
		return s, err
	}
	root, err := os.OpenRoot(q.Path)
	if err != nil {
		return s, err
	}
	defer root.Close()
	w, err := a.newWalker(root)
	if err != nil {
		return s, err
	}
	w.Problem = func(report.Problem) {}
	w.Visit = func(e disk.WalkEntry) error {
		visit(e)
		if !e.Dir {
			s.Size += e.Info.Size()
			s.Files++
		}
		return nil
	}
	return s, w.Walk(ctx)
}

// newWalker returns a Walker for the entries of the directory at a.path that are shared. The caller sets the
// other fields.
func (a *addJob) newWalker(root *os.Root) (*disk.Walker, error) {
	excluded, err := disk.ReadPatterns(a.options.Exclude)
	w := &disk.Walker{
		Root: root, Hidden: a.options.Hidden, Exclude: excluded,
		Skip: func(local string, id disk.Identity, dir bool) bool {
			return a.isInDataDir(id) || (dir && node.IsHome(filepath.Join(a.path, filepath.FromSlash(local))))
		},
	}
	w.AlsoExclude, _ = disk.ReadPatterns(a.excludedByShare) // they were valid when the share was added
	if a.only != nil {
		w.Includes = a.only.Has
	}
	if a.options.Watch {
		w.IsTransient = func(local string, problem func(report.Problem)) bool {
			return disk.IsTemporaryName(local) || visitDatabaseLog(root, local, problem)
		}
	}
	return w, err
}

// visitDatabaseLog reports whether a file is a log of SQLite. A watched share leaves those out, because a follower would get a log
// and a database of different moments. A log with changes that the database lacks is a problem.
func visitDatabaseLog(root *os.Root, local string, problem func(report.Problem)) bool {
	if !inuse.IsDatabaseLog(root, local) {
		return false
	}
	if inuse.CheckDatabaseLog(root, local) != nil {
		why := "it has changes of a database, which are shared when a program closes that database"
		problem(report.Problem{Path: names.Escape(local), Why: why, Key: "entry.database_log"})
	}
	return true
}
