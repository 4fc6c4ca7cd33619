package console

import (
	"runtime"

	"golang.org/x/sys/windows"
)

func openWithWindowsShell(url string) (started bool) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if windows.CoInitializeEx(0, windows.COINIT_APARTMENTTHREADED|windows.COINIT_DISABLE_OLE1DDE) == nil { // some browsers are started through COM
		defer windows.CoUninitialize()
	}
	address, err := windows.UTF16PtrFromString(url)
	return err == nil && windows.ShellExecute(0, nil, address, nil, nil, windows.SW_SHOWNORMAL) == nil
}
