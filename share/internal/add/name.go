package add

import (
	"cmp"
	"path/filepath"
	"slices"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// FindNameHolder implements Library.FindNameHolder of package share.
func (ad *Adder) FindNameHolder(path string, o Options) (holder report.Share, found bool) {
	name, err := names.ParseName(cmp.Or(o.Name, filepath.Base(path)))
	if err != nil || ad.Access.IsPrivate(o.Scope) {
		return holder, false
	}
	// The error is ignored, because adding fails as well if the catalog can't be read.
	newest, ok, _ := ad.Catalog.FindByName(name.Digest(), func(r catalog.Record) bool {
		isServed := r.HeldBack == o.HeldBack && !ad.Access.Terms.Now().HasEnded(r.Term)
		isForOthers := r.Own && !r.Kept
		return isServed && isForOthers && haveCommonPeople(r.Scope, o.Scope)
	})
	if !ok {
		return holder, false
	}
	holder = newest.Share
	return holder, holder.Path != o.MovedFrom && !ad.Catalog.IsSamePlace(holder.Path, path)
}

// stopWatching keeps a share that has lost its name as it is, because its next version would take the name back.
func (ad *Adder) stopWatching(holder report.Share, w *warner) {
	r, ok, err := ad.Catalog.ByPath(holder.Path)
	if err == nil && ok && r.Watch != nil {
		err = ad.Catalog.Amend(r.Key, func(r *catalog.Record) {
			if r.Watch != nil && r.Kind == names.KindDir {
				r.How = &r.Watch.HowAdded
			}
			r.Watch = nil
			r.Watched = false
		})
		ad.Watcher.Reload()
		w.warnf("add.not_watched", "%s is no longer watched for changes", names.Escape(holder.Path))
	}
	if err != nil { // only log it, because the new share is already published
		ad.Log.Warn("ending the watching of a share failed", "path", holder.Path, "err", err)
	}
}

// haveCommonPeople reports whether some peer is in both scopes.
func haveCommonPeople(a, b report.Scope) bool {
	return a.To == "" || slices.ContainsFunc(a.People(), b.Includes)
}
