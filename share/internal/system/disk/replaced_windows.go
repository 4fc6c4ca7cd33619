package disk

import (
	"bytes"
	"os"

	"golang.org/x/sys/windows"
)

// readXattrs returns the ACL of f as text, or nil if the disk has none.
func readXattrs(f *os.File) (access []byte, notes map[string][]byte) {
	withHandle(f, func(h windows.Handle) error {
		descriptor, err := windows.GetSecurityInfo(h, windows.SE_FILE_OBJECT, windows.DACL_SECURITY_INFORMATION)
		if err == nil && descriptor != nil {
			access = []byte(descriptor.String())
		}
		return err
	})
	return access, nil
}

// writeXattrs gives f an ACL that readXattrs has returned, and reports whether f has it.
func writeXattrs(f *os.File, access []byte, _ map[string][]byte) (sameACL bool) {
	present, _ := readXattrs(f)
	if len(access) == 0 || bytes.Equal(present, access) {
		return true
	}

	descriptor, err := windows.SecurityDescriptorFromString(string(access))
	if err != nil {
		return false
	}
	h, err := reopen(f, windows.WRITE_DAC, windows.FILE_SHARE_READ|windows.FILE_SHARE_WRITE|windows.FILE_SHARE_DELETE)
	if err != nil {
		return false
	}
	defer windows.CloseHandle(h)

	// SetSecurityInfo would replace the inherited entries by those of the directory that f is about to leave.
	return windows.SetKernelObjectSecurity(h, windows.DACL_SECURITY_INFORMATION, descriptor) == nil
}
