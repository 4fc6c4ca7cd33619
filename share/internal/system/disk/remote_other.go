//go:build !linux && !darwin && !freebsd

package disk

// IsRemote returns false, because it is not implemented for this system. Windows does not need it, because
// file servers report changes there.
func IsRemote(string) bool { return false }
