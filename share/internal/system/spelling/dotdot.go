package spelling

import (
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
)

// Absolute returns the clean, absolute form of a path that was typed in workDir. The path need not exist.
//
// For the system, ".." behind a link is the parent of the link's target, whereas filepath.Clean drops the link's name. If these
// are two places, the path is resolved up to its last "..". Otherwise it keeps its links, because they may be pointed elsewhere.
func Absolute(path, workDir string) string {
	if !filepath.IsAbs(path) && workDir != "" {
		path = workDir + string(filepath.Separator) + path
	}
	typed := filepath.Clean(path)

	parts := strings.Split(path, "/")
	if runtime.GOOS == "windows" || !filepath.IsAbs(path) || !slices.Contains(parts, "..") { // Windows itself cleans paths first
		return typed
	}

	resolved := followParts(parts)
	if resolved == typed || Read(resolved).IsSame(Read(typed)) {
		return typed
	}
	return resolved
}

// Disambiguate returns a path that filepath.Clean, Abs and Dir read as the system does. That is path itself, unless ".." follows a link
// to another place.
func Disambiguate(path string) string {
	if runtime.GOOS == "windows" || !strings.Contains(path, "..") {
		return path
	}

	workDir, _ := os.Getwd() // after an error, only an absolute path can be used
	cleaned, _ := filepath.Abs(path)
	if meant := Absolute(path, workDir); cleaned != "" && meant != cleaned {
		return meant
	}
	return path
}

// followParts joins the parts of an absolute path, and resolves the links before each "..".
func followParts(parts []string) string {
	path := "/"
	for _, part := range parts {
		if part == ".." {
			path = resolveIfDir(path)
		}
		path = filepath.Join(path, part)
	}
	return path
}

// resolveIfDir returns the real path of a directory. Any other path stays as it is, because the system finds no parent for it.
func resolveIfDir(path string) string {
	real, err := filepath.EvalSymlinks(path)
	if err != nil {
		return path
	}
	if info, err := os.Stat(real); err != nil || !info.IsDir() {
		return path
	}
	return real
}
