package service

import (
	"fmt"
	"os"
	"strings"
)

// IsSystemUnitActive reports whether systemd runs p2pshare as a service of the system.
func IsSystemUnitActive() bool {
	_, err := os.Lstat("/run/systemd/units/invocation:" + unitName)
	return err == nil
}

// FindUninstallCommand returns the command that removes the service to which a process belongs, or "" if it belongs to none.
func FindUninstallCommand(pid int) string {
	groups, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", pid)) // only Linux has this file
	return chooseUninstallCommand(string(groups))
}

func chooseUninstallCommand(controlGroups string) string {
	switch {
	case strings.Contains(controlGroups, "/system.slice/"+unitName+"\n"):
		return "sudo p2pshare service uninstall --system"
	case strings.Contains(controlGroups, "/"+unitName+"\n"):
		return "p2pshare service uninstall"
	}
	return ""
}
