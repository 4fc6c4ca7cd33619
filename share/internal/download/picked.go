package download

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"
	"sync"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/listing"
	"github.com/p2pshare/p2pshare/share/internal/resolve"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// pickedPart locates an item that was picked from an offered directory. It is zero for other items.
type pickedPart struct {
	subdir names.Path   // for a directory; see OfferTree.Pick
	file   names.Path   // for a file
	attrs  *pickedAttrs // for a file

	isRepeated bool // a directory above it was also picked
}

// pickedAttrs has the times and modes of the files that were picked from one directory. They are downloaded once.
type pickedAttrs struct {
	id    content.ID
	files []names.Path

	once   sync.Once // sets the fields below
	byPath map[names.Path]disk.Attrs
	err    error
}

// pickItems replaces t.items by the files and directories that the user has picked from them.
func (t *offerDownload) pickItems(ctx context.Context, only []names.Path) error {
	tree, attrs := t.NewOfferTree(t.offer.From, t.items), map[content.ID]*pickedAttrs{}
	all, err := tree.countFiles(ctx)
	if err != nil {
		return err
	}
	t.tally.Of = all
	t.isTotalFixed = true
	t.items, t.picked = make([]report.OfferItem, len(only)), map[int]pickedPart{}
	for i, p := range only {
		item, subdir, err := tree.Pick(ctx, p)
		if errors.Is(err, report.ErrNotFound) { // an item without an ID is reported as missing
			item = report.OfferItem{Name: baseName(p), Kind: names.KindFile}
		} else if err != nil {
			return err
		}
		part := pickedPart{subdir: subdir, isRepeated: hasParentIn(only, p)}
		if dir, inside := tree.splitPath(p); inside != "" && item.Kind == names.KindFile {
			if attrs[dir.Attrs] == nil {
				attrs[dir.Attrs] = &pickedAttrs{id: dir.Attrs}
			}
			part.file, part.attrs = inside, attrs[dir.Attrs]
			part.attrs.files = append(part.attrs.files, inside)
		}
		t.items[i], t.picked[i] = item, part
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

// fetchAttrs returns the time and mode of a picked file, or the zero value if they are unknown.
func (p pickedPart) fetchAttrs(ctx context.Context, d *Download) (disk.Attrs, error) {
	a := p.attrs
	if a == nil {
		return disk.Attrs{}, nil
	}
	a.once.Do(func() {
		var all *listing.File
		if all, a.err = d.fetchAttrsByID(ctx, a.id, nil); all != nil {
			defer all.Discard()
			a.byPath = selectAttrs(all, a.files)
		}
	})
	return a.byPath[p.file], a.err
}

// selectedAttrsMax limits the attributes that are downloaded for one file of a share. It is enough for about 10,000 files.
const selectedAttrsMax = 1 << 20

// fetchSelectedAttrs finds the time and mode of the one file that is saved from the directory c. Without them, the file is private.
func (d *Download) fetchSelectedAttrs(ctx context.Context, c resolve.Candidate, file names.Path) error {
	if d.options.Output != nil {
		return nil
	}
	if c.Group == "" { // a pin may be the only copy, so its times are worth a long download
		d.attrsMax = selectedAttrsMax
	}
	all, err := d.Kind.FetchAttrs(ctx, c, nil)
	if all != nil {
		defer all.Discard()
		d.selected = selectAttrs(all, []names.Path{file})[file]
	}
	d.private = d.selected.Path == ""
	return err
}

// selectAttrs returns the attributes of some files. A file from a private directory becomes private itself, because it
// is saved without that directory.
func selectAttrs(all *listing.File, files []names.Path) map[names.Path]disk.Attrs {
	const othersMayEnter fs.FileMode = 0o001
	selected, rootMode, walk := map[names.Path]disk.Attrs{}, all.DirMode(""), listing.WalkAttrs(all)
	defer walk.Stop()
	for _, p := range slices.Sorted(slices.Values(files)) {
		attrs, dirModes := walk.Of(p), rootMode
		for dir := path.Dir(string(p)); dir != path.Dir(dir); dir = path.Dir(dir) {
			dirModes &= walk.DirMode(names.Path(dir))
		}
		if dirModes&othersMayEnter == 0 {
			attrs.Mode &= 0o700
		}
		selected[p] = attrs
	}
	return selected
}
