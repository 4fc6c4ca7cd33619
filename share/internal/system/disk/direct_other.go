//go:build !linux

package disk

import "os"

func openDirect(*os.File) directFile { return nil }

func allocateAligned(size int) (memory []byte, release func()) { return make([]byte, size), func() {} }
