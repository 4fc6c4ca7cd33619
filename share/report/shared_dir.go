package report

// SharedDir is a directory that the user shares or has shared, with its patterns.
type SharedDir struct {
	Dir      string   // absolute
	Patterns []string // what stays out, as seen from Dir
	HasEnded bool     // the share was removed or has expired
}
