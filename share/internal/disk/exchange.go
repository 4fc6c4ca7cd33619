package disk

import (
	"errors"
	"os"
	"path"
)

// Exchange swaps two files in one step, so that both names exist at every moment. It fails on systems and disks that can't do that.
func Exchange(root *os.Root, a, b string) error {
	if !CanExchange {
		return errors.ErrUnsupported
	}
	dirA, err := root.Open(path.Dir(a))
	if err != nil {
		return err
	}
	defer dirA.Close()
	dirB, err := root.Open(path.Dir(b))
	if err != nil {
		return err
	}
	defer dirB.Close()
	return exchangeAt(int(dirA.Fd()), path.Base(a), int(dirB.Fd()), path.Base(b))
}
