package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/internal/system/spelling"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Mounts records the mount points below which files were saved. If a disk is not mounted, its mount point is
// an empty directory. A file that is saved there would fill the system's disk, and would be hidden when the
// disk is mounted again.
//
// A new disk at the same mount point is accepted. The mount points are in a text file, one path per line. To
// give up a disk, the user removes its line.
type Mounts struct {
	lastChecked atomic.Value // a checkedDir

	file string
	home string // data directory; its disk is certainly mounted, so it is not checked

	changing sync.Mutex // held while the file is replaced
}

const mountsFile = "mounts.txt"

// NewMounts returns the mount points that are recorded in this peer's data directory.
func NewMounts(home string) *Mounts {
	return &Mounts{file: filepath.Join(home, mountsFile), home: spelling.Real(home)}
}

// Check returns report.ErrNotMounted if dir is at or below a recorded mount point where no disk is mounted
// now. Otherwise it records the mount point of dir. dir need not exist.
func (m *Mounts) Check(dir string) error {
	known := m.readSavedMountPoints()
	real := spelling.Real(dir)
	mounted := sync.OnceValue(func() []string { return readMountPoints(mountInfo, 4) }) // takes longer than all the rest
	for _, at := range known {
		if !IsWithin(real, at) || IsMountPoint(at) || slices.Contains(mounted(), at) { // mountInfo also lists bind mounts, which IsMountPoint misses if they have their parent's device number
			continue
		}
		if IsWithin(at, m.home) && IsGone(at) { // the user must have deleted this mount point in the data directory, so it is no longer expected
			m.editSavedMountPoints(func(list []string) []string {
				return slices.DeleteFunc(list, func(line string) bool { return line == at })
			})
			continue
		}
		return notMountedError(dir, at, m.file)
	}
	if m.isSameAsLastCheck(real, len(known)) {
		return nil
	}
	at := findMountPoint(real, mounted())
	if at == "" || slices.Contains(known, at) || IsWithin(m.home, at) || strings.ContainsAny(at, "\r\n") {
		return nil
	}
	if IsWithin(spelling.Real(os.TempDir()), at) { // do not record the disk of the temporary directory, which may be in memory
		return nil
	}
	m.lastChecked.Store(checkedDir{}) // storing it may fail
	m.rememberMount(at)
	return nil
}

type checkedDir struct {
	path     string
	dev, ino uint64
	known    int // number of recorded mount points
}

// isSameAsLastCheck reports whether the last call was about the same directory, as it is for each update of a synced folder.
func (m *Mounts) isSameAsLastCheck(real string, known int) bool {
	id, err := Identify(real)
	now := checkedDir{real, id.Dev, id.Ino, known}
	return m.lastChecked.Swap(now) == now && err == nil
}

func notMountedError(dir, at, list string) error {
	return fmt.Errorf("%s: %w at %s, which is listed in %s", names.Escape(dir), report.ErrNotMounted, names.Escape(at), names.Escape(list))
}

// rememberMount records a mount point, unless another goroutine has already done so.
func (m *Mounts) rememberMount(at string) {
	m.editSavedMountPoints(func(list []string) []string {
		if slices.Contains(list, at) {
			return list
		}
		return append(list, at)
	})
}

func (m *Mounts) readSavedMountPoints() (list []string) {
	data, _ := os.ReadFile(m.file) // if the file is missing, no mount points are recorded
	for line := range strings.Lines(string(data)) {
		line = strings.TrimRight(line, "\r\n")
		if line != "" {
			list = append(list, line)
		}
	}
	return list
}

// editSavedMountPoints rewrites the text file with the mount points. It ignores errors, because they must not keep the
// user from saving files.
func (m *Mounts) editSavedMountPoints(edit func([]string) []string) {
	m.changing.Lock()
	defer m.changing.Unlock()
	text := ""
	for _, line := range edit(m.readSavedMountPoints()) {
		text += line + "\n"
	}
	_ = osfile.WriteFile(m.file, []byte(text))
}

