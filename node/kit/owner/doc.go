// Package owner gives the files that root writes in a user's data directory to that user. Start with Borrow.
//
// A command that runs with sudo may use the data directory of another user. Files of root would then stop that user's
// daemon. Refusing the directory is no solution, because containers and NAS systems run the daemon as root on a user's
// volume. So root gives its files to the owner of the directory. Errors are ignored, because some disks have no owners.
package owner
