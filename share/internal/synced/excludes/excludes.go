// Package excludes reads the rules that keep files of a synced folder on one device: the patterns that the user has given, those
// of the files that are never synced, and the ignore files of Syncthing. disk.Rules applies them.
package excludes

import (
	"io/fs"
	"os"
	"path"
	"slices"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

// ParsePatterns parses the patterns of one device. Those of the files that are never synced come last, so that no '!' undoes them.
func ParsePatterns(exclude []string) ([]disk.Pattern, error) {
	var list []disk.Pattern
	for _, text := range WithoutEmpty(exclude) {
		found, err := disk.ReadPattern(text)
		if err != nil {
			return nil, err
		}
		list = append(list, found...)
	}

	for _, text := range slices.Concat(neverSynced, []string{StignoreFile}) {
		p, _ := disk.ParsePattern(text) // they are valid
		list = append(list, p.WithoutLinks())
	}
	return list, nil
}

// WithoutEmpty returns the patterns without "", which stands for none.
func WithoutEmpty(texts []string) []string {
	return slices.DeleteFunc(slices.Clone(texts), func(text string) bool { return text == "" })
}

// FindExposedFile returns a path in dir that only the former patterns exclude, and that no new pattern with '!' names, or "". The user
// may believe that new patterns are added to the former ones.
func FindExposedFile(dir string, sys disk.System, links *disk.KnownLinks, former, now []string) (exposed string) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return "" // a missing folder has no files
	}
	defer root.Close()
	newRules := func(texts []string) *disk.Rules {
		patterns, _ := ParsePatterns(texts) // both lists were parsed before
		rules := disk.NewRules(root, sys.On(root), patterns, func(report.Problem) {})
		rules.Links = links
		return rules
	}
	replaced := newRules(now)
	added := newRules(slices.Concat(former, now))
	fs.WalkDir(root.FS(), ".", func(local string, d fs.DirEntry, err error) error { // ignore errors: what can't be read is not sent
		if err != nil || local == "." {
			return nil
		}
		if excluded, _ := replaced.Excludes(local, d.IsDir()); excluded && d.IsDir() {
			return fs.SkipDir
		} else if was, _ := added.Excludes(local, d.IsDir()); was && !excluded {
			exposed = local
			return fs.SkipAll
		}
		return nil
	})
	return exposed
}

// IsIgnoreFile reports whether a path on the disk or in the index is that of an ignore file.
func IsIgnoreFile[T ~string](p T) bool { return disk.IsIgnoreFile(path.Base(string(p))) }

// neverSynced are the patterns of files that only make sense on one device: locks and temporary files of programs, and what
// file managers and other sync programs write.
var neverSynced = slices.Concat(disk.TemporaryNames, []string{
	".p2pshare-*", disk.PartialPrefix + "*" + disk.PartialSuffix, "**/.git/**/*.lock", "**/*.git/refs/**/*.lock",
	".DS_Store", "Icon\r", "Thumbs.db", "[Dd]esktop.ini", ".Trash-*", ".Trashes", ".trashed-*", ".Spotlight-V100", ".fseventsd", ".TemporaryItems",
	"/$RECYCLE.BIN", "/System Volume Information", "/lost+found", "@eaDir", "#recycle",
	".stfolder", ".stversions", ".syncthing.*.tmp", ".dropbox", ".dropbox.cache",
})
