//go:build !linux && !windows

package disk

import "os"

// readXattrs returns nothing, because only modes and owners are copied on this system.
func readXattrs(*os.File) (access []byte, notes map[string][]byte) { return nil, nil }

func writeXattrs(*os.File, []byte, map[string][]byte) (sameACL bool) { return true }
