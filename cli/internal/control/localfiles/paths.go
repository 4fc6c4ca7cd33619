package localfiles

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
)

// CheckPath returns the clean form of a path from a request. It refuses data directories, because they
// contain the keys of a peer.
func CheckPath(path string) (clean string, info fs.FileInfo, err error) {
	if !filepath.IsAbs(path) {
		return "", nil, RelativePathError(path)
	}
	clean = filepath.Clean(path)
	existing, err := NearestExistingPath(clean)
	if err != nil {
		return "", nil, explainLocalPathError(clean, err)
	}
	if IsInDataDirectory(existing) {
		return "", nil, dataDirectoryError(clean)
	}
	info, err = os.Stat(clean)
	if err != nil {
		return "", nil, explainLocalPathError(clean, err)
	}
	return clean, info, nil
}

func dataDirectoryError(path string) error {
	return fault.Errorf(fault.Refused, "%s is in a data directory of p2pshare", share.Escape(path)).OfKind("data_directory")
}

func explainLocalPathError(path string, err error) error {
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fault.Errorf(fault.NotFound, "%s does not exist", share.Escape(path))
	case errors.Is(err, fs.ErrPermission):
		return fault.Errorf(fault.Refused, "this device may not read %s", share.Escape(path)).OfKind(fault.KindNoPermission)
	}
	return err
}

// NearestExistingPath returns path, or the nearest path above it that exists. It returns an error for a path that can't
// exist, such as one that is too long for the system, so the number of steps is limited.
func NearestExistingPath(path string) (string, error) {
	for ; path != filepath.Dir(path); path = filepath.Dir(path) {
		if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENOTDIR) {
			return path, err
		}
	}
	return path, nil
}

// IsInDataDirectory reports whether an existing path is in the data directory of any peer. It checks the path with its symbolic
// links resolved, because a link may lead into a data directory. It also checks the path as given, because a file in a data
// directory may be a link to another place.
func IsInDataDirectory(path string) bool {
	real, err := filepath.EvalSymlinks(path) // Windows can't resolve paths on some disks
	return isBelowDataDirectory(path) || (err == nil && real != path && isBelowDataDirectory(real))
}

func isBelowDataDirectory(path string) bool {
	for ; !node.IsHome(path); path = filepath.Dir(path) {
		if path == filepath.Dir(path) {
			return false
		}
	}
	return true
}

// RelativePathError returns the error for a path in a request that is not absolute.
func RelativePathError(path string) error {
	return fault.Errorf(fault.Usage, "path %s is not absolute", osfile.Quote(path)).OfKind("relative_path")
}
