package report

import "fmt"

// Tally is the outcome of a transfer, such as 7 of 8 files. It is the same value whether the sender has left files out or deleted
// them, or the receiver has not picked them or could not save them. It is zero if nothing was counted.
type Tally struct {
	Files int64 `json:"files"` // number of files that the transfer includes; fewer than of: it is partial
	Of    int64 `json:"of"`    // number of files that the sender meant to send; a directory whose files are unknown counts as one
}

// IsPartial reports whether files are missing.
func (t Tally) IsPartial() bool { return t.Files < t.Of }

// String returns a text such as "7 of 8 files".
func (t Tally) String() string { return fmt.Sprintf("%d of %s", t.Files, Count(int(t.Of), "file")) }
