//go:build !linux

package testset

// MemoryDir returns "", because only Linux has a directory in memory.
func MemoryDir() string { return "" }
