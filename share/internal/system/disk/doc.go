// Package disk hides the differences between operating systems and file systems: whether a file was changed
// since it was read ([Identity]), which names are valid ([System], [Localizer]), which files of a directory
// are shared ([Walker], [Pattern], ignore files), and modes, times, owners, holes, locks, clones and syncing.
// Code for one system is in files with its name. The package knows nothing of peers, shares or the catalog.
//
// Start with identity.go and walk.go.
package disk
