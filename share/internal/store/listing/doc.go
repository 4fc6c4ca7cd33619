// Package listing writes, stores and reads the two files that describe a shared directory. The listing
// contains the entries, and its content ID is that of the directory. The attributes contain the times and
// modes. A [Dir] stores both files by their IDs, so that equal directories need only one copy. The package
// does not know shares or peers, nor how a directory is walked or saved.
//
// Start with [File]. The two formats are described in package names (ReadListing) and in package disk
// (ReadAttrs).
package listing
