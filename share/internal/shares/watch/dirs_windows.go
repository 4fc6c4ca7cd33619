package watch

import "math"

// There are no limits for directories and files, because one watch covers a whole tree.
const (
	dirsMax  = math.MaxInt32
	filesMax = 1 << 62
)
