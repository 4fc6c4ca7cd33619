package disk

import (
	"os"
	"path/filepath"
	"unsafe"

	"golang.org/x/sys/windows"
)

// withHandle calls fn with the handle of f, which stays open meanwhile.
func withHandle(f *os.File, fn func(windows.Handle) error) error {
	raw, err := f.SyscallConn()
	if err != nil {
		return err
	}
	if closed := raw.Control(func(fd uintptr) { err = fn(windows.Handle(fd)) }); closed != nil {
		return closed
	}
	return err
}

var reOpenFile = windows.NewLazySystemDLL("kernel32.dll").NewProc("ReOpenFile")

// reopen opens f once more, with other rights and another share mode. The caller closes the handle.
func reopen(f *os.File, access, share uint32) (again windows.Handle, err error) {
	err = withHandle(f, func(h windows.Handle) error {
		result, _, err := reOpenFile.Call(uintptr(h), uintptr(access), uintptr(share), windows.FILE_FLAG_BACKUP_SEMANTICS)
		again = windows.Handle(result)
		if again == windows.InvalidHandle {
			return err
		}
		return nil
	})
	return again, err
}

// basicInfo is FILE_BASIC_INFO. When it is set, fields that are zero stay as they are.
type basicInfo struct {
	_ [0]int64 // the system wants this alignment

	CreationTime, LastAccessTime, LastWriteTime, ChangeTime windows.Filetime

	Attributes, _ uint32
}

func readBasicInfo(f *os.File) (info basicInfo, err error) {
	err = withHandle(f, func(h windows.Handle) error {
		return windows.GetFileInformationByHandleEx(h, windows.FileBasicInfo, (*byte)(unsafe.Pointer(&info)), uint32(unsafe.Sizeof(info)))
	})
	return info, err
}

// changeAttributes sets and clears attributes of a file, such as FILE_ATTRIBUTE_HIDDEN.
func changeAttributes(f *os.File, set, unset uint32) error {
	was, err := readBasicInfo(f)
	info := basicInfo{Attributes: was.Attributes&^unset | set}
	if err != nil || info.Attributes == was.Attributes {
		return err
	}
	h, err := reopen(f, windows.FILE_WRITE_ATTRIBUTES, windows.FILE_SHARE_READ|windows.FILE_SHARE_WRITE|windows.FILE_SHARE_DELETE)
	if err != nil {
		return err
	}
	defer windows.CloseHandle(h)
	info.Attributes &^= windows.FILE_ATTRIBUTE_NORMAL
	if info.Attributes == 0 {
		info.Attributes = windows.FILE_ATTRIBUTE_NORMAL // stands for none, and is only valid alone
	}
	return windows.SetFileInformationByHandle(h, windows.FileBasicInfo, (*byte)(unsafe.Pointer(&info)), uint32(unsafe.Sizeof(info)))
}

// changeAttributesIn is like changeAttributes, for a file or directory in root.
func changeAttributesIn(root *os.Root, name string, set, unset uint32) error {
	path, err := windows.UTF16PtrFromString(filepath.Join(root.Name(), filepath.FromSlash(name)))
	if err != nil {
		return err
	}
	was, err := windows.GetFileAttributes(path)
	if now := was&^unset | set; err == nil && now != was {
		err = windows.SetFileAttributes(path, now)
	}
	return err
}

// readVolumeInfo returns the name of the file system of f, such as "NTFS", and its flags, such as FILE_NAMED_STREAMS.
func readVolumeInfo(f *os.File) (system string, flags uint32, err error) {
	var name [windows.MAX_PATH + 1]uint16
	err = withHandle(f, func(h windows.Handle) error {
		return windows.GetVolumeInformationByHandle(h, nil, 0, nil, nil, &flags, &name[0], uint32(len(name)))
	})
	return windows.UTF16ToString(name[:]), flags, err
}
