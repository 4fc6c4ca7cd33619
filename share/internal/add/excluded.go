package add

import (
	"cmp"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/exclusion"
	"github.com/p2pshare/p2pshare/share/report"
)

// This file connects a job with package exclusion, which decides what stays out of its directory.

// exclusions is the part of a job that loadExclusions sets.
type exclusions struct {
	rules    exclusion.Rules
	places   []catalog.Place // of the job's own patterns
	findings exclusion.Findings
}

// loadExclusions needs a.previous.
func (a *addJob) loadExclusions() (err error) {
	q := exclusion.Query{Dir: a.path, IsShare: a.owner.IsZero() || a.owner.Kind == report.OwnerLink, HasEnded: a.adder.Access.Terms.Now().HasEnded}
	isNewShare := a.owner.IsZero() && a.updatedKey == 0
	if !isNewShare {
		q.Kept, err = a.adder.loadInherited(a.previous)
		if err != nil {
			return err
		}
	}

	isComparison := !a.owner.IsZero() && a.updatedKey != 0 // it asks whether the user has changed a file, not a rule
	if isComparison {
		a.rules = exclusion.Restore(a.adder.Catalog, a.path, q.Kept)
		return nil
	}

	if a.owner.IsZero() {
		earlier, err := a.adder.FindOwnExclusion(cmp.Or(a.options.MovedFrom, a.path))
		if err != nil {
			return err
		}
		q.Own = &catalog.Exclusion{Dir: a.path, Patterns: a.options.Exclude, Places: earlier.Places}
		a.places = exclusion.UpdatePlaces(*q.Own)
		q.Own.Places = a.places
	}
	a.rules, err = exclusion.Find(a.adder.Catalog, q)
	return err
}

// loadInherited returns the exclusions of other shares under which r was made.
func (ad *Adder) loadInherited(r catalog.Record) ([]catalog.Exclusion, error) {
	more, err := ad.Catalog.MoreInherited(r.Key)
	return slices.Concat(listInheritedInRecord(r), more), err
}

func listInheritedInRecord(r catalog.Record) []catalog.Exclusion {
	if how := r.HowAdded(); how != nil {
		return how.Inherited
	}
	return nil
}

// FindOwnExclusion returns what the shares of the place dir exclude, or what its last ones have excluded.
func (ad *Adder) FindOwnExclusion(dir string) (catalog.Exclusion, error) {
	var present, ended []catalog.Exclusion
	for _, spelled := range ad.Catalog.ListSpellings(dir) {
		r, _, err := ad.Catalog.ByPath(spelled)
		if err != nil {
			return catalog.Exclusion{}, err
		}
		if e, ok := exclusion.OfShare(r); ok {
			present = append(present, e)
			continue
		}

		e, _ := ad.Catalog.LastExclusionUnder(spelled) // a damaged record counts as none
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
		err = c.RememberExclusion(a.describeOwnExclusion())
	default:
		err = c.ForgetExclusion(a.path)
	}

	if err != nil { // only log it, because the path is already shared
		a.adder.Log.Warn("recording the exclusions of a share failed", "path", a.path, "err", err)
	}
}

func (a *addJob) describeOwnExclusion() catalog.Exclusion {
	return exclusion.WithMark(catalog.Exclusion{Dir: a.path, Patterns: a.options.Exclude, Places: a.places})
}

// hasRecordedWalk reports whether recordWalk would leave how as it is.
func (a *addJob) hasRecordedWalk(how *catalog.HowAdded) bool {
	if how == nil {
		return true
	}
	now := *how
	a.recordWalk(&now)
	return reflect.DeepEqual(now, *how)
}

// recordWalk stores the exclusions that the job has applied, and the links that it has found.
func (a *addJob) recordWalk(how *catalog.HowAdded) {
	how.Places = a.places
	how.Inherited, _ = a.splitInherited()
	how.Links = a.listLinksToRecord()
}

// splitInherited returns the applied exclusions for the record itself, and those for Catalog.SetMoreInherited.
func (a *addJob) splitInherited() (first, more []catalog.Exclusion) {
	all := a.rules.ListInherited()
	count := min(len(all), catalog.InheritedInRecord)
	return all[:count], all[count:]
}

// storeMoreInherited must be called before the result of recordWalk is stored under a key.
func (a *addJob) storeMoreInherited(key catalog.Key) error {
	_, more := a.splitInherited()
	return a.adder.Catalog.SetMoreInherited(key, more)
}

// warnOfFindings is called after a complete walk.
func (a *addJob) warnOfFindings() {
	for _, m := range a.findings.Describe() {
		a.warner.warn(m)
	}
}

// notePrivateDownload is called for an entry that the job includes in spite of its restriction. If the user has named a private
// directory, its entries are no surprise.
func (a *addJob) notePrivateDownload(path string, r catalog.Restriction) {
	rules := a.adder.Access
	isPrivate := r.Cause == catalog.CauseDownload && rules.IsPrivate(r.Scope)
	isNamed := path == a.path || (a.lifted != nil && rules.IsPrivate(*a.lifted))
	if !isPrivate || isNamed {
		return
	}

	info, err := os.Stat(path)
	local := strings.TrimPrefix(strings.TrimPrefix(path, a.path), string(filepath.Separator))
	a.findings.NotePrivateDownload(filepath.ToSlash(local), err == nil && info.IsDir())
}
