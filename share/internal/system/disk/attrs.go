package disk

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/share/names"
)

// Attrs contains the modification time and the mode that a file has on its publisher's disk. It is one line
// of the attributes document, which is described below. The zero value means that the attributes are unknown.
type Attrs struct {
	Path  names.Path  // the path in the listing
	Mtime int64       // Unix nanoseconds; for times before 1970 and after 2200 see mtimeForAttrs
	Mode  fs.FileMode // permission bits (0777)
}

// OwnerOnly stands in for attributes that exist, but could not be had. The file may have been private.
var OwnerOnly = Attrs{Mode: 0o600}

// AttrsOf returns the attributes of a file. info was read before identity. If the file was modified in
// between, AttrsOf uses the time in identity.
func AttrsOf(p names.Path, info fs.FileInfo, identity Identity) Attrs {
	mtime := info.ModTime()
	if mtime.UnixNano() != identity.Mtime {
		mtime = time.Unix(0, identity.Mtime)
	}
	return Attrs{Path: p, Mtime: mtimeForAttrs(mtime), Mode: info.Mode().Perm()}
}

// AttrsOfOriginal returns the attributes of a file that was pinned alone.
func AttrsOfOriginal(o names.Original) Attrs {
	if o.Modified.IsZero() {
		return Attrs{}
	}
	return Attrs{Path: AttrsRoot, Mtime: mtimeForAttrs(o.Modified), Mode: o.Mode}
}

// AttrsOfSingleFile returns the attributes of a file from its manifest or offer. They have no path if the time is unknown or out of range.
func AttrsOfSingleFile(mtime int64, private, executable bool) Attrs {
	mode := Attrs{}.FileMode(executable)
	if private {
		mode &= 0o700
	}

	a := Attrs{Path: AttrsRoot, Mtime: mtime, Mode: mode}
	if mtime == 0 || !a.Fits() {
		return Attrs{Mode: mode}
	}
	return a
}

// The attributes of a directory are a separate document beside its listing, so that directories that differ
// only in times have the same ID. Other peers download the document by its content ID, which is in the
// manifest. Like the listing, the document has one line per file:
//
//	{"path":"a.txt","mtime":1767323045678000000,"mode":420}
//
// Some files may have no line. A line whose path is not in the listing is ignored, unless it describes a
// directory (see DirAttrs). The line of a directory has no time, only the mode with which to create the directory.
// The lines below AttrsRoot describe symbolic links; see package symlinks. Package gaps has further such lines.

// AttrsRoot is the path that stands for the shared directory itself in its attributes. No listing can contain
// this name.
const AttrsRoot = names.Path(PartialPrefix + PartialSuffix)

// Directories and files without a line get these modes. Only their owner may write, because that may be so for the original.
const (
	UsualDirMode  fs.FileMode = 0o755
	UsualFileMode fs.FileMode = 0o644
)

// DirAttrs returns the attributes line for the directory at p, or the zero value if UsualDirMode describes what other
// users may do there.
func DirAttrs(p names.Path, mode fs.FileMode) Attrs {
	if mode.Perm()|0o700 == UsualDirMode {
		return Attrs{}
	}
	return Attrs{Path: p, Mode: mode.Perm()}
}

// IsExecutableFile reports whether info describes a file that its owner may run.
func IsExecutableFile(info fs.FileInfo) bool { return !info.IsDir() && info.Mode()&0o100 != 0 }

// IsPrivateFile reports whether info describes a file that not everybody may read. A file that is shared alone has no
// attributes, but only its time and these two marks.
func IsPrivateFile(info fs.FileInfo) bool { return !info.IsDir() && info.Mode()&0o044 != 0o044 }

// FindReadRights returns the bits of a mode that show a file, or the content of a directory, to other users.
func FindReadRights(mode fs.FileMode, isDir bool) fs.FileMode {
	if isDir {
		return mode & 0o055
	}
	return mode & 0o044
}

// The valid times are from 1970 to 2200.
const (
	attrsMtimeMin = 0
	attrsMtimeMax = 7_258_118_400 * int64(time.Second)
)

// Times before 1970 and after 2200 are encoded as valid times. The number of seconds before 1970 becomes a
// number of nanoseconds after the start of 1970, and the number of seconds after 2200 a number of nanoseconds
// before the end of the valid range. So a photo of 1965 keeps its time. Earlier versions of p2pshare do not
// know this encoding, and read 1 January 1970. attrsFarMax is the largest encoded distance in seconds, 300
// years.
const attrsFarMax = 9_467_000_000

