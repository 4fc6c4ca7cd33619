//go:build !linux && !darwin

package disk

import "errors"

// CanExchange is true if Exchange works on some disks of this system.
const CanExchange = false

func exchangeAt(int, string, int, string) error { return errors.ErrUnsupported }
