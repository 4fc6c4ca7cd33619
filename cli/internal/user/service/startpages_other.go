//go:build !linux

package service

// releaseProgramPages does nothing, because only Linux supports it.
func releaseProgramPages() {}
