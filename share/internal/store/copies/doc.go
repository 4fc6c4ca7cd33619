// Package copies decides what a download may do to a copy that exists already: a folder, a part of one, or a single file. It has
// only plain values. Package catalog stores its records, and package saving examines the disk and carries out the decisions.
//
// Begin with [Decide] in decide.go, which decides for one path. attrs.go has the rules for modes and times. record.go has what earlier
// downloads have saved, and history.go adds a download to that, also one of a part (part.go).
// folder.go decides whether a folder is a copy at all.
package copies
