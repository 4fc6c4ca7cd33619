package report

import "github.com/p2pshare/p2pshare/share/names"

// OwnFolder is a directory that this peer has pinned.
type OwnFolder struct {
	Name     names.Name     // in the group
	Pin      Pin            // of its last version; only the ID, the end and the source are set
	Original names.Original // what the group has stored about that version
	Path     string         // absolute
	HasHome  bool           // it is or contains a home folder
}
