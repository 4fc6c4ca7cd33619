//go:build !linux

package cli

// releaseProgramPages does nothing, because only Linux supports it.
func releaseProgramPages() {}
