//go:build !linux && !darwin

package disk

import "os"

func syncsAll(*os.File) bool { return false }

func syncOne(f *os.File) error { return f.Sync() }

func syncAll(*os.File) error { return nil }

func findWriteError(*os.Root) error { return nil }
