//go:build !unix

package mainline

import "math"

// readFilesLimit returns how many files this process may have open. Windows has no low limit.
func readFilesLimit() int { return math.MaxInt32 }
