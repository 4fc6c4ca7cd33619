//go:build !linux

package console

import "io"

// enlargePipe does nothing, because only Linux can change the size of a pipe.
func enlargePipe(io.Writer) {}
