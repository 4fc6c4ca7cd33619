//go:build !unix

package disk

import "os"

// IsLocked returns false. Windows can't be asked about a lock without taking it, which would disturb the program. It is not
// needed there, because HasWriter sees the programs of all users, and a database that is open can't be renamed.
func IsLocked(*os.File) bool { return false }

// IsLockedForWriting returns false, like IsLocked.
func IsLockedForWriting(*os.File) bool { return false }
