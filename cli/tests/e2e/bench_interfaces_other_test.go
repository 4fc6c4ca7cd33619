//go:build !linux

package e2e

import "time"

func rowInterfaces(time.Duration, ...dataSet) func(*trial) {
	return func(x *trial) { x.Skip("needs the network namespaces of Linux") }
}
