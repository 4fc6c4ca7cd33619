//go:build !linux

package placing

import "os"

// buildsDirs is false, because this package can't read which access rules a directory inherits on these systems. Nor can it rename a
// directory there without the risk of replacing a file.
const buildsDirs = false

func refusesEntries(string) bool { return false }

func passOnTheSame(*os.Root, string, string) bool { return false }