// IsMountPoint reports whether a disk is mounted at dir. If that is unknown, it returns true, because the
// next access to dir reports the error.
func IsMountPoint(dir string) bool {
	// Access to "." also mounts the disk if the system mounts it only on demand.
	here, err := Identify(dir + string(filepath.Separator) + ".")
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	above, err := Identify(filepath.Dir(dir))
	return err != nil || above.Dev != here.Dev
}

// IsListedMount reports whether the system lists dir as a mount point. Unlike IsMountPoint, it finds all bind mounts.
func IsListedMount(dir string) bool { return slices.Contains(readMountPoints(mountInfo, 4), dir) }

// findMountPoint returns the mount point of the disk that contains path, or "" for the system's disk. path need not exist.
// mounted has all mount points, if the system lists them. Without this list, a subvolume of btrfs would look like a mount
// point, because it has its own device number.
func findMountPoint(path string, mounted []string) string {
	for ; path != filepath.Dir(path); path = filepath.Dir(path) {
		if len(mounted) > 0 && !slices.Contains(mounted, path) {
			continue
		}
		if info, err := os.Stat(path); err == nil && info.IsDir() && IsMountPoint(path) {
			return path
		}
	}
	return ""
}

// IsWithin reports whether path is dir, or is below it. Both must be real, or come from the same spelling.
func IsWithin(path, dir string) bool {
	return spelling.Forms{dir}.Contains(spelling.Forms{path})
}

// On Linux, fstab lists the disks to mount, and mountInfo the mounted ones. If one of these files is missing,
// CheckHome accepts every directory.
const (
	fstab     = "/etc/fstab"
	mountInfo = "/proc/self/mountinfo"
)

// CheckHome returns report.ErrNotMounted if dir is not a data directory, but belongs to a disk that is not
// mounted. Without this check, this peer would create a new data directory there, with another identity and
// no shares.
func CheckHome(dir string) error {
	if node.IsHome(dir) {
		return nil
	}
	if at := findUnmountedFstabEntry(dir, fstab, mountInfo); at != "" {
		return notMountedError(dir, at, fstab)
	}
	return nil
}

// findUnmountedFstabEntry returns the mount point of the disk to which dir belongs according to fstab, if that disk is
// not mounted. Otherwise it returns "".
func findUnmountedFstabEntry(dir, fstab, mountInfo string) string {
	real := spelling.Real(dir)
	mounted := readMountPoints(mountInfo, 4)
	on := ""
	for _, at := range mounted {
		if IsWithin(real, at) && len(at) > len(on) {
			on = at
		}
	}
	if on == "" {
		return ""
	}
	for _, at := range readMountPoints(fstab, 1) {
		if slices.Contains(mounted, at) { // skip mounted disks, because spelling.Real could block forever on a file server that does not answer
			continue
		}
		at = spelling.Real(at)
		if IsWithin(real, at) && len(at) > len(on) {
			return at
		}
	}
	return ""
}

// unescapeMount decodes a path in fstab or mountinfo. Source: getmntent(3), fstab(5).
var unescapeMount = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\043`, "#", `\134`, `\`)

// readMountPoints returns the absolute paths in one column of a file that lists mounts.
func readMountPoints(file string, column int) (list []string) {
	data, _ := os.ReadFile(file) // the file may be missing in a container
	for line := range strings.Lines(string(data)) {
		fields := strings.Fields(line)
		if len(fields) <= column || fields[0][0] == '#' {
			continue
		}
		if at := unescapeMount.Replace(fields[column]); filepath.IsAbs(at) {
			list = append(list, filepath.Clean(at))
		}
	}
	return list
}

// InsideHome reports whether an existing path is in a data directory of p2pshare, after following symbolic
// links. isOwn reports whether a directory is this peer's own data directory.
func InsideHome(path string, isOwn func(Identity) bool) (bool, error) {
	real, err := filepath.EvalSymlinks(path)
	if err != nil {
		if _, missing := os.Stat(path); missing != nil {
			return false, err
		}
		real = path // Windows can't resolve paths on disks without a volume name, such as RAM disks
	}
	for {
		if id, err := IdentifyNumbered(real); (err == nil && isOwn(id)) || node.IsHome(real) {
			return true, nil
		}
		parent := filepath.Dir(real)
		if parent == real {
			return false, nil
		}
		real = parent
	}
}
