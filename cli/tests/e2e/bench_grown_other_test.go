//go:build !linux

package e2e

func rowGrown(x *trial) { x.Skip("needs the network namespaces of Linux") }
