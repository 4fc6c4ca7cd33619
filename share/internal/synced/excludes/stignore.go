package excludes

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/p2pshare/p2pshare/share/internal/synced/stignore"
)

// StignoreFile has the ignore rules of Syncthing. They belong to one device, so the file is never synced. The record keeps its
// lines, so that they still apply when the user has removed Syncthing's files.
const StignoreFile = ".stignore"

// ListStignoreDirs returns the directories whose rules begin to apply at the local path dir. For the folder itself these include
// its parents, as "..", "../.." and so on, because it may be a part of a folder of Syncthing.
func ListStignoreDirs(folder, dir string) []string {
	dirs := []string{dir}
	for at := folder; dir == "." && at != filepath.Dir(at); at = filepath.Dir(at) {
		dirs = append(dirs, path.Join(dirs[len(dirs)-1], ".."))
	}
	return dirs
}

// ReadStignore returns the valid patterns of the file in the directory at of a folder; see stignore.Read.
func ReadStignore(folder, at string, before stignore.Included) (lines []string, included stignore.Included, exists bool, err error) {
	file := filepath.Join(folder, filepath.FromSlash(at), StignoreFile)
	if _, err := os.Lstat(file); errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.ENOTDIR) {
		return nil, nil, false, nil
	}
	lines, included, err = stignore.Read(file, before)
	return lines, included, true, err
}

// FindAwaitedInclude returns the local path of the included file whose absence is the cause of an error of ReadStignore. It returns ""
// if there is another cause, or the file is not in the folder, so that no other device can send it.
func FindAwaitedInclude(folder string, err error) string {
	missing, ok := errors.AsType[stignore.MissingError](err)
	if !ok {
		return ""
	}
	local, err := filepath.Rel(folder, string(missing))
	if err != nil || !filepath.IsLocal(local) {
		return ""
	}
	return filepath.ToSlash(local)
}

// FindOtherSyncProgram returns the name of another program that syncs dir, or "". Each of the two would see the other's
// work as changes by the user.
func FindOtherSyncProgram(dir string) string {
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if name := filepath.Base(dir); name == "OneDrive" || strings.HasPrefix(name, "OneDrive -") || strings.HasPrefix(name, "OneDrive-") {
			return "OneDrive"
		}
		for marker, program := range map[string]string{".stfolder": "Syncthing", ".dropbox.cache": "Dropbox"} {
			if _, err := os.Lstat(filepath.Join(dir, marker)); err == nil {
				return program
			}
		}
	}
	return ""
}
