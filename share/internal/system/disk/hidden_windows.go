package disk

import (
	"os"

	"golang.org/x/sys/windows"
)

// SetHidden hides a file or directory in Explorer, or shows it again. Use it for names that begin with a dot, which other
// systems hide anyway. It ignores errors, because some disks have no such attribute.
func SetHidden(root *os.Root, name string, hidden bool) {
	if hidden {
		changeAttributesIn(root, name, windows.FILE_ATTRIBUTE_HIDDEN, 0)
	} else {
		changeAttributesIn(root, name, 0, windows.FILE_ATTRIBUTE_HIDDEN)
	}
}
