package add

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/shares/inuse"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/exclusion"
	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// This file connects a job with package exclusion, which decides what stays out of its directory.

// filter leaves entries out of the walks of one directory by their names and places. It owns the rules of exclusion for that
// directory, and what the walks have found with them.
type filter struct {
	catalog *catalog.Catalog
	terms   *access.Terms
	home    dataDirGuard

	path      string
	movedFrom string
	owner     report.Owner
	hidden    bool // true: hidden entries are included
	exclude   []string
	only      *listing.PathSet // see Request
	isUpdate  bool
	isWatched bool

	rules    exclusion.Rules
	places   []catalog.Place // of the job's own patterns
	findings exclusion.Findings
}

// newFilter returns a filter that knows no rules of other shares yet.
func (ad *Adder) newFilter(t *task, home dataDirGuard) filter {
	return filter{
		catalog:   ad.Catalog,
		terms:     ad.Access.Terms,
		home:      home,
		path:      t.path,
		movedFrom: t.options.MovedFrom,
		owner:     t.owner,
		hidden:    t.options.Hidden,
		exclude:   t.options.Exclude,
		only:      t.only,
		isUpdate:  t.updatedKey != 0,
		isWatched: t.options.Watch,
	}
}

// loadExclusions finds the rules for the version that follows previous.
func (f *filter) loadExclusions(previous catalog.Record) (err error) {
	q := exclusion.Query{Dir: f.path, IsShare: f.owner.IsZero() || f.owner.Kind == report.OwnerLink, HasEnded: f.terms.Now().HasEnded}
	isNewShare := f.owner.IsZero() && !f.isUpdate
	if !isNewShare {
		q.Kept, err = loadInherited(f.catalog, previous)
		if err != nil {
			return err
		}
	}

	isComparison := !f.owner.IsZero() && f.isUpdate // it asks whether the user has changed a file, not a rule
	if isComparison {
		f.rules = exclusion.Restore(f.catalog, f.path, q.Kept)
		return nil
	}

	if f.owner.IsZero() {
		earlier, err := FindOwnExclusion(f.catalog, cmp.Or(f.movedFrom, f.path))
		if err != nil {
			return err
		}
		q.Own = &catalog.Exclusion{Dir: f.path, Patterns: f.exclude, Places: earlier.Places}
		f.places = exclusion.UpdatePlaces(*q.Own)
		q.Own.Places = f.places
	}
	f.rules, err = exclusion.Find(f.catalog, q)
	return err
}

// loadInherited returns the exclusions of other shares under which r was made.
func loadInherited(c *catalog.Catalog, r catalog.Record) ([]catalog.Exclusion, error) {
	more, err := c.MoreInherited(r.Key)
	return slices.Concat(listInheritedInRecord(r), more), err
}

func listInheritedInRecord(r catalog.Record) []catalog.Exclusion {
	if how := r.HowAdded(); how != nil {
		return how.Inherited
	}
	return nil
}

// FindOwnExclusion returns what the shares of the place dir exclude, or what its last ones have excluded.
func FindOwnExclusion(c *catalog.Catalog, dir string) (catalog.Exclusion, error) {
	var present, ended []catalog.Exclusion
	for _, spelled := range c.ListSpellings(dir) {
		r, _, err := c.ByPath(spelled)
		if err != nil {
			return catalog.Exclusion{}, err
		}
		if e, ok := exclusion.OfShare(r); ok {
			present = append(present, e)
			continue
		}

		e, _ := c.LastExclusionUnder(spelled) // a damaged record counts as none
		ended = append(ended, e)
	}

	if len(present) == 0 {
		return joinExclusions(dir, ended), nil
	}
	return joinExclusions(dir, present), nil
}

func joinExclusions(dir string, list []catalog.Exclusion) catalog.Exclusion {
	all := catalog.Exclusion{Dir: dir}
	for _, e := range list {
		isRepeated := func(pattern string) bool { return slices.Contains(all.Patterns, pattern) }
		all.Patterns = append(all.Patterns, slices.DeleteFunc(slices.Clone(e.Patterns), isRepeated)...)
		all.Places = append(all.Places, e.Places...)
	}
	return all
}

// rememberOwnExclusion is called when the job has published its share.
func (a *addJob) rememberOwnExclusion() {
	c := a.adder.Catalog
	var err error
	switch {
	case !a.isDir:
	case len(a.options.Exclude) > 0:
		err = c.RememberExclusion(a.filter.describeOwnExclusion())
	default:
		err = c.ForgetExclusion(a.path)
	}

	if err != nil { // only log it, because the path is already shared
		a.adder.Log.Warn("recording the exclusions of a share failed", "path", a.path, "err", err)
	}
}

func (f *filter) describeOwnExclusion() catalog.Exclusion {
	return exclusion.WithMark(catalog.Exclusion{Dir: f.path, Patterns: f.exclude, Places: f.places})
}

// splitInherited returns the applied exclusions for the record itself, and those for Catalog.SetMoreInherited.
func (f *filter) splitInherited() (first, more []catalog.Exclusion) {
	all := f.rules.ListInherited()
	count := min(len(all), catalog.InheritedInRecord)
	return all[:count], all[count:]
}

// storeMoreInherited must be called before the result of recordWalk is stored under a key.
func (f *filter) storeMoreInherited(key catalog.Key) error {
	_, more := f.splitInherited()
	return f.catalog.SetMoreInherited(key, more)
}

// walkQuietly walks the directory of the job, and ignores its problems. prepare sets the functions of the walker that the caller needs.
func (f *filter) walkQuietly(ctx context.Context, prepare func(*disk.Walker)) error {
	root, err := os.OpenRoot(f.path)
	if err != nil {
		return err
	}
	defer root.Close()

	w, err := f.newWalker(root)
	if err != nil {
		return err
	}
	w.Problem = func(report.Problem) {}
	w.Visit = func(disk.WalkEntry) error { return nil }

	prepare(w)
	return w.Walk(ctx)
}

// newWalker returns a Walker for the entries of the directory at f.path that are shared. The caller sets the
// other fields.
func (f *filter) newWalker(root *os.Root) (*disk.Walker, error) {
	excluded, err := disk.ReadPatterns(f.exclude)
	w := &disk.Walker{
		Root: root, Hidden: f.hidden, Exclude: excluded,
		Skip: func(local string, id disk.Identity, dir bool) bool {
			return f.home.isInDataDir(id) || (dir && node.IsHome(filepath.Join(f.path, filepath.FromSlash(local))))
		},
	}
	w.Inherited = f.rules.ForWalk(&f.findings)
	if f.owner.Kind != report.OwnerPin { // a pin must keep what its links show
		w.LinkToHidden = f.findings.NoteLinkToHidden
	}
	if f.only != nil {
		w.Includes = f.only.Has
	}
	if f.isWatched {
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

// listExcludedEntries returns the absolute paths of the entries that the record with this key has, and that a walk leaves out now.
func (f *filter) listExcludedEntries(ctx context.Context, key catalog.Key, visits func(local string) bool) (paths []string, _ error) {
	err := f.walkQuietly(ctx, func(w *disk.Walker) {
		w.Visits = visits
		w.Omitted = func(local string) {
			if path := filepath.Join(f.path, filepath.FromSlash(local)); hasPath(f.catalog, key, path) {
				paths = append(paths, path)
			}
		}
	})
	return paths, err
}
