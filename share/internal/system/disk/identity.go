package disk

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/report"
)

// Identity identifies a version of a file without reading its data. Times are Unix nanoseconds. The ctime
// changes with every modification, and programs can't restore it. On Windows it is the ChangeTime, and files on
// disks other than NTFS and ReFS have only Size and Mtime.
type Identity struct {
	Dev, Ino     uint64
	Size         int64
	Mtime, Ctime int64
}

// IdentityLen is the length in bytes of an identity that [Identity.Append] has encoded.
const IdentityLen = 40

// Append appends f in the format of the catalog: five big-endian numbers.
func (f Identity) Append(b []byte) []byte {
	for _, v := range []uint64{f.Dev, f.Ino, uint64(f.Size), uint64(f.Mtime), uint64(f.Ctime)} {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	return b
}

// DecodeIdentity decodes the result of Append. b must have at least IdentityLen bytes.
func DecodeIdentity(b []byte) Identity {
	at := func(i int) uint64 { return binary.BigEndian.Uint64(b[8*i:]) }
	return Identity{Dev: at(0), Ino: at(1), Size: int64(at(2)), Mtime: int64(at(3)), Ctime: int64(at(4))}
}

// SameFile reports whether f and g are the same file, possibly with different data.
func (f Identity) SameFile(g Identity) bool {
	return f.Dev == g.Dev && f.Ino == g.Ino && f.Ino != 0
}

// SameVersion reports whether the earlier identity f and the present identity now belong to the same, unchanged file. After a
// restart, btrfs, network disks and others may have another device number. So the device number is ignored if the ctime proves
// that the file is the same.
func (f Identity) SameVersion(now Identity) bool {
	if f.Ino != 0 && !f.Settable() && f.Ctime != CtimeUnknown && f.Ctime != CtimeDoubted {
		f.Dev = now.Dev
	}
	return f == now
}

// MayHaveGrown reports whether data may have been appended to a file since it had the identity f, without
// other changes. It returns false if the file was empty, because every file could have grown from an empty
// one.
func (f Identity) MayHaveGrown(now Identity) bool { return 0 < f.Size && f.Size < now.Size }

const (
	// ClockTick is longer than the precision of file times on most file systems. If a file is changed twice
	// within this time, its times may be the same after both changes.
	ClockTick = 20 * time.Millisecond
	// coarseTick is like ClockTick, but for file systems with a precision of one or two seconds: FAT, HFS+,
	// ext4 with small inodes, and some servers.
	coarseTick = 2*time.Second + ClockTick
	// clocksApart is longer than the normal difference between the clocks of this machine and of a file
	// server. A file time that is further ahead was set by a program or by a wrong clock. It still identifies
	// the present version of the file, because the next change sets another time.
	clocksApart = 10 * time.Minute
)

// CtimeUnknown replaces a ctime that does not prove that the file is unchanged. It is not 0, because 0 is the
// ctime of every file on systems that have no ctimes.
const CtimeUnknown = math.MinInt64

// CtimeDoubted replaces the ctime of a file whose data may not be completely on the disk. The file must be
// read from the disk again.
const CtimeDoubted = math.MinInt64 + 1

// Like returns a copy of f to compare with g. If the ctime of g is CtimeUnknown, the ctime of the copy is
// too. If g has only a size and a time, as earlier versions have recorded on Windows, so has the copy.
func (f Identity) Like(g Identity) Identity {
	if g.Dev == 0 && g.Ino == 0 && (g.Ctime == 0 || g.Ctime == CtimeUnknown) {
		f = Identity{Size: f.Size, Mtime: f.Mtime}
	}
	if g.Ctime == CtimeUnknown {
		f.Ctime = CtimeUnknown
	}
	return f
}

// lastChangeTime returns the time that changes with each modification: the ctime, or the mtime if the system has no
// ctimes.
func (f Identity) lastChangeTime() int64 { return cmp.Or(f.Ctime, f.Mtime) }

// Settable reports whether programs can probably restore both times of the file. This is the case if the
// operating system has no ctime, or if the file system derives the ctime from the mtime, as FAT and exFAT do.
func (f Identity) Settable() bool {
	return f.Ctime == 0 || (f.Ctime == f.Mtime && f.Ctime%int64(10*time.Millisecond) == 0)
}

// IsProof reports whether a downloaded file that keeps this identity has kept its data. That is not so on disks whose times are coarse,
// or can be restored, and not for an identity that Settled has doubted. A ctime that equals the mtime proves nothing: Samba and
// rclone report it that way, and elsewhere a write within the same clock tick would leave both as they are.
func (f Identity) IsProof() bool {
	isCoarse := f.Ctime%int64(10*time.Millisecond) == 0
	return !isCoarse && f.Ctime != f.Mtime && f.Ctime != CtimeUnknown && f.Ctime != CtimeDoubted
}

// timePrecision returns a duration that is longer than the time precision of the file's disk. It guesses the precision
// from the file's own time.
func (f Identity) timePrecision() time.Duration {
	if f.lastChangeTime()%int64(time.Second) == 0 {
		return coarseTick
	}
	return ClockTick
}

// Settled returns the identity to record for a file whose hashing began at start. If the file was modified
// just before start, another change within the same clock tick may leave its times unchanged. Settled then
// sets CtimeUnknown, so that the file is hashed again next time. It does the same if one of the times is
// ahead of the clock.
func (f Identity) Settled(start time.Time) Identity {
	if max(f.Mtime, f.Ctime) > start.Add(-f.timePrecision()).UnixNano() {
		f.Ctime = CtimeUnknown
	}
	return f
}

// mappedFor is the longest delay until a file's times change after a program has modified the file through a
// memory map. The times change when the system writes the data to the disk. It begins to do so after half a
// minute.
const mappedFor = 2 * time.Minute

// SettledInPlace is like Settled, but for shared files. It accepts a time that is far ahead of the clock, because otherwise a
// large file would be read again at each check. The parameter written is true if a program had the file open for writing when
// the hashing began. The file is then read again, unless it is larger than ReadWholeMax and its times are older than mappedFor.
// The reason is that on disks in memory, a write may not change the times of a file.
func (f Identity) SettledInPlace(written bool, start time.Time) Identity {
	at := f.lastChangeTime()
	from := start.Add(-f.timePrecision())
	if written {
		from = start.Add(-mappedFor)
	}
	if (at > from.UnixNano() && at < start.Add(clocksApart).UnixNano()) || (written && f.Size <= ReadWholeMax) {
		f.Ctime = CtimeUnknown
	}
	return f
}

// Identify returns the identity of the file at path. It follows symbolic links.
func Identify(path string) (Identity, error) {
	info, err := Stat(path)
	if err != nil {
		return Identity{}, err
	}
	return IdentityOf(info), nil
}

// IdentifyOpen returns the identity of an open file.
func IdentifyOpen(f *os.File) (Identity, error) {
	info, err := StatOpen(f)
	if err != nil {
		return Identity{}, err
	}
	return IdentityOf(info), nil
}

// OpenShared opens a file for hashing or serving. It accepts only regular files, and never blocks, even if a
// FIFO has replaced the file.
func OpenShared(open func(flag int) (*os.File, error)) (*os.File, fs.FileInfo, error) {
	f, err := open(os.O_RDONLY | OpenNonblock)
	if err != nil {
		return nil, nil, err
	}
	info, err := StatOpen(f)
	if err == nil && !osfile.IsRegular(info) {
		err = fmt.Errorf("it is %s: %w", DescribeMode(info.Mode()), report.ErrNotShareable)
	}
	if err != nil {
		f.Close()
		return nil, nil, err
	}
	return f, info, nil
}

// OpenSharedPath is like OpenShared, for the file at path.
func OpenSharedPath(path string) (*os.File, fs.FileInfo, error) {
	return OpenShared(func(flag int) (*os.File, error) { return osfile.OpenFile(path, flag, 0) })
}

// ReadWholeMax is the largest file that is read completely after a change that probably did not affect its
// content, such as a rename, a new link or another mode. Only samples of a larger file are read.
const ReadWholeMax = 256 << 20

func IsGone(path string) bool {
	_, err := os.Lstat(path)
	return errors.Is(err, fs.ErrNotExist)
}
