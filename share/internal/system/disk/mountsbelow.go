package disk

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/system/spelling"
)

// InnerMounts are the mount points below a directory, as paths relative to it, with '/'.
type InnerMounts struct {
	Listed   bool            // the system lists its mount points; otherwise only device numbers reveal them
	Mounted  map[string]bool // includes bind mounts, which may have the device number of their parent
	Expected map[string]bool // recorded by Mounts, or listed in fstab
}

// ListBelow returns the mount points below dir.
func (m *Mounts) ListBelow(dir string) InnerMounts {
	real := spelling.Real(dir)
	mounted := readMountPoints(mountInfo, 4)
	return InnerMounts{Listed: len(mounted) > 0, Mounted: selectBelow(real, mounted),
		Expected: selectBelow(real, slices.Concat(m.readSavedMountPoints(), readMountPoints(fstab, 1)))}
}

func selectBelow(dir string, paths []string) map[string]bool {
	below := map[string]bool{}
	for _, at := range paths {
		if rel, err := filepath.Rel(dir, at); err == nil && rel != "." && filepath.IsLocal(rel) {
			below[filepath.ToSlash(rel)] = true
		}
	}
	return below
}

// Expect records the mount point at.
func (m *Mounts) Expect(at string) {
	at = spelling.Real(at)
	if !strings.ContainsAny(at, "\r\n") {
		m.rememberMount(at)
	}
}
