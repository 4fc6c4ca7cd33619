package follow

import (
	"errors"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/internal/store/placing"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// A watched share publishes the files that an update saves in it. If the publisher follows this share, also by way of
// other peers, the files go round in a circle and are copied without end. No peer knows who follows it. So each update
// looks for this peer's own files in the publisher's version, and the order of the users' commands does not matter:
//
//   - If they return in a subdirectory, the update fails with a NestedError; see nested.go.
//   - If they return at the same path, the update waits with a Question, because the publisher may also have
//     got them in another way.

// checkCircle returns a NestedError or a Question if the publisher's version c has files of this peer's watched shares.
func (k *followKind) checkCircle(c content.ID, publisher *listing.File) error {
	f := k.record
	wasNested := k.record.Nested
	f.Nested = false
	around, err := k.follower.Catalog.RecordsAround(f.Dir)
	if err != nil {
		return err
	}

	for _, r := range around {
		if r.Watch == nil || r.Kind != names.KindDir {
			continue
		}
		if err := k.checkShareForCircle(r, c, publisher, wasNested); err != nil {
			f.Nested = errors.As(err, new(*NestedError))
			return err
		}
	}
	f.Returned = ""
	return nil
}

func (k *followKind) checkShareForCircle(r catalog.Record, c content.ID, publisher *listing.File, wasNested bool) error {
	f := k.record
	o, err := k.openOverlap(r)
	if err != nil {
		return err
	}
	defer o.list.Close()
	if err := o.checkNested(publisher, wasNested); err != nil {
		return err
	}
	if f.Returned == "" { // otherwise the question stays open, because the circle outlasts the version that has shown it
		f.Returned, err = k.findReturnedFile(o, publisher)
		if err != nil || f.Returned == "" {
			return err
		}
	}
	text := "the publisher has your own " + string(f.Returned) + ", and may follow this folder too, which makes copies without end: stop following it, and use p2pshare sync"
	return (&Question{Version: c, Text: text, circle: true}).errorUnlessAccepted(f)
}

// overlap is a watched share that contains the followed directory, is in it, or is the same directory.
type overlap struct {
	share   catalog.Record
	list    *listing.File
	entries map[string]content.ID // files and directories of list by path; a directory has the zero ID
	// followed is the path of the followed directory in the share, and watched the path of the share in the followed
	// directory. At least one of them is empty, and the other ends with a slash.
	followed, watched string
}

// openOverlap reads the listing of a share. The caller must close the field list.
func (k *followKind) openOverlap(r catalog.Record) (o overlap, err error) {
	o = overlap{share: r, entries: map[string]content.ID{}, followed: k.pathPrefix(r.Path, k.record.Dir), watched: k.pathPrefix(k.record.Dir, r.Path)}
	o.list, err = k.follower.Listings.Open(r.ID)
	if err != nil {
		return o, err
	}
	for e, err := range o.list.Entries() {
		if err != nil {
			return o, errors.Join(err, o.list.Close())
		}
		o.entries[string(e.Path)] = e.ID
		for dir := path.Dir(string(e.Path)); dir != "."; dir = path.Dir(dir) {
			o.entries[dir] = content.ID{}
		}
	}
	return o, nil
}

// pathPrefix returns the text with which the paths in inner begin in a listing of outer, or "" if inner is not below outer.
func (k *followKind) pathPrefix(outer, inner string) string {
	found := k.follower.Catalog.Locate(outer, inner)
	if len(found) == 0 || found[0] == "." {
		return ""
	}
	return names.Normalize(filepath.ToSlash(found[0])) + "/"
}

// pathInShare returns the path under which the share publishes the publisher's entry p, if it does.
func (o overlap) pathInShare(p names.Path) (string, bool) {
	return strings.CutPrefix(o.followed+string(p), o.watched)
}

// findReturnedFile returns a file of the publisher that the share has too, although no update has saved it at this path.
// So the user has written it, or it is a conflict copy of this peer. The result is "" if there is none.
func (k *followKind) findReturnedFile(o overlap, publisher *listing.File) (names.Path, error) {
	saved := map[names.Path][]content.ID{}
	for w, err := range k.follower.Catalog.FollowedFiles(k.record.Key) {
		if err != nil {
			return "", err
		}
		if w.Beside == "" {
			saved[names.Path(w.Path)] = []content.ID{w.ID, w.Next}
		}
	}
	for e, err := range publisher.Entries() {
		if err != nil {
			return "", err
		}
		at, shared := o.pathInShare(e.Path)
		if shared && e.Size > 0 && o.entries[at] == e.ID && !slices.Contains(saved[e.Path], e.ID) && k.isStillShared(o.share, at) {
			return e.Path, nil
		}
	}
	return "", nil
}

// isStillShared reports whether a file is as the share has recorded it. The last update may have replaced it since.
func (k *followKind) isStillShared(r catalog.Record, at string) bool {
	file := filepath.Join(r.Path, filepath.FromSlash(at))
	info, statErr := disk.Stat(file)
	known, ok, err := k.follower.Catalog.File(r.Key, file)
	if statErr != nil || err != nil || !ok {
		return false
	}
	return placing.IsSame(known.Identity, disk.IdentityOf(info).Like(known.Identity))
}
