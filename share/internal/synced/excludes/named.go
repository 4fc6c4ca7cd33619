package excludes

import (
	"maps"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// NamedDir is a directory that a pattern has named by its path. It stays excluded when a directory above it is renamed.
type NamedDir struct {
	Pattern string        `json:"pattern"`
	Parent  disk.Identity `json:"parent"` // what the directory that contains it keeps when it is renamed
}

// NamedDirs has such directories by their present local paths.
type NamedDirs map[string]NamedDir

// FindNamedPath returns the only path that a pattern matches, or "" if it may match several. It also returns "" for a path at the
// top of the folder, which has no parent that could be renamed.
func FindNamedPath(pattern string) string {
	var local strings.Builder
	isEscaped := false
	for _, r := range strings.Trim(pattern, "/") {
		if !isEscaped && strings.ContainsRune("*?[", r) {
			return ""
		}
		isEscaped = !isEscaped && r == '\\'
		if !isEscaped {
			local.WriteRune(r)
		}
	}

	if strings.HasPrefix(pattern, "!") || !strings.Contains(local.String(), "/") {
		return ""
	}
	return local.String()
}

var globEscaper = strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`)

// AddTo returns the patterns, each followed by those for the new paths of the directories that it has named.
func (dirs NamedDirs) AddTo(patterns []string) (all []string) {
	locals := slices.Sorted(maps.Keys(dirs))
	for _, pattern := range patterns {
		all = append(all, pattern)
		for _, local := range locals {
			hasMoved := dirs[local].Pattern == pattern && names.Normalize(local) != names.Normalize(FindNamedPath(pattern))
			if added := "/" + globEscaper.Replace(local) + "/"; hasMoved && !slices.Contains(patterns, added) {
				all = append(all, added)
			}
		}
	}
	return all
}

// AfterRename returns the directories as they will be when the directory from has been renamed.
func (dirs NamedDirs) AfterRename(from, to string) NamedDirs {
	after := NamedDirs{}
	moved := NamedDirs{}
	for local, dir := range dirs {
		if rest, isBelow := strings.CutPrefix(local, from+"/"); isBelow {
			moved[to+"/"+rest] = dir
		} else {
			after[local] = dir
		}
	}
	maps.Copy(after, moved)
	return after
}
