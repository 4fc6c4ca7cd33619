//go:build !linux && !darwin

package disk

import "os"

func supportsSyncfs(*os.File) bool { return false }

func syncSingleFile(f *os.File) error { return f.Sync() }

func syncWholeFileSystem(*os.File) error { return nil }

func findWriteError(*os.Root) error { return nil }
