package add

import (
	"context"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/internal/store/symlinks"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// The symbolic links of a directory get into its attributes when its listing is complete, because a link may only name what is
// shared. A file is read once, however many links lead to it.

// selectLinks returns the links that go with a listing, and sets s.LinkedSize. found has their targets by their paths.
func selectLinks(s *report.Share, list *listing.File, found map[string]string) (links []symlinks.Link, _ error) {
	s.LinkedSize = 0
	if len(found) == 0 {
		return nil, nil
	}

	entries, err := list.LoadEntries()
	if err != nil {
		return nil, err
	}
	links, s.LinkedSize = symlinks.Publish(entries, found)
	return links, nil
}

// writeLinks copies the attributes from to the file to, with the result of selectLinks in place of their links.
func writeLinks(s *report.Share, list, from, to *listing.File, found map[string]string) error {
	for _, f := range []*listing.File{list, from} {
		if err := f.Flush(); err != nil {
			return err
		}
	}

	links, err := selectLinks(s, list, found)
	if err != nil {
		return err
	}
	return to.ReplaceLinks(from, links)
}

// warnOfUnlistedLinks names the links of the walk that arrive neither as links nor as copies. A listing has no place for a directory
// with nothing but links to directories, if it is itself reached through a link.
func (ls *lister) warnOfUnlistedLinks(published []symlinks.Link) {
	unlisted := maps.Clone(ls.walk.links)
	for _, l := range published {
		delete(unlisted, l.Path)
	}
	maps.DeleteFunc(unlisted, func(at, _ string) bool { return WasLeftOut(report.Share{Problems: ls.warner.problems.First}, at) })

	if len(unlisted) > 0 && ls.warner.problems.Count <= report.ProblemsMax {
		first := slices.Min(slices.Collect(maps.Keys(unlisted)))
		ls.warner.warnf("", "symbolic links that can't be kept, and are left out: %d, such as %s", len(unlisted), names.Escape(first))
	}
}

// listLinksExcept returns the targets of the links in attributes by their paths, and whether drops has left out any.
func listLinksExcept(attrs *listing.File, drops func(names.Path) bool) (found map[string]string, hasDropped bool) {
	found = map[string]string{}
	for _, l := range attrs.Links() {
		if drops(names.Path(l.Path)) {
			hasDropped = true
		} else {
			found[l.Path] = l.Target
		}
	}
	return found, hasDropped
}

// reviseLinks returns the links of a directory after a scan of some files, or nil if those in old need no change.
func (tw *treeWalk) reviseLinks(old *listing.File) map[string]string {
	found, hadVisited := listLinksExcept(old, func(p names.Path) bool {
		_, isVisited := slices.BinarySearch(tw.limits.lines, p)
		return isVisited
	})
	if !hadVisited && len(tw.links) == 0 {
		return nil
	}
	maps.Copy(found, tw.links)
	return found
}

// recordedLinksMax is the length of catalog.HowAdded.Links. A directory with more links is walked whole for a rule inside it.
const recordedLinksMax = 100

// listLinksToRecord returns catalog.HowAdded.Links. After a scan of some files, it may include links that are gone.
func (tw *treeWalk) listLinksToRecord() []string {
	paths := []string{}
	if tw.limits != nil {
		paths = slices.Clone(tw.previous.Watch.Links)
	}
	if paths == nil || len(paths)+len(tw.links) > recordedLinksMax {
		return nil
	}

	paths = slices.AppendSeq(paths, maps.Keys(tw.links))
	slices.Sort(paths)
	return slices.Compact(paths)
}

// keepPreviousLinks keeps the links at and below a path that can't be read now.
func (tw *treeWalk) keepPreviousLinks(l disk.UnreadableEntry) {
	for _, link := range tw.previousListing.links {
		isInside := strings.HasPrefix(link.Path+"/", string(l.Path)+"/")
		if isInside && !l.LeavesOut(names.Entry{Path: names.Path(link.Path), Kind: names.KindDir}) {
			tw.links[link.Path] = link.Target
		}
	}
}

// linkedFiles finds the entries of a walk that are the same file as an earlier one.
type linkedFiles struct {
	firstAlias map[string]string // for the walk: the first path with links that has led to a file, by its real path
}

// listEarlierPaths returns the local paths under which the walk may have visited the file of e already.
func (f *linkedFiles) listEarlierPaths(e disk.WalkEntry) (earlier []string) {
	if e.Real == "" {
		if alias, ok := f.firstAlias[e.Local]; ok {
			return []string{alias}
		}
		return nil
	}

	if e.Real < e.Local {
		earlier = append(earlier, e.Real)
	}
	if alias, ok := f.firstAlias[e.Real]; ok {
		return append(earlier, alias)
	}

	if f.firstAlias == nil {
		f.firstAlias = map[string]string{}
	}
	f.firstAlias[e.Real] = e.Local
	return earlier
}

// hashRepeatedFile is hashEntry for a job with earlier paths. All earlier entries must be in the listing.
func (ls *lister) hashRepeatedFile(ctx context.Context, files *treeOpener, j treeJob) (catalog.HashedFile, error) {
	now := disk.IdentityOf(j.entry.Info)
	for _, local := range j.earlier {
		record, ok, err := ls.recorder.findNewRecord(filepath.Join(ls.path, filepath.FromSlash(local)))
		if err != nil {
			return catalog.HashedFile{}, err
		}
		if ok && !record.Modified && record.Identity.Size == now.Size && record.Identity.Mtime == now.Mtime {
			h := catalog.HashedFile{Path: filepath.Join(ls.path, filepath.FromSlash(j.entry.Local)), Record: record, Watched: ls.previousFiles.isWatched}
			return h, ls.hasher.checkRepeatedFile(&h, now)
		}
	}

	ls.progress.Expect(now.Size)
	return ls.hasher.hashEntry(ctx, files, j.entry)
}

// checkRepeatedFile checks the restrictions of the file's other path, as hashEntry does.
func (hs *hasher) checkRepeatedFile(h *catalog.HashedFile, now disk.Identity) error {
	_, isUnchanged, err := hs.previousFiles.findUnchangedRecord(h.Path, now)
	if err != nil {
		return err
	}
	if isUnchanged {
		return hs.gate.checkUnchangedFile(h.Path, now, h)
	}

	if err := hs.gate.checkRestriction(h.Path, now, nil); err != nil {
		return err
	}
	return hs.gate.checkRestriction(h.Path, now, h)
}
