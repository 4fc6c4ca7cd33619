package console

import (
	"os"
	"os/user"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
)

// AbsolutePath makes a typed path absolute; see share.AbsolutePath. It refuses a path that is not UTF-8. JSON would change such
// a path on the way to the daemon, and the changed path might be that of another file.
func AbsolutePath(path string) (string, error) {
	abs, err := share.AbsolutePath(path)
	if err == nil && !utf8.ValidString(abs) {
		return "", GeneralUsageError("the path \"%s\" is not UTF-8", share.Escape(abs)).
			WithHint("rename that folder, for example with convmv -f latin1 -t utf8, or use another one")
	}
	return abs, err
}

// AbsoluteIfPath makes what absolute if it is written like a path, or has a slash inside and exists. On Windows, all
// arguments with a backslash are paths.
func AbsoluteIfPath(what string) (string, error) {
	slashed := filepath.ToSlash(what)
	isRelative := strings.HasPrefix(what, "./") || strings.HasPrefix(what, "../")
	isWrittenAsPath := filepath.IsAbs(what) || slashed != what || isRelative
	if isWrittenAsPath || (strings.Contains(strings.TrimSuffix(what, "/"), "/") && PathExists(what)) {
		return AbsolutePath(what)
	}
	return what, nil
}

// WorkingDir converts relative paths to absolute ones. It caches the working directory, because there may be
// thousands of paths. The zero value is ready to use.
type WorkingDir struct{ path string }

// AbsolutePath is like the function AbsolutePath.
func (w *WorkingDir) AbsolutePath(path string) (string, error) {
	if !filepath.IsLocal(path) || hasParentStep(path) {
		return AbsolutePath(path)
	}
	if w.path == "" {
		here, err := AbsolutePath(".")
		if err != nil {
			return "", err
		}
		w.path = here
	}
	return filepath.Join(w.path, path), nil
}

func hasParentStep(path string) bool { return strings.Contains("/"+path+"/", "/../") }

// CleanPath is like filepath.Clean for a typed path. The result is absolute if ".." follows a link to another place.
func CleanPath(path string) string {
	meant, err := share.AbsolutePath(path)
	if cleaned, _ := filepath.Abs(path); err == nil && cleaned != meant {
		return meant
	}
	return filepath.Clean(path)
}

// RelativePath returns a clean path relative to the working directory if it is inside, otherwise unchanged. It never adds "..",
// because the working directory may be a link.
func RelativePath(path string) string {
	here, _ := share.AbsolutePath(".") // if it was deleted, nothing is inside
	if rel, err := filepath.Rel(here, path); err == nil && filepath.IsLocal(rel) {
		return rel
	}
	return path
}

// ExpandWildcards replaces patterns such as *.jpg by the files that match, as shells do on other systems. It leaves
// out hidden files. A pattern without matches remains.
func ExpandWildcards(paths []string) (expanded []string) {
	for _, path := range paths {
		var found []string
		if strings.ContainsAny(path, "*?") {
			found, _ = filepath.Glob(strings.ReplaceAll(path, "[", "[[]")) // brackets have no special meaning on Windows
			found = slices.DeleteFunc(found, func(path string) bool {
				info, err := os.Lstat(path)
				return err != nil || osfile.IsHidden(info) || strings.HasPrefix(info.Name(), ".")
			})
		}
		if len(found) == 0 {
			found = []string{path}
		}
		expanded = append(expanded, found...)
	}
	return expanded
}

// UserHome returns the user's home directory, or "" if it is unknown.
func (c *Console) UserHome() string {
	dir := c.IO.Env("HOME")
	if runtime.GOOS == "windows" {
		dir = c.IO.Env("USERPROFILE")
	}
	if !filepath.IsAbs(dir) {
		return ""
	}
	return dir
}

// ExpandHome replaces ~, ~NAME or $HOME at the start of a path by the home directory. Shells do this only for
// separate arguments, not in config.toml or after the "=" of a flag. ./~ means a directory named ~.
func (c *Console) ExpandHome(path string) (string, error) {
	first := path
	home := ""
	if i := strings.IndexFunc(path, func(r rune) bool { return r < 0x80 && os.IsPathSeparator(uint8(r)) }); i >= 0 {
		first = path[:i]
	}
	switch name, tilde := strings.CutPrefix(first, "~"); {
	case first == "~", first == "$HOME", first == "${HOME}":
		home = c.UserHome()
	case !tilde:
		return path, nil
	default:
		if u, err := user.Lookup(name); err == nil {
			home = u.HomeDir
		}
	}
	if home == "" {
		return "", GeneralUsageError("the home folder %s is unknown", share.Escape(first)).
			WithHint("write the whole path, or ./%s for a folder of that name", share.Escape(first))
	}
	return home + path[len(first):], nil
}

// TildePath returns a path for printing, with ~ for the user's home directory.
func (c *Console) TildePath(dir string) string {
	if rest, err := filepath.Rel(c.UserHome(), dir); err == nil && filepath.IsLocal(rest) && rest != "." {
		dir = "~/" + filepath.ToSlash(rest)
	}
	return share.Escape(dir)
}

// FolderArgument returns a path as an argument of a command that the user can copy.
func (c *Console) FolderArgument(dir string) string {
	if rest, ok := strings.CutPrefix(c.TildePath(dir), "~/"); ok && fault.QuoteForShell(rest) == rest {
		return "~/" + rest
	}
	return fault.QuoteForShell(dir)
}

// IsDir reports whether path leads to a directory.
func IsDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// PathExists reports whether path leads to a file or directory.
func PathExists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
