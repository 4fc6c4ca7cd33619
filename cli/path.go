package cli

import (
	"cmp"
	"os"
	"os/user"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/p2pshare/p2pshare/node/osfile"
	"github.com/p2pshare/p2pshare/share"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// absolutePath makes path absolute. It refuses a path that is not UTF-8. JSON would change such a path on the way
// to the daemon, and the changed path might be that of another file.
func absolutePath(path string) (string, error) {
	abs, err := filepath.Abs(path)
	if err == nil && !utf8.ValidString(abs) {
		return "", usageError("the path \"%s\" is not UTF-8", share.Escape(abs)).
			WithHint("rename that directory, for example with convmv -f latin1 -t utf8, or use another one")
	}
	return abs, err
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

func (a *app) userHome() string {
	dir := a.io.Env("HOME")
	if runtime.GOOS == "windows" {
		dir = a.io.Env("USERPROFILE")
	}
	if !filepath.IsAbs(dir) {
		return ""
	}
	return dir
}

// expandHome replaces ~, ~NAME or $HOME at the start of a path by the home directory. Shells do this only for
// separate arguments, not in config.toml or after the "=" of a flag. ./~ means a directory named ~.
func (a *app) expandHome(path string) (string, error) {
	first, home := path, ""
	if i := strings.IndexFunc(path, func(r rune) bool { return r < 0x80 && os.IsPathSeparator(uint8(r)) }); i >= 0 {
		first = path[:i]
	}
	switch name, tilde := strings.CutPrefix(first, "~"); {
	case first == "~", first == "$HOME", first == "${HOME}":
		home = a.userHome()
	case !tilde:
		return path, nil
	default:
		if u, err := user.Lookup(name); err == nil {
			home = u.HomeDir
		}
	}
	if home == "" {
		return "", usageError("the home directory %s is unknown", share.Escape(first)).
			WithHint("write the whole path, or ./%s for a directory of that name", share.Escape(first))
	}
	return home + path[len(first):], nil
}

func (a *app) expandHomeInPathFlags(cmd *cobra.Command) (err error) {
	expand := func(text *string) {
		path, e := a.expandHome(*text)
		if e == nil {
			*text = path
		}
		err = cmp.Or(err, e)
	}
	cmd.Flags().Visit(func(f *pflag.Flag) {
		kind, _ := pflag.UnquoteUsage(f)
		if !slices.Contains([]string{"DIR", "FILE", "PATH"}, kind) || f.Name == "path" { // --path is not a local path, but one inside a share
			return
		}
		if l, ok := f.Value.(*list); ok {
			for i := range *l {
				expand(&(*l)[i])
			}
			return
		}
		text := f.Value.String()
		expand(&text)
		f.Value.Set(text)
	})
	return err
}

// explainUnmountedTarget returns share.ErrNotMounted if the target is on a disk that is not mounted, otherwise err. The hint
// of err may be to create the directory, which would be wrong for a missing disk.
func (s *settings) explainUnmountedTarget(target string, err error) error {
	path, bad := absolutePath(target)
	if target == "" || target == toStdout || bad != nil {
		return err
	}
	return cmp.Or(share.CheckMounted(s.home, path), err)
}

// workingDir converts relative paths to absolute ones. It caches the working directory, because there may be
// thousands of paths. The zero value is ready to use.
type workingDir struct{ path string }

func (w *workingDir) absolutePath(path string) (string, error) {
	if !filepath.IsLocal(path) {
		return absolutePath(path)
	}
	if w.path == "" {
		here, err := absolutePath(".")
		if err != nil {
			return "", err
		}
		w.path = here
	}
	return filepath.Join(w.path, path), nil
}

// absoluteIfPath makes what absolute if it is written like a path, and not like the name of a share. On Windows,
// all arguments with a backslash are paths.
func absoluteIfPath(what string) (string, error) {
	slashed := filepath.ToSlash(what)
	if filepath.IsAbs(what) || slashed != what || strings.HasPrefix(what, "./") || strings.HasPrefix(what, "../") {
		return absolutePath(what)
	}
	return what, nil
}

// expandWildcards replaces patterns such as *.jpg by the files that match, as shells do on other systems. It leaves
// out hidden files. A pattern without matches remains.
func expandWildcards(paths []string) (expanded []string) {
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

// relativePath returns path relative to the working directory if it is inside, otherwise unchanged.
func relativePath(path string) string {
	here, _ := os.Getwd()
	if rel, err := filepath.Rel(here, path); err == nil && filepath.IsLocal(rel) {
		return rel
	}
	return path
}
