package add

import (
	"path/filepath"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// previousFiles looks up the file records of the version that a job replaces, and owns those that were read ahead. Its lookups
// are safe for concurrent use.
type previousFiles struct {
	catalog   *catalog.Catalog
	key       catalog.Key // 0: there is no previous version
	isWatched bool        // true if the new version is watched

	isDormant bool          // true if the version is a dormant record
	doubts    *backupDoubts // nil unless the new version is a pin

	single *catalog.FileRecord // the record of a single file, if it was read together with its share; otherwise nil
	window *recordWindow       // during a walk of all files; otherwise nil
}

// newPreviousFiles returns the files of the share with this key. known is nil, or has the records of that share.
func newPreviousFiles(c *catalog.Catalog, key catalog.Key, known *catalog.PathRecords, isWatched bool) previousFiles {
	p := previousFiles{catalog: c, key: key, isWatched: isWatched}
	if known != nil && known.Share.Kind == names.KindFile {
		p.single = &known.File
	}
	return p
}

// beginReadingAhead must be called before a walk of all files, and not during one.
func (p *previousFiles) beginReadingAhead() { p.window = &recordWindow{catalog: p.catalog, key: p.key} }

// find returns the record that the catalog has for path now.
func (p *previousFiles) find(path string) (_ catalog.FileRecord, ok bool, _ error) {
	return p.catalog.File(p.key, path)
}

// findUnchangedRecord returns the record of the file at path, if its identity is still the recorded one.
func (p *previousFiles) findUnchangedRecord(path string, identity disk.Identity) (h catalog.HashedFile, ok bool, err error) {
	if p.key == 0 || p.doubts.mayHideEdit(path, identity) {
		return catalog.HashedFile{}, false, nil
	}

	var was catalog.FileRecord
	switch {
	case p.single != nil:
		was = *p.single
		ok = !was.ID.IsZero()
	case p.window != nil:
		was, ok, err = p.window.find(path)
	default:
		was, ok, err = p.find(path)
	}
	if err != nil || !ok || !was.Identity.SameVersion(identity) || was.Modified {
		return catalog.HashedFile{}, false, err
	}

	was.Identity = identity // the device number may be new
	return catalog.HashedFile{Path: path, Record: was, Watched: p.isWatched}, true, nil
}

// previousFileRecord returns the previous record of an entry of dir, or an empty record if there is none.
func (p *previousFiles) previousFileRecord(dir string, entry names.Path) (catalog.HashedFile, error) {
	for _, local := range []string{names.NFC(string(entry)), names.NFD(string(entry))} { // disks use one of these two Unicode forms
		path := filepath.Join(dir, filepath.FromSlash(local))
		record, ok, err := p.find(path)
		if ok || err != nil {
			return catalog.HashedFile{Path: path, Record: record, Watched: p.isWatched}, err
		}
	}
	return catalog.HashedFile{}, nil
}
