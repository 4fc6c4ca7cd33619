package add

import (
	"context"
	"errors"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// A place has one share, under the path that the user has typed first. Only a link with another name, such as "latest", can give it
// a second one, and only with the same limits.

// chooseSpelling sets t.path to the path under which the place is shared already.
func (t *task) chooseSpelling(c *catalog.Catalog) {
	t.path = c.PathOfShare(t.path)
	if t.options.MovedFrom == t.path {
		t.options.MovedFrom = ""
	}
}

// replaceOtherSpellings is called when the job has published s for the path typed. It ends the shares of the same place that s
// replaces.
func (ad *Adder) replaceOtherSpellings(s report.Share, typed string, w *warner) error {
	c := ad.Catalog
	err := c.PutTypedAs(typed, s.Path)

	for _, other := range c.ListSpellings(s.Path)[1:] {
		r, isShared, readErr := c.ByPath(other)
		switch {
		case readErr != nil:
			return readErr
		case !isShared:
			err = errors.Join(err, c.ForgetExclusion(other))
		case !mayStayBeside(r.Share, s):
			err = errors.Join(err, ad.replaceShare(r, s, w))
		}
	}
	return err
}

// mayStayBeside reports whether old is just another name for the new share of its place.
func mayStayBeside(old, now report.Share) bool {
	hasSamePeople := !old.Scope.Wider(now.Scope) && !now.Scope.Wider(old.Scope)
	hasSameLimits := hasSamePeople && old.Term.Until.Equal(now.Term.Until) && old.HeldBack == now.HeldBack
	return hasSameLimits && old.SuspendedBy == "" && old.Name.Lookup() != now.Name.Lookup()
}

// replaceShare ends old. Unlike End, it keeps none of its restrictions, because those of now apply.
func (ad *Adder) replaceShare(old catalog.Record, now report.Share, w *warner) error {
	done, err := ad.Publisher.Retire(old, func() error { return ad.Remove(old.Key) })
	if !done {
		return err
	}

	if old.Watch != nil {
		ad.Watcher.Reload()
	}
	ad.Files.ReportEnd(old, report.StateRemoved)
	if old.Name != now.Name {
		w.warnf("add.renamed", "its previous name %s is no longer shared", names.Escape(string(old.Name)))
	}
	return errors.Join(err, ad.Catalog.PutTypedAs(old.Path, now.Path), ad.Catalog.ForgetExclusion(old.Path))
}

// restrictRealPlaces records the limits of the new shares that are reached through links, so that their files stay restricted when a
// link is pointed elsewhere.
func (ad *Adder) restrictRealPlaces(added ...report.Share) {
	paths := map[report.Scope][]string{}
	for _, s := range added {
		limits := s.Scope
		limits.Bounds.Until = s.Term.Until
		if isForFewerOrEnds(limits) && !ad.Access.IsPrivate(limits) && ad.Catalog.Spellings.FindAlias(s.Path) != "" {
			paths[limits] = append(paths[limits], s.Path)
		}
	}

	for limits, paths := range paths {
		err := ad.Access.RestrictPaths(paths, catalog.Restriction{Scope: limits, Cause: catalog.CauseUser}, nil)
		if err != nil { // only log it, because the shares have their limits
			ad.Log.Warn("recording the restriction of a link's target failed", "path", paths[0], "err", err)
		}
	}
}

// takeOutLinkedShares is called before a whole scan of a directory. A restricted share may have been copied into it, and been
// replaced by a link afterwards. The scan alone would keep the files that it has published meanwhile.
func (ad *Adder) takeOutLinkedShares(ctx context.Context, dir string) error {
	outer, _, err := ad.Catalog.ByPath(dir)
	if err != nil || outer.Kind != names.KindDir {
		return err
	}

	ad.Catalog.ReadSpellings()
	inside, err := ad.Catalog.SharesInside(dir)

	for _, r := range inside {
		hasFiles, _ := ad.Catalog.HasFilesAt(outer.Key, r.Path) // after an error, the scan fails too
		if hasFiles && r.Own && !disk.IsWithin(r.Path, dir) {
			ad.takeOutOfWiderDirs(ctx, r.Share, &warner{})
		}
	}
	return err
}
