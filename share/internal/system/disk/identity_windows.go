package disk

import (
	"io/fs"
	"math"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"golang.org/x/sys/windows"
)

// identifiedInfo is the information about a file together with its identity, which package os does not keep.
type identifiedInfo struct {
	fs.FileInfo
	id Identity
}

// IdentityOf returns the identity of a file. info must come from this package, for example from Stat. Otherwise the
// identity has only the size and the modification time.
func IdentityOf(info fs.FileInfo) Identity {
	if known, ok := info.(*identifiedInfo); ok {
		return known.id
	}
	return Identity{Size: info.Size(), Mtime: info.ModTime().UnixNano()}
}

// HasOtherNames is always false, because it is only needed where files have modes.
func HasOtherNames(fs.FileInfo) bool { return false }

// openForInfo opens a file or directory without access to its data: package os asks for none if both flags are set. This
// works while another program has the file for itself alone, and never gets in that program's way.
const openForInfo = os.O_WRONLY | os.O_RDWR | windows.O_FILE_FLAG_BACKUP_SEMANTICS

// Stat is like os.Stat, for a result that is passed to IdentityOf.
func Stat(path string) (fs.FileInfo, error) { return openAndStat(path, 0, os.OpenFile, os.Stat) }

// Lstat is like os.Lstat, for a result that is passed to IdentityOf.
func Lstat(path string) (fs.FileInfo, error) {
	return openAndStat(path, windows.O_FILE_FLAG_OPEN_REPARSE_POINT, os.OpenFile, os.Lstat)
}

// StatIn is like root.Stat, for a result that is passed to IdentityOf.
func StatIn(root *os.Root, name string) (fs.FileInfo, error) {
	return openAndStat(name, 0, root.OpenFile, root.Stat)
}

// LstatIn is like root.Lstat, for a result that is passed to IdentityOf.
func LstatIn(root *os.Root, name string) (fs.FileInfo, error) {
	return openAndStat(name, windows.O_FILE_FLAG_OPEN_REPARSE_POINT, root.OpenFile, root.Lstat)
}

// openAndStat calls stat only for a file that can't be opened.
func openAndStat(name string, flag int, open func(string, int, fs.FileMode) (*os.File, error), stat func(string) (fs.FileInfo, error)) (fs.FileInfo, error) {
	f, err := open(name, openForInfo|flag, 0)
	if err != nil {
		return stat(name)
	}
	defer f.Close()
	return StatOpen(f)
}

// StatOpen is like f.Stat, for a result that is passed to IdentityOf.
func StatOpen(f *os.File) (fs.FileInfo, error) {
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	id := AddNumber(IdentityOf(info), f)
	if id.Ino == 0 || id.Ino == math.MaxUint64 || !keepsNumbers(id.Dev, f) {
		return info, nil
	}
	if basic, err := readBasicInfo(f); err == nil && basic.ChangeTime != (windows.Filetime{}) {
		id.Ctime = basic.ChangeTime.Nanoseconds()
	}
	return &identifiedInfo{info, id}, nil
}

// numberedDisks caches the results of keepsNumbers: serial number of a disk -> bool.
var numberedDisks sync.Map

// keepsNumbers reports whether the files on the disk of f keep their numbers. FAT and exFAT derive the number from the place
// of the name, so it changes with a rename, and drives of cloud services make numbers up. These have no ctime either.
func keepsNumbers(dev uint64, f *os.File) bool {
	if keeps, known := numberedDisks.Load(dev); known {
		return keeps.(bool)
	}
	system, _, err := readVolumeInfo(f)
	keeps := system == "NTFS" || system == "ReFS"
	if err == nil {
		numberedDisks.Store(dev, keeps)
	}
	return keeps
}

// BirthTime returns the time at which a file was created. It returns false if the file system does not record that.
func BirthTime(_ string, info fs.FileInfo) (time.Time, bool) {
	data, ok := info.Sys().(*syscall.Win32FileAttributeData)
	if !ok || data.CreationTime == (syscall.Filetime{}) {
		return time.Time{}, false
	}
	return time.Unix(0, data.CreationTime.Nanoseconds()), true
}

// IdentifyNumbered returns the device and the number of a file, even on a disk where the number may change. The catalog
// must not contain this identity, because IdentityOf never returns the same.
func IdentifyNumbered(path string) (Identity, error) {
	f, err := osfile.Open(path)
	if err != nil {
		return Identity{}, err
	}
	defer f.Close()
	return AddNumber(Identity{}, f), nil
}

// AddNumber returns the identity id of the open file f with its device and its number.
func AddNumber(id Identity, f *os.File) Identity {
	var info windows.ByHandleFileInformation
	if withHandle(f, func(h windows.Handle) error { return windows.GetFileInformationByHandle(h, &info) }) == nil {
		id.Dev = uint64(info.VolumeSerialNumber)
		id.Ino = uint64(info.FileIndexHigh)<<32 | uint64(info.FileIndexLow)
	}
	return id
}

// OpenNonblock is 0, because no path is a FIFO on Windows.
const OpenNonblock = 0
