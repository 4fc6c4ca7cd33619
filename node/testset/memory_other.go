//go:build !linux

package testset

func findRAMDiskDir() string { return "" }
