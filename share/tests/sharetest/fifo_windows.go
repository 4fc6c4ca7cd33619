package sharetest

import "errors"

// MakeFIFO returns an error, because Windows has no named pipes in directories.
func MakeFIFO(string) error { return errors.ErrUnsupported }