func mtimeForAttrs(t time.Time) int64 {
	const last = attrsMtimeMax / int64(time.Second)
	s := t.Unix()
	switch {
	case s < 0:
		away := min(-s, attrsFarMax)
		if away%int64(time.Second) == 0 {
			away-- // avoid whole seconds, which Attrs.Time reads as a time in 1970
		}
		return away
	case s >= last:
		return attrsMtimeMax - 1 - min(s-last, attrsFarMax)
	case t.UnixNano() < attrsFarMax:
		return s * int64(time.Second)
	}
	return min(t.UnixNano(), attrsMtimeMax-2-attrsFarMax)
}

// Time decodes a.Mtime.
func (a Attrs) Time() time.Time {
	switch {
	case a.Mtime < attrsFarMax && a.Mtime%int64(time.Second) != 0:
		return time.Unix(-a.Mtime, 0)
	case a.Mtime >= attrsMtimeMax-1-attrsFarMax:
		return time.Unix(attrsMtimeMax/int64(time.Second)+attrsMtimeMax-1-a.Mtime, 0)
	}
	return time.Unix(0, a.Mtime)
}

// ErrBadAttrs is returned for attributes that are not in canonical form, or out of range.
var ErrBadAttrs = errors.New("bad attributes")

// Fits reports whether the time and the mode of a are in the valid range.
func (a Attrs) Fits() bool {
	return a.Mtime >= attrsMtimeMin && a.Mtime < attrsMtimeMax && a.Mode&^fs.ModePerm == 0
}

func AppendAttrs(b []byte, a Attrs) []byte {
	b = append(b, `{"path":`...)
	b = a.Path.AppendJSON(b)
	b = append(b, `,"mtime":`...)
	b = strconv.AppendInt(b, a.Mtime, 10)
	b = append(b, `,"mode":`...)
	b = strconv.AppendUint(b, uint64(a.Mode), 10)
	return append(b, '}', '\n')
}

// parseAttrs reads one line, with its newline. It accepts only what AppendAttrs writes, so it needs no
// general JSON parser.
func parseAttrs(line []byte) (Attrs, error) {
	bad := func(reason string) (Attrs, error) { return Attrs{}, fmt.Errorf("%w: %s", ErrBadAttrs, reason) }
	rest, ok := strings.CutPrefix(string(line), `{"path":"`)
	keys := strings.LastIndex(rest, `","mtime":`)
	if !ok || keys < 0 {
		return bad("a line is not in canonical form")
	}
	mtime, mode, _ := strings.Cut(rest[keys+len(`","mtime":`):], `,"mode":`)
	p, err := names.ParsePath(strings.ReplaceAll(rest[:keys], `\"`, `"`))
	if err != nil {
		return Attrs{}, fmt.Errorf("%w: %w", ErrBadAttrs, err)
	}
	ns, err1 := strconv.ParseInt(mtime, 10, 64)
	bits, err2 := strconv.ParseUint(strings.TrimSuffix(mode, "}\n"), 10, 32)
	a := Attrs{Path: p, Mtime: ns, Mode: fs.FileMode(bits)}
	if err1 != nil || err2 != nil || !bytes.Equal(AppendAttrs(make([]byte, 0, 256), a), line) {
		return bad("a line is not in canonical form")
	}
	if !a.Fits() {
		return bad("a time or a mode is out of range")
	}
	return a, nil
}

// ReadAttrs yields the lines of an attributes document in order, and stops after an error.
func ReadAttrs(r io.Reader) iter.Seq2[Attrs, error] {
	return func(yield func(Attrs, error) bool) {
		lines := bufio.NewReaderSize(r, names.ListingLineMax)
		var previous names.Path
		for {
			line, err := lines.ReadSlice('\n')
			if errors.Is(err, io.EOF) && len(line) == 0 {
				return
			}
			if errors.Is(err, bufio.ErrBufferFull) || errors.Is(err, io.EOF) {
				err = fmt.Errorf("%w: a line is too long or cut short", ErrBadAttrs)
			}
			var a Attrs
			if err == nil {
				a, err = parseAttrs(line)
			}
			if err == nil && a.Path <= previous {
				err = fmt.Errorf("%w: lines are out of order", ErrBadAttrs)
			}
			previous = a.Path
			if !yield(a, err) || err != nil {
				return
			}
		}
	}
}

