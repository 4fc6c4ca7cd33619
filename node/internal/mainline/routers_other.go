//go:build !windows

package mainline

import (
	"errors"
	"net"
	"syscall"
)

func reportRefusals(*net.UDPConn) {} // a connected socket always does

func isRefusal(err error) bool { return errors.Is(err, syscall.ECONNREFUSED) }
