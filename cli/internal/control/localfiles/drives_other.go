//go:build !windows

package localfiles

import (
	"path/filepath"
	"strings"
)

// drivesMax is how many entries of a directory with mount points are read.
const drivesMax = 32

// listDrives returns the directories at which macOS and Linux mount removable disks, and the root.
func listDrives(userHome string) (roots []string) {
	dirs := []string{"/Volumes"}
	if user := filepath.Base(userHome); userHome != "" && !strings.ContainsAny(user, "/") {
		dirs = append(dirs, "/media/"+user, "/run/media/"+user)
	}
	for _, dir := range dirs {
		keys, _, _ := scanFolder(dir, false, "", drivesMax) // most systems have only one of these directories
		for _, key := range keys {
			roots = append(roots, filepath.Join(dir, key.name))
		}
	}
	return append(roots, "/")
}
