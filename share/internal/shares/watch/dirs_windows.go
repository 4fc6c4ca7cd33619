package watch

import "math"

// dirsMax is no limit, because one watch covers a whole tree.
const dirsMax = math.MaxInt32

// newSystemBudget returns nil, because a watch opens no entries of a directory.
func newSystemBudget() *entryBudget { return nil }
