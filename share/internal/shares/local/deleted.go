package local

import (
	"errors"
	"io/fs"
	"path/filepath"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// IsDeleted reports whether the path of r is missing although its disk is certainly there. homeDev is the device number of the
// data directory. On a removable disk it returns false, because another disk may have taken its place and its number.
func (fl *Files) IsDeleted(r catalog.Record, homeDev uint64) bool {
	dev, err := fl.Catalog.DeviceOf(r)
	if err != nil || dev == 0 {
		return false
	}
	for path := r.Path; path != filepath.Dir(path); path = filepath.Dir(path) {
		info, err := fl.Silence.Stat(dev, path, disk.PeerPatience)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil || path == r.Path {
			return false
		}
		isFixed := dev == homeDev || !disk.IsRemovable(path, dev)
		return isFixed && disk.IdentityOf(info).Dev == dev
	}
	return false
}
