package add

import (
	"context"
	"os"
	"path/filepath"
	"strings"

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
	s, info, home, err := a.adder.checkAndDescribeShare(&a.task)
	if err != nil || s.Kind == names.KindFile {
		if err == nil {
			s.Size = info.Size()
		}
		return s, err
	}
	a.home = home
	if err := a.loadExclusions(); err != nil {
		return s, err
	}

	err = a.walkQuietly(ctx, func(w *disk.Walker) {
		w.Visit = func(e disk.WalkEntry) error {
			visit(e)
			if !e.Dir {
				s.Size += e.Info.Size()
				s.Files++
			}
			if !e.Dir && e.Real != "" && (a.options.Hidden || !strings.Contains("/"+e.Real, "/.")) {
				s.LinkedSize += e.Info.Size()
			}
			return nil
		}
	})
	return s, err
}

// ListSurprises returns the warnings that Record would give about the exclusions and the private downloads of a directory. It is for
// a directory that is sealed instead, and reads no files.
func (ad *Adder) ListSurprises(ctx context.Context, q Request) ([]report.Message, error) {
	a, err := ad.newOwnedJob(q)
	if err != nil {
		return nil, err
	}
	info, err := os.Stat(q.Path)
	if err != nil || !info.IsDir() {
		return nil, err
	}

	a.isDir = true
	a.progress = report.NewMeter(nil, report.PhaseHashing)
	if err := a.loadRestrictions(); err != nil {
		return nil, err
	}

	err = a.walkQuietly(ctx, func(w *disk.Walker) {
		w.Meant = a.checkSubdirectory
		w.Visit = func(e disk.WalkEntry) error {
			_, err := a.findPathRestriction(filepath.Join(a.path, filepath.FromSlash(e.Local)))
			return err
		}
	})
	return a.findings.Describe(), err
}

// walkQuietly walks the directory of the job, and ignores its problems. prepare sets the functions of the walker that the caller needs.
func (a *addJob) walkQuietly(ctx context.Context, prepare func(*disk.Walker)) error {
	root, err := os.OpenRoot(a.path)
	if err != nil {
		return err
	}
	defer root.Close()

	w, err := a.newWalker(root)
	if err != nil {
		return err
	}
	w.Problem = func(report.Problem) {}
	w.Visit = func(disk.WalkEntry) error { return nil }

	prepare(w)
	return w.Walk(ctx)
}

// newWalker returns a Walker for the entries of the directory at a.path that are shared. The caller sets the
// other fields.
func (a *addJob) newWalker(root *os.Root) (*disk.Walker, error) {
	excluded, err := disk.ReadPatterns(a.options.Exclude)
	w := &disk.Walker{
		Root: root, Hidden: a.options.Hidden, Exclude: excluded,
		Skip: func(local string, id disk.Identity, dir bool) bool {
			return a.home.isInDataDir(id) || (dir && node.IsHome(filepath.Join(a.path, filepath.FromSlash(local))))
		},
	}
	w.Inherited = a.rules.ForWalk(&a.findings)
	if a.owner.Kind != report.OwnerPin { // a pin must keep what its links show
		w.LinkToHidden = a.findings.NoteLinkToHidden
	}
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
