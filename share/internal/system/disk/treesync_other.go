//go:build !darwin

package disk

import "os"

func syncSingleFile(f *os.File) error { return f.Sync() }
