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
	return callInParents(root, a, b, exchangeAt)
}

// callInParents calls fn with the open parent directories of a and b, and with the names in them.
func callInParents(root *os.Root, a, b string, fn func(dirA int, a string, dirB int, b string) error) error {
	dirA, err := root.OpenFile(path.Dir(a), os.O_RDONLY|OpenNonblock, 0)
	if err != nil {
		return err
	}
	defer dirA.Close()
	dirB, err := root.OpenFile(path.Dir(b), os.O_RDONLY|OpenNonblock, 0)
	if err != nil {
		return err
	}
	defer dirB.Close()
	return fn(int(dirA.Fd()), path.Base(a), int(dirB.Fd()), path.Base(b))
}
