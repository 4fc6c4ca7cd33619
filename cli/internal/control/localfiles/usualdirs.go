package localfiles

import (
	"cmp"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

// Place is a directory on this machine.
type Place struct {
	Kind PlaceKind `json:"kind,omitempty"` // left out: an ordinary directory
	Name string    `json:"name"`           // untrusted text: escape it before showing
	Path string    `json:"path"`           // absolute path
}

type PlaceKind string

const (
	PlaceHome      PlaceKind = "home"
	PlaceDesktop   PlaceKind = "desktop"
	PlaceDocuments PlaceKind = "documents"
	PlaceDownloads PlaceKind = "downloads"
	PlacePictures  PlaceKind = "pictures"
	PlaceMusic     PlaceKind = "music"
	PlaceVideos    PlaceKind = "videos"
	PlaceFolder    PlaceKind = "folder" // the directory for downloads and uploads
	PlaceDrive     PlaceKind = "drive"
)

// usualDirs lists the directories that systems create in a home directory: their key in the file
// user-dirs.dirs of Linux, which has their translated names, and their names elsewhere.
var usualDirs = []struct {
	kind  PlaceKind
	key   string
	names []string
}{
	{PlaceDesktop, "XDG_DESKTOP_DIR", []string{"OneDrive/Desktop", "Desktop"}},
	{PlaceDocuments, "XDG_DOCUMENTS_DIR", []string{"OneDrive/Documents", "Documents"}},
	{PlaceDownloads, "XDG_DOWNLOAD_DIR", []string{"Downloads", "storage/downloads"}},
	{PlacePictures, "XDG_PICTURES_DIR", []string{"OneDrive/Pictures", "Pictures", "storage/dcim"}},
	{PlaceMusic, "XDG_MUSIC_DIR", []string{"Music"}},
	{PlaceVideos, "XDG_VIDEOS_DIR", []string{"Videos", "Movies"}},
}

// ListUsualDirsAndDrives returns the usual directories that exist, followed by the drives. userHome and folder
// may be empty.
func ListUsualDirsAndDrives(userHome, folder string) []Place {
	places := []Place{}
	add := func(kind PlaceKind, candidates ...string) {
		for _, path := range candidates {
			info, err := os.Stat(path)
			if err != nil || !info.IsDir() || IsInDataDirectory(path) || slices.ContainsFunc(places, func(p Place) bool { return p.Path == path }) {
				continue
			}
			places = append(places, Place{kind, filepath.Base(path), path})
			return
		}
	}
	if userHome != "" {
		add(PlaceHome, filepath.Clean(userHome))
		named := readUserDirs(userHome)
		for _, usual := range usualDirs {
			candidates := []string{named[usual.key]}
			for _, name := range usual.names {
				candidates = append(candidates, filepath.Join(userHome, name))
			}
			add(usual.kind, candidates...)
		}
	}
	add(PlaceFolder, folder)
	for _, path := range listDrives(userHome) { // not opened, because a network drive may not answer
		places = append(places, Place{PlaceDrive, cmp.Or(filepath.VolumeName(path), filepath.Base(path)), path})
	}
	return places
}

// readUserDirs returns the absolute paths in the file user-dirs.dirs by their keys. See user-dirs.dirs(5).
func readUserDirs(userHome string) map[string]string {
	f, err := osfile.Open(filepath.Join(userHome, ".config", "user-dirs.dirs"))
	if err != nil {
		return nil
	}
	defer f.Close()
	text, _ := io.ReadAll(io.LimitReader(f, 16<<10)) // after an error, the usual names are tried
	dirs := map[string]string{}
	for line := range strings.Lines(string(text)) {
		key, path, _ := strings.Cut(strings.TrimSpace(line), "=")
		path = strings.Replace(strings.Trim(path, `"`), "$HOME", userHome, 1)
		if filepath.IsAbs(path) {
			dirs[key] = filepath.Clean(path)
		}
	}
	return dirs
}
