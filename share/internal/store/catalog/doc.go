// Package catalog stores in a bbolt database which files and directories this peer shares, and which replicas
// it keeps for groups. It also records damaged parts of replicas, which versions of names this peer has seen,
// and where downloads were saved. It finds shares by content ID, name, path, word and inode, in a time that
// does not depend on their number. The package reads no shared files, and does not decide which peers may see
// a share.
//
// Begin with catalog.go, which describes the buckets, and with [Record], which is one share. migrate.go
// converts the catalogs of earlier releases.
package catalog
