package add

import (
	"context"
	"errors"
	"io/fs"
	"iter"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// A part of a shared directory is made from its listing alone. So it never has a file, or a version of a file, that the
// directory did not have.

// selection says which entries a part keeps.
type selection struct {
	drops        func(p names.Path, isDir bool) bool
	keepsEmptied bool       // a directory that loses all of its entries stays as an empty one
	within       names.Path // the directory that has all dropped entries; empty: the top
}

// replacedTries is how often a part is made if its directory gets a new version meanwhile.
const replacedTries = 3

// retryWithRecord calls work with the owner's record of path, if there is one, and again if work finds that the record was replaced.
func (ad *Adder) retryWithRecord(ctx context.Context, owner report.Owner, path string, work func(catalog.Record) error) error {
	done, err := ad.recording.takeTurn(ctx, owner, path)
	if err != nil {
		return err
	}
	defer done()
	for try := 1; ; try++ {
		r, ok, err := ad.Catalog.ByOwner(owner, path)
		if err != nil || !ok {
			return err
		}
		err = work(r)
		mayBeReplaced := errors.Is(err, catalog.ErrReplaced) || errors.Is(err, fs.ErrNotExist)
		if !mayBeReplaced || try == replacedTries {
			return err
		}
	}
}

// takeOutOfWiderDirs takes the restricted share s out of the user's shared, offered and linked directories that give it to more
// people, or for longer.
func (ad *Adder) takeOutOfWiderDirs(ctx context.Context, s report.Share, w *warner) {
	if !isForFewerOrEnds(*s.ScopeOfCopies()) || ad.Access.IsPrivate(s.Scope) {
		return
	}

	above, err := ad.Catalog.RecordsAbove(s.Path)
	for _, r := range above {
		err = errors.Join(err, ad.takeOutIfWider(ctx, r.Owner, r.Path, s, w))
	}
	if err != nil { // the caller warns that the directory still has it
		ad.Log.Warn("taking a restricted path out of its shared folder failed", "path", s.Path, "err", err)
	}
}

func (ad *Adder) takeOutIfWider(ctx context.Context, owner report.Owner, dir string, s report.Share, w *warner) error {
	return ad.retryWithRecord(ctx, owner, dir, func(r catalog.Record) error {
		canChange := !access.HasFixedListing(r) && r.HeldBack == s.HeldBack
		if !canChange || !ad.Access.Widens(r.Share, *s.ScopeOfCopies()) {
			return nil
		}
		paths, err := ad.listPathsTo(r, s)
		if err != nil || len(paths) == 0 {
			return err
		}

		if err := ad.publishWithout(ctx, r, s, paths); err != nil {
			return err
		}
		if owner.IsZero() {
			w.warnf("add.taken_out", "%s is now shared without it, and has a new link", names.Escape(dir))
		} else {
			w.warnf("", "the %s of %s no longer has it", owner.Kind, names.Escape(dir))
		}
		return nil
	})
}

// listPathsTo returns the paths under which the directory r has the share inner, or files of it. Links give a file further paths.
func (ad *Adder) listPathsTo(r catalog.Record, inner report.Share) (paths []string, _ error) {
	var whole []string
	for _, local := range ad.Catalog.Locate(r.Path, inner.Path) {
		if path := filepath.Join(r.Path, local); hasPath(ad.Catalog, r.Key, path) {
			whole = append(whole, path)
		}
	}

	inodes := map[content.ID]map[uint64]bool{}
	shared, _, err := ad.Catalog.ByPath(inner.Path)
	if err != nil {
		return nil, err
	}
	for f, err := range ad.Catalog.FilesOfShare(shared.Key) {
		if err != nil {
			return nil, err
		}
		if inodes[f.ID] == nil {
			inodes[f.ID] = map[uint64]bool{}
		}
		inodes[f.ID][f.Identity.Ino] = f.Identity.Ino != 0
	}

	for id, isInner := range inodes {
		equal, err := ad.Catalog.AllFiles(id)
		if err != nil {
			return nil, err
		}
		for _, f := range equal {
			contains := func(dir string) bool { return disk.IsWithin(f.Path, dir) }
			isInOuter := f.Share == r.Key && isInner[f.Identity.Ino] && contains(r.Path)
			if isInOuter && !slices.ContainsFunc(whole, contains) {
				paths = append(paths, f.Path)
			}
		}
	}

	slices.Sort(paths)
	return append(whole, paths...), nil
}

// publishWithout publishes a new version of the directory old, which lacks the share inner. paths is a result of listPathsTo.
func (ad *Adder) publishWithout(ctx context.Context, old catalog.Record, inner report.Share, paths []string) error {
	local, err := filepath.Rel(old.Path, paths[0])
	if err != nil {
		return err
	}

	problems := report.Problems{First: slices.Clone(old.Problems), Count: old.ProblemCount}
	problems.Add(report.ProblemOf(filepath.ToSlash(local), &restrictedError{ad.describeAudience(*inner.ScopeOfCopies())}))
	keepsEmptied := inner.Kind == names.KindDir // as in a walk, so that the next one finds no change
	return ad.publishWithoutEntries(ctx, old, paths, keepsEmptied, func(part *catalog.Record) {
		part.Problems = problems.First
		part.ProblemCount = problems.Count
		ad.rememberLeftOut(ad.Catalog.Spellings.Find(inner.Path).Real())
	})
}

// publishWithoutEntries publishes a new version of the directory old, which lacks the entries at these absolute paths. complete
// may change the new record first. It is not called if old has none of them.
func (ad *Adder) publishWithoutEntries(ctx context.Context, old catalog.Record, paths []string, keepsEmptied bool, complete func(*catalog.Record)) error {
	if len(paths) == 0 {
		return nil
	}

	isTaken := map[names.Path]bool{}
	gone := []string{ad.Listings.Path(old.ID), ad.Listings.Path(old.Attrs)}
	for _, path := range paths {
		local, err := filepath.Rel(old.Path, path)
		if err != nil {
			return err
		}
		p, err := names.ParsePath(filepath.ToSlash(local))
		if err != nil {
			return err
		}
		isTaken[p] = true
		gone = slices.AppendSeq(gone, filesAt(ad.Catalog, old.Key, path))
	}

	drops := func(p names.Path, _ bool) bool {
		for p != "" && !isTaken[p] {
			p = parentOf(p)
		}
		return p != ""
	}
	return ad.makePart(ctx, old.Share, selection{drops, keepsEmptied, findCommonParent(isTaken)}, func(part report.Share, lists []catalog.HashedFile) error {
		r := old
		r.Share = part
		complete(&r)
		if err := ad.Publisher.Revise(old, r, lists, gone); err != nil {
			return err
		}
		return ad.Catalog.RevokeVersions(old)
	})
}

// makePart stores the listing and the attributes of a part of the directory s, and calls record, which must enter them into
// the catalog. It does nothing if the part is the whole directory.
func (ad *Adder) makePart(ctx context.Context, s report.Share, chosen selection, record func(report.Share, []catalog.HashedFile) error) error {
	whole, err := ad.Listings.Open(s.ID)
	if err != nil {
		return err
	}
	defer whole.Close()
	cut, err := planCut(whole.EntriesBelow(chosen.within), chosen)
	if err != nil || len(cut.dropped) == 0 {
		return err
	}
	var files [5]*listing.File
	for i := range files {
		files[i], err = ad.Listings.Create()
		if err != nil {
			return err
		}
		defer files[i].Discard()
	}
	list := files[0]
	attrs := files[1]
	emptied := files[2]
	noAttrs := files[3]
	withOldLinks := files[4]
	for _, dir := range cut.emptied {
		if err := emptied.Write(names.Entry{Path: dir, Kind: names.KindDir}); err != nil {
			return err
		}
	}
	if _, err := list.Patch(whole, emptied, slices.Sorted(slices.Values(slices.Concat(cut.dropped, cut.emptied)))); err != nil {
		return err
	}
	if err := ad.writeAttrsWithout(withOldLinks, s.Attrs, noAttrs, cut.dropped); err != nil {
		return err
	}
	if err := withOldLinks.Flush(); err != nil {
		return err
	}
	links, _ := listLinksExcept(withOldLinks, func(p names.Path) bool { return chosen.drops(p, false) && chosen.drops(p, true) })
	if err := writeLinks(&s, list, withOldLinks, attrs, links); err != nil {
		return err
	}
	kept, err := list.Keep(ctx)
	if err != nil {
		return err
	}
	lists := []catalog.HashedFile{kept}
	s.ID = kept.Record.ID
	s.Attrs = content.ID{}
	s.Size -= cut.size
	s.Files -= cut.files
	if attrs.Size() > 0 {
		kept, err = attrs.Keep(ctx)
		if err != nil {
			return err
		}
		lists = append(lists, kept)
		s.Attrs = kept.Record.ID
	}
	return record(s, lists)
}

// writeAttrsWithout copies the stored attributes with this ID, which may be zero, except those of the dropped paths.
func (ad *Adder) writeAttrsWithout(to *listing.File, id content.ID, empty *listing.File, dropped []names.Path) error {
	if id.IsZero() {
		return nil
	}
	all, err := ad.Listings.Open(id)
	if err != nil {
		return err
	}
	defer all.Close()
	return to.PatchAttrs(all, empty, dropped)
}

// listingCut is the difference between a directory and a part of it.
type listingCut struct {
	dropped     []names.Path // sorted; includes the directories above dropped entries that go with them
	emptied     []names.Path // sorted; directories that the part lists as empty ones
	files, size int64        // of the dropped files
}

func planCut(entries iter.Seq2[names.Entry, error], chosen selection) (cut listingCut, _ error) {
	dropped := map[names.Path]bool{}
	emptied := map[names.Path]bool{}
	filled := map[names.Path]bool{}
	markFilled := func(p names.Path) {
		for dir := parentOf(p); dir != "" && !filled[dir]; dir = parentOf(dir) {
			filled[dir] = true
		}
	}
	for e, err := range entries {
		if err != nil {
			return cut, err
		}
		if !chosen.drops(e.Path, e.Kind == names.KindDir) {
			markFilled(e.Path)
			continue
		}
		dropped[e.Path] = true
		if e.Kind == names.KindFile {
			cut.files++
			cut.size += e.Size
		}
		dir := parentOf(e.Path)
		for ; dir != "" && chosen.drops(dir, true); dir = parentOf(dir) {
			dropped[dir] = true
		}
		if dir != "" && chosen.keepsEmptied {
			emptied[dir] = true
			markFilled(dir)
		}
	}
	maps.DeleteFunc(emptied, func(dir names.Path, _ bool) bool { return filled[dir] })
	cut.dropped = slices.Sorted(maps.Keys(dropped))
	cut.emptied = slices.Sorted(maps.Keys(emptied))
	return cut, nil
}

// parentOf returns the directory of an entry, or "" at the top.
func parentOf(p names.Path) names.Path {
	dir, _ := path.Split(string(p))
	return names.Path(strings.TrimSuffix(dir, "/"))
}

// findCommonParent returns the innermost directory above all paths, or "" for the top.
func findCommonParent(paths map[names.Path]bool) names.Path {
	sorted := slices.Sorted(maps.Keys(paths))
	dir := parentOf(sorted[0])
	for dir != "" && !strings.HasPrefix(string(sorted[len(sorted)-1]), string(dir)+"/") {
		dir = parentOf(dir)
	}
	return dir
}
