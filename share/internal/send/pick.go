package send

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/shares/download"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Pick reduces a waiting offer, whose items are in tree, to some of its paths; see share.Library.PickFromOffer.
func (of *Office) Pick(ctx context.Context, id string, tree *Tree, only []names.Path) error {
	only = slices.Compact(slices.Sorted(slices.Values(only)))
	if len(only) == 0 || len(only) > report.OfferItemsMax {
		return fmt.Errorf("pick between 1 and %d files: %w", report.OfferItemsMax, report.ErrRefused)
	}

	items := make([]report.OfferItem, len(only))
	for i, p := range only {
		item, _, err := tree.describePath(ctx, p)
		if err != nil {
			return err
		}
		items[i] = item
	}

	if err := of.Life.Err(); err != nil {
		return err
	}
	return of.Desk.Narrow(id, only, items)
}

// pickItems replaces t.items by the files and directories that the user has picked from them.
func (t *offerDownload) pickItems(ctx context.Context, only []names.Path) error {
	tree := t.newTree(t.offer.From, t.items)
	attrs := map[content.ID]*download.PickedAttrs{}
	all, err := tree.countFiles(ctx)
	if err != nil {
		return err
	}
	t.tally.Of = all
	t.isTotalFixed = true
	t.items = make([]report.OfferItem, len(only))
	t.picked = map[int]download.PickedPart{}
	for i, p := range only {
		item, subdir, err := tree.describePath(ctx, p)
		if errors.Is(err, report.ErrNotFound) { // an item without an ID is reported as missing
			item = report.OfferItem{Name: names.Name(path.Base(string(p))), Kind: names.KindFile}
		} else if err != nil {
			return err
		}
		part := download.PickedPart{Subdir: subdir, IsRepeated: hasParentIn(only, p)}
		if dir, inside := tree.splitPath(p); inside != "" && item.Kind == names.KindFile {
			if attrs[dir.Attrs] == nil {
				attrs[dir.Attrs] = &download.PickedAttrs{ID: dir.Attrs}
			}
			part.File = inside
			part.Attrs = attrs[dir.Attrs]
			part.Attrs.Files = append(part.Attrs.Files, inside)
		}
		t.items[i] = item
		t.picked[i] = part
	}
	return nil
}

func hasParentIn(sorted []names.Path, p names.Path) bool {
	for dir := path.Dir(string(p)); dir != path.Dir(dir); dir = path.Dir(dir) {
		if _, found := slices.BinarySearch(sorted, names.Path(dir)); found {
			return true
		}
	}
	return false
}
