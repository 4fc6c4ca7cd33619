// Command p2psharew starts the p2pshare.exe beside it without a console window, and passes its arguments on. Shortcuts
// need it before Windows 11 24H2, where the manifest of p2pshare.exe does the same. It is linked with -H windowsgui.
package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/windows"
)

func main() {
	if err := startProgram(os.Args[1:]); err != nil {
		windows.MessageBox(0, windows.StringToUTF16Ptr(err.Error()), windows.StringToUTF16Ptr("p2pshare"), windows.MB_ICONERROR)
	}
}

func startProgram(args []string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	if len(args) == 0 {
		args = []string{"ui", "--open"}
	}
	program := exec.Command(filepath.Join(filepath.Dir(self), "p2pshare.exe"), args...)
	program.SysProcAttr = &syscall.SysProcAttr{CreationFlags: windows.DETACHED_PROCESS}
	return program.Start()
}
