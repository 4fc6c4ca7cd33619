package share

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
)

// RepairCatalog makes a new catalog of the readable parts of a damaged one in the data directory dir. It keeps the
// damaged file, and touches neither shared files nor replicas. Shares whose records are damaged must be added
// again. If the records of replicas are damaged, Library.Run finds and verifies the replicas.
//
// It returns node.ErrHomeLocked while a peer uses the directory, and fs.ErrNotExist if there is no catalog.
func RepairCatalog(dir string) (r CatalogRepaired, err error) {
	path := filepath.Join(dir, "catalog.db")
	if _, err := os.Stat(path); err != nil {
		return r, err
	}
	home, err := node.OpenHome(dir)
	if err != nil {
		return r, err
	}
	err = home.RaiseFormat()
	if err == nil {
		r, err = catalog.Repair(path)
	}
	return r, errors.Join(err, home.Close())
}
