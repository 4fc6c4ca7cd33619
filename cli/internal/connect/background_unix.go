//go:build unix

package connect

import "syscall"

func detachedProcess() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setsid: true} }
