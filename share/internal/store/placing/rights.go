package placing

import (
	"cmp"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// inheritance is the last result of findInherited.
type inheritance struct {
	from, to   string
	properties *disk.FileProperties
}

// findInherited returns the properties of a file that is created in the directory to, or nil if it gets the same ones in from. A
// rename keeps the group and the ACL, so a staged file would otherwise be open to people whom its directory keeps out.
func (b *Batch) findInherited(from, to string) (*disk.FileProperties, error) {
	if b.inherited.from == from && b.inherited.to == to {
		return b.inherited.properties, nil
	}

	found := inheritance{from: from, to: to}
	if !passOnTheSame(b.Root, from, to) {
		staged, errFrom := disk.NewFileProperties(b.Root, from)
		wanted, errTo := disk.NewFileProperties(b.Root, to)
		if err := cmp.Or(errFrom, errTo); err != nil {
			return nil, err
		}
		if !wanted.GivesSameRights(staged) {
			found.properties = wanted
		}
	}

	b.inherited = found
	return found.properties, nil
}
