//go:build !linux

package e2e

func rowHouseRouters(x *trial) { x.Skip("needs the network namespaces of Linux") }