// FileMode returns the mode with which to create the file, before the umask is applied. The owner can always
// read and write the file. The parameter executable is the file's flag in the listing.
func (a Attrs) FileMode(executable bool) fs.FileMode {
	switch {
	case a == Attrs{} && executable:
		return UsualFileMode | 0o111
	case a == Attrs{}:
		return UsualFileMode
	case executable:
		return a.Mode&fs.ModePerm | 0o700
	}
	return a.Mode&0o666 | 0o600
}

// SetTime sets the modification time of the open file f, which is at name in root. It ignores errors, because the content
// matters more.
func (a Attrs) SetTime(f *os.File, root *os.Root, name string) {
	if a.Path == "" || trySetTime(f, a.Time()) {
		return
	}
	if t := a.Time(); t.Year() < 1700 || t.Year() > 2260 { // outside the range of nanoseconds in an int64
		setOutOfRangeTime(root, name, t)
	} else {
		root.Chtimes(name, time.Now(), t) // the access time is set as well, because exFAT under FUSE sets both times or none
	}
}

// HasTime reports whether a file with this identity still has the modification time in the attributes. It
// ignores differences of up to two seconds, because some disks store times with that precision.
func (a Attrs) HasTime(identity Identity) bool {
	return a.Path == "" || time.Duration(identity.Mtime-a.Time().UnixNano()).Abs() <= 2*time.Second
}

// A file gets its mode last, so that other users can only read it when it is complete. The mode can't be
// computed from the umask, because the directory's default ACL or its setgid bit may change it, and some
// disks give all files the same mode. The functions below therefore create a file in the directory, read its
// mode, and remove it.

// NewFileMode returns the permissions that a new file gets in dir if it is created with mode.
func NewFileMode(root *os.Root, dir string, mode fs.FileMode) (fs.FileMode, error) {
	name := newProbeFileName(dir)
	f, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return 0, NoSpace(err)
	}
	info, err := f.Stat()
	f.Close()
	if err = errors.Join(err, root.Remove(name)); err != nil {
		return 0, err
	}
	return info.Mode() & fs.ModePerm, nil
}

// NewDirMode is like NewFileMode, but for a directory. The result includes the setgid bit.
func NewDirMode(root *os.Root, dir string, mode fs.FileMode) (fs.FileMode, error) {
	name := newProbeFileName(dir)
	if err := root.Mkdir(name, mode); err != nil {
		return 0, NoSpace(err)
	}
	info, err := root.Lstat(name)
	if err = errors.Join(err, root.Remove(name)); err != nil {
		return 0, err
	}
	return info.Mode() & (fs.ModePerm | fs.ModeSetgid), nil
}

const probePrefix = PartialPrefix + "Probe-"

// newProbeFileName returns an unused file name in dir. A file with such a name is never shared.
func newProbeFileName(dir string) string {
	return path.Join(dir, probePrefix+rand.Text()+PartialSuffix)
}

// removeOldProbes removes the empty probe files and directories (see newProbeFileName) that a killed process has left in root.
// It keeps those of the last hour, because they may be in use.
func removeOldProbes(root *os.Root, entries []string) {
	for _, name := range entries {
		if !strings.HasPrefix(name, probePrefix) || !strings.HasSuffix(name, PartialSuffix) {
			continue
		}
		if info, err := root.Lstat(name); err == nil && (info.IsDir() || info.Size() == 0) && time.Since(info.ModTime()) > time.Hour {
			root.Remove(name) // ignore the error: a directory with files must stay
		}
	}
}

// SetMode sets the mode of an open file. It ignores the error if the disk does not support modes, or this
// user may not set them.
func SetMode(f *os.File, mode fs.FileMode) error {
	err := f.Chmod(mode)
	if err != nil && RefusesModes(err) {
		return nil
	}
	return err
}

// RefusesModes reports whether err means that a disk does not support modes, or does not let this user set
// them.
func RefusesModes(err error) bool {
	return errors.Is(err, fs.ErrPermission) || errors.Is(err, errors.ErrUnsupported) || errors.Is(err, fs.ErrInvalid) || isUnsupportedCall(err)
}

// DescribeMode describes the type of a file, such as "a directory" or "a FIFO".
func DescribeMode(m fs.FileMode) string {
	switch {
	case m.IsDir():
		return "a folder"
	case m&fs.ModeSymlink != 0:
		return "a symbolic link"
	case m&fs.ModeNamedPipe != 0:
		return "a FIFO"
	case m&fs.ModeSocket != 0:
		return "a socket"
	case m&fs.ModeDevice != 0:
		return "a device"
	case m.IsRegular():
		return "a file"
	}
	return "not a regular file"
}
