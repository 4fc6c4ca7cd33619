package download

import (
	"context"
	"io/fs"
	"path"
	"slices"
	"sync"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/lookup/resolve"
	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// PickedPart locates an item that was picked from a larger directory. It is zero for other items.
type PickedPart struct {
	Subdir names.Path   // for a directory, whose Item has the ID of the larger one
	File   names.Path   // for a file
	Attrs  *PickedAttrs // for a file

	IsRepeated bool // a directory above it was also picked
}

// PickedAttrs has the times and modes of the files that were picked from one directory. They are downloaded once.
type PickedAttrs struct {
	ID    content.ID
	Files []names.Path

	once   sync.Once // sets the fields below
	byPath map[names.Path]disk.Attrs
	err    error
}

// fetchAttrs returns the time and mode of a picked file, or the zero value if they are unknown.
func (p PickedPart) fetchAttrs(ctx context.Context, d *Download) (disk.Attrs, error) {
	a := p.Attrs
	if a == nil {
		return disk.Attrs{}, nil
	}
	a.once.Do(func() {
		var all *listing.File
		all, a.err = d.fetchAttrsByID(ctx, a.ID, nil)
		if all != nil {
			defer all.Discard()
			a.byPath = selectAttrs(all, a.Files)
		}
	})
	return a.byPath[p.File], a.err
}

// fetchSelectedAttrs finds the time and mode of the one file that is saved from the directory c. Without them, the file is private.
func (d *Download) fetchSelectedAttrs(ctx context.Context, c resolve.Candidate, file names.Path) error {
	if d.options.Output != nil {
		return nil
	}
	d.onlyAttrsOf = file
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
	selected := map[names.Path]disk.Attrs{}
	rootMode := all.DirMode("")
	walk := listing.WalkAttrs(all)
	defer walk.Stop()
	for _, p := range slices.Sorted(slices.Values(files)) {
		attrs := walk.Of(p)
		dirModes := rootMode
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
