//go:build !linux

package disk

import "os"

func openWithoutLinks(*os.Root, string) *os.Root { return nil }
