package send

import (
	"context"
	"errors"
	"maps"
	"path"
	"slices"

	"github.com/p2pshare/p2pshare/share/internal/lookup/reader"
	"github.com/p2pshare/p2pshare/share/internal/store/saving"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// pick is the part of an offer that the user has chosen.
type pick struct {
	items   []report.OfferItem // those with a picked path; their sizes count only the picked files
	include map[int][]string   // by the index in items: the patterns for a directory that is not picked whole
	missing []names.Path       // the picked paths that the offer does not have
}

// Pick reduces a waiting offer, whose items are in tree, to some of its paths; see share.Library.PickFromOffer.
func (of *Office) Pick(ctx context.Context, id string, tree *Tree, only []names.Path) error {
	only = slices.Compact(slices.Sorted(slices.Values(only)))
	if len(only) == 0 || len(only) > report.OfferItemsMax {
		return report.Explainf(report.ErrRefused, "pick between 1 and %d files", report.OfferItemsMax)
	}

	picked, err := tree.selectPaths(ctx, only)
	if err != nil {
		return err
	}
	if len(picked.missing) > 0 {
		return newNotOfferedError(picked.missing[0])
	}

	if err := of.Life.Err(); err != nil {
		return err
	}
	return of.Desk.Narrow(id, only, picked.items)
}

// pickItems reduces t.items to the paths that the user has picked.
func (t *offerDownload) pickItems(ctx context.Context, only []names.Path) (err error) {
	tree := t.newTree(t.offer.From, t.items)
	t.tally.Of, err = tree.countFiles(ctx)
	if err != nil {
		return err
	}
	t.isTotalFixed = true
	t.isPick = true

	if t.options.Output != nil && len(only) == 1 { // a stream gets the file without its directory
		m, err := tree.Resolve(ctx, only[0])
		t.items = []report.OfferItem{{Name: m.Name, Kind: m.Kind, Size: m.Size, ID: m.ID}}
		return err
	}

	picked, err := tree.selectPaths(ctx, only)
	if err != nil {
		return err
	}
	t.items = picked.items
	t.include = picked.include
	for _, p := range picked.missing { // an item without an ID is reported as missing
		t.items = append(t.items, report.OfferItem{Name: names.Name(path.Base(string(p))), Kind: names.KindFile})
	}

	// Release 0.6.0 has stored an item for each picked path.
	t.offer.Count = len(t.items)
	t.offer.Items = t.items[:min(len(t.items), report.OfferItemsShown)]
	return nil
}

// selectPaths returns the items that have the given paths, in the order of the offer.
func (t *Tree) selectPaths(ctx context.Context, only []names.Path) (pick, error) {
	isFound := map[names.Path]bool{}
	patterns := map[string][]string{} // by the name of the item
	for _, p := range only {
		isFound[p] = false
		if name, inside := cutItemName(p); inside != "" {
			patterns[name] = append(patterns[name], saving.IncludeExactly(inside))
		}
	}

	picked := pick{include: map[int][]string{}}
	for _, name := range t.order {
		item := t.items[name]
		_, isWhole := isFound[names.Path(name)]
		hasPickInside := item.Kind == names.KindDir && patterns[name] != nil
		if item.ID.IsZero() || (!isWhole && !hasPickInside) {
			continue
		}

		part, hasEntry := item, false
		if hasPickInside {
			var err error
			part, hasEntry, err = t.measurePart(ctx, name, isFound)
			if err != nil && !errors.Is(err, report.ErrNotFound) {
				return pick{}, err
			}
		}

		switch {
		case isWhole:
			isFound[names.Path(name)] = true
			picked.items = append(picked.items, item)
		case hasEntry:
			picked.include[len(picked.items)] = patterns[name]
			picked.items = append(picked.items, part)
		}
	}

	maps.DeleteFunc(isFound, func(_ names.Path, found bool) bool { return found })
	picked.missing = slices.Sorted(maps.Keys(isFound))
	return picked, nil
}

// measurePart describes the picked files of the directory with this name. The keys of isFound are the picked paths, and
// measurePart marks those that the directory has.
func (t *Tree) measurePart(ctx context.Context, name string, isFound map[names.Path]bool) (part report.OfferItem, hasEntry bool, _ error) {
	item := t.items[name]
	part = report.OfferItem{Name: item.Name, Kind: item.Kind, ID: item.ID, Attrs: item.Attrs, Private: item.Private}
	for e, err := range t.opener.ReadResolved(ctx, t.resolveItem(item), reader.Options{}) {
		if err != nil {
			return part, hasEntry, err
		}
		if !markPicksOf(names.Path(name)+"/"+e.Path, isFound) {
			continue
		}

		hasEntry = true
		if e.Kind == names.KindFile {
			part.Files++
			part.Size = min(part.Size+e.Size, item.Size) // the download refuses a directory that is larger than it was offered
		}
	}
	return part, hasEntry, nil
}

// markPicksOf marks the keys of isFound that are the entry or a directory above it, and reports whether there are any.
func markPicksOf(entry names.Path, isFound map[names.Path]bool) (isPicked bool) {
	for p := string(entry); p != path.Dir(p); p = path.Dir(p) {
		if _, ok := isFound[names.Path(p)]; ok {
			isFound[names.Path(p)] = true
			isPicked = true
		}
	}
	return isPicked
}
