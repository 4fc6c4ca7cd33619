package disk

import (
	"errors"
	"os"
)

// Exchange swaps two files in one step, so that both names exist at every moment. It fails on systems and disks that can't do that.
func Exchange(root *os.Root, a, b string) error {
	if !CanExchange {
		return errors.ErrUnsupported
	}
	var d OpenDir
	defer d.Close()
	return moveEntry(StepMove, root, a, b, func() error { return d.callInParents(root, a, b, exchangeAt) })
}
