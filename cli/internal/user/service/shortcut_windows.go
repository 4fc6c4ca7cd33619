package service

import (
	"cmp"
	"fmt"
	"os"
	"runtime"
	"strings"
	"syscall"
	"unsafe"

	"golang.org/x/sys/windows"
)

// comObject is an interface of COM. It begins with the table of its methods.
type comObject struct{ methods *[21]uintptr }

// Positions in these tables.
const (
	queryInterface, release                      = 0, 2          // IUnknown
	loadFile, saveFile                           = 5, 6          // IPersistFile
	getPath, getArguments, setArguments, setPath = 3, 10, 11, 20 // IShellLinkW
)

//go:uintptrescapes
func (o *comObject) callMethod(method int, args ...uintptr) error {
	result, _, _ := syscall.SyscallN(o.methods[method], append([]uintptr{uintptr(unsafe.Pointer(o))}, args...)...)
	return checkHResult(result)
}

func (o *comObject) callWithText(method int, text string) error {
	units, err := windows.UTF16PtrFromString(text)
	if err != nil {
		return err
	}
	return o.callMethod(method, uintptr(unsafe.Pointer(units)), 0) // the flags of Load and Save; other methods ignore them
}

func checkHResult(result uintptr) error {
	if int32(result) < 0 {
		return syscall.Errno(uint32(result))
	}
	return nil
}

// readShortcut returns the command line of a shortcut.
func readShortcut(path string) (string, error) {
	if _, err := os.Stat(path); err != nil {
		return "", err
	}
	const size = windows.MAX_LONG_PATH
	program := make([]uint16, size)
	args := make([]uint16, size)
	err := withShortcut(path, func(link, file *comObject) error {
		return cmp.Or(file.callWithText(loadFile, path), link.callMethod(getPath, uintptr(unsafe.Pointer(&program[0])), size, 0, 0),
			link.callMethod(getArguments, uintptr(unsafe.Pointer(&args[0])), size))
	})
	return quoteForWindows(windows.UTF16ToString(program)) + " " + windows.UTF16ToString(args), err
}

// writeShortcut writes a shortcut for a command line that begins with a program in quotes.
func writeShortcut(path, command string) error {
	program, args, _ := strings.Cut(strings.TrimPrefix(command, `"`), `" `)
	return withShortcut(path, func(link, file *comObject) error {
		if err := cmp.Or(link.callWithText(setPath, program), link.callWithText(setArguments, args)); err != nil {
			return err
		}
		return file.callWithText(saveFile, path)
	})
}

// withShortcut calls use with the two interfaces of an empty shortcut. It adds path to errors.
func withShortcut(path string, use func(link, file *comObject) error) (err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("shortcut %s: %w", path, err)
		}
	}()
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if err := windows.CoInitializeEx(0, windows.COINIT_APARTMENTTHREADED); err != nil && err != syscall.Errno(windows.S_FALSE) {
		return err
	}
	defer windows.CoUninitialize()
	id := func(n uint32) *windows.GUID { return &windows.GUID{Data1: n, Data4: [8]byte{0: 0xc0, 7: 0x46}} }
	shellLink := id(0x21401)
	iShellLink := id(0x214f9)
	iPersistFile := id(0x10b)
	var link, file *comObject
	result, _, _ := windows.NewLazySystemDLL("ole32.dll").NewProc("CoCreateInstance").Call(uintptr(unsafe.Pointer(shellLink)), 0,
		windows.CLSCTX_INPROC_SERVER, uintptr(unsafe.Pointer(iShellLink)), uintptr(unsafe.Pointer(&link)))
	if err := checkHResult(result); err != nil {
		return err
	}
	defer link.callMethod(release)
	if err := link.callMethod(queryInterface, uintptr(unsafe.Pointer(iPersistFile)), uintptr(unsafe.Pointer(&file))); err != nil {
		return err
	}
	defer file.callMethod(release)
	return use(link, file)
}
