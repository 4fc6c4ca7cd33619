//go:build !linux

package sharetest

import (
	"runtime"
	"slices"
	"testing"
)

// These answers hold for the usual disk of each system, such as APFS and NTFS.

func revealsWriters(*testing.T) bool     { return isSystem("windows") }
func recordsBirthTimes(*testing.T) bool  { return isSystem("darwin", "freebsd", "netbsd", "windows") }
func recordsChangeTimes(*testing.T) bool { return isSystem("darwin", "freebsd", "netbsd", "windows") }
func takesDirectWrites(*testing.T) bool  { return false }
func exchangesFiles(*testing.T) bool     { return isSystem("darwin") }
func hasVolumeID(*testing.T) bool        { return false }
func reportsSize(*testing.T) bool        { return true }

func isSystem(names ...string) bool { return slices.Contains(names, runtime.GOOS) }
