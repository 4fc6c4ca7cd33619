package disk

import (
	"errors"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

const (
	accessACL = "system.posix_acl_access"
	// notesPrefix is the prefix of attributes that users have set. Attributes of the system, such as
	// capabilities, are not copied to the new file, because they were meant for the data of the replaced
	// file.
	notesPrefix = "user."
	// attributeMax is the largest size of an extended attribute in Linux.
	attributeMax = 64 << 10
)

func readXattrs(f *os.File) (access []byte, notes map[string][]byte) {
	fd := int(f.Fd())
	buf := make([]byte, attributeMax)
	if n, err := unix.Fgetxattr(fd, accessACL, buf); err == nil {
		access = append([]byte{}, buf[:n]...)
	}
	n, err := unix.Flistxattr(fd, buf)
	if err != nil {
		return access, nil
	}
	for name := range strings.SplitSeq(string(buf[:n]), "\x00") {
		if !strings.HasPrefix(name, notesPrefix) {
			continue
		}
		if n, err := unix.Fgetxattr(fd, name, buf); err == nil {
			if notes == nil {
				notes = map[string][]byte{}
			}
			notes[name] = append([]byte{}, buf[:n]...)
		}
	}
	return access, notes
}

// writeXattrs sets the attributes of f. It reports whether f has the same ACL as the previous file, or
// both have none.
func writeXattrs(f *os.File, access []byte, notes map[string][]byte) (sameACL bool) {
	fd := int(f.Fd())
	for name, value := range notes {
		unix.Fsetxattr(fd, name, value, 0) // an error is ignored, because the file matters more
	}
	if access != nil {
		return unix.Fsetxattr(fd, accessACL, access, 0) == nil
	}
	err := unix.Fremovexattr(fd, accessACL) // f may have inherited an ACL from the directory
	return err == nil || errors.Is(err, unix.ENODATA) || errors.Is(err, unix.ENOTSUP)
}
