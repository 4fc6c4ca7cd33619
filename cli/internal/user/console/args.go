package console

import (
	"errors"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/spf13/cobra"
)

// ExpectArgs returns a function that checks whether a command has between min and max arguments. A negative
// max means any number. Error messages describe the expected arguments with the text in form.
func ExpectArgs(form string, min, max int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		switch {
		case len(args) < min:
			return UsageError(cmd, "%s needs %s", cmd.Name(), form)
		case max == 0 && len(args) > 0:
			return UsageError(cmd, "%s takes no argument, not %q", cmd.Name(), args[0])
		case max > 0 && len(args) > max:
			e := UsageError(cmd, "%s takes %s, and %q is one too many", cmd.Name(), form, args[max])
			if max == 1 && (strings.HasSuffix(form, "WHAT") || strings.HasSuffix(form, " NAME")) {
				return e.WithHint("one at a time; a name with spaces needs quotes: %s %s", cmd.CommandPath(), fault.QuoteForShell(strings.Join(args, " ")))
			}
			return e
		}
		return nil
	}
}

// IsTypedCode reports whether the arguments together look like a code. No other argument may follow the code.
func IsTypedCode(args []string) bool {
	all := strings.Join(args, " ")
	if !share.LooksLikeCode(all) {
		return false
	}
	front, err := share.ParseCode(strings.Join(args[:len(args)-1], " "))
	whole, _ := share.ParseCode(all)
	return err != nil || front != whole
}

// secretArgsMax is the length of the longest secret in words: a recovery phrase with a number before each word.
const secretArgsMax = 24

// CheckNoSecretAmong refuses several arguments if some of them together may be a code or a recovery phrase. Each would
// otherwise be searched for as a name.
func CheckNoSecretAmong(cmd *cobra.Command, args []string) error {
	if len(args) >= 4 && names.LooksLikeID(strings.Join(args, "")) { // people write the 64 digits of a recovery key in groups
		return UsageError(cmd, "these digits may be a recovery key, so they are not searched for").
			WithHint("type a content ID without spaces, or get these short IDs with two commands")
	}
	for first := range args {
		for end := first + 2; end <= min(len(args), first+secretArgsMax); end++ {
			run := args[first:end]
			if slices.ContainsFunc(run, isWholeName) {
				break
			}
			if secret := names.FindSecret(strings.Join(run, " ")); secret != "" && secret != names.SecretLink {
				return UsageError(cmd, "some of these words may be a code or a recovery phrase, so none is searched for").
					WithHint("type a code alone, with -o DIR for its folder; for files with such names, use --literal")
			}
		}
	}
	return nil
}

// RefuseWebAddress returns the error of get for a web address that only a browser opens, and nil for any other text.
func RefuseWebAddress(text string) *fault.Error {
	_, err := share.ParseTyped(text, share.InterpretOptions{})
	if errors.As(err, new(*report.WebAddressError)) {
		return fault.Of(err)
	}
	return nil
}

// isWholeName reports whether an argument is a path, a link, or a name with an extension.
func isWholeName(arg string) bool {
	return strings.Contains(arg, "/") || share.Name(arg).Media() != ""
}

// CheckUnquotedPath returns an error if several arguments, joined by spaces, are the path of an existing file,
// because the user probably forgot to quote it.
func CheckUnquotedPath(cmd *cobra.Command, paths []string) error {
	exists := newExistsCheck(paths)
	for i := 0; i+1 < len(paths); i++ {
		if exists(paths[i]) {
			continue
		}
		for j := i + 2; j <= min(len(paths), i+wordsMax); j++ {
			whole := strings.Join(paths[i:j], " ")
			if _, err := os.Lstat(whole); err == nil {
				return UsageError(cmd, "there is no %s, but there is %s", osfile.Quote(paths[i]), osfile.Quote(whole)).
					WithHint("a path with spaces needs quotes: %s %s", cmd.CommandPath(), fault.QuoteForShell(whole))
			}
		}
	}
	return nil
}

// wordsMax is the maximum number of arguments that are joined to one path.
const wordsMax = 20

// newExistsCheck returns a function that reports whether a path exists. If there are many paths, it first reads the
// directory that contains the first one, because a shell pattern usually names files of one directory.
func newExistsCheck(paths []string) func(path string) bool {
	dir := ""
	listed := map[string]bool{}
	if len(paths) >= wordsMax {
		dir, _ = filepath.Split(paths[0])                          // filepath.Dir would drop a link before ".."
		for _, name := range readDirNames(dir+".", 2*len(paths)) { // the directory may have many more files
			listed[name] = true
		}
	}
	return func(path string) bool {
		if parent, name := filepath.Split(path); listed[name] && parent == dir {
			return true
		}
		_, err := os.Lstat(path)
		return err == nil
	}
}

// AddMissingPathHint adds a hint to err if path does not exist. The hint is a similar path in the same directory.
func AddMissingPathHint(path string, err error) error {
	if _, there := os.Lstat(path); !os.IsNotExist(there) {
		return err
	}
	if name := filepath.Base(path); share.LooksLikeCode(name) {
		return WithHint(err, "that is a code: to get what it stands for, run p2pshare get "+fault.QuoteForShell(name), fault.Failed)
	}
	if _, address, ok := strings.Cut(path, "file:"); ok { // file managers put the address of a file into a terminal
		if file, bad := url.PathUnescape(address); bad == nil {
			if local := strings.TrimLeft(file, `\`); filepath.VolumeName(local) != "" { // such as file:///C:/photo.jpg on Windows
				file = local
			}
			_, bad = os.Lstat(file)
			if bad == nil {
				return WithHint(err, "did you mean "+fault.QuoteForShell(file)+"?", fault.Failed)
			}
		}
	}
	near := fault.Nearest(filepath.Base(path), readDirNames(filepath.Dir(path), namesMax))
	if len(near) == 0 {
		return err
	}
	return WithHint(err, "did you mean "+fault.QuoteForShell(RelativePath(filepath.Join(filepath.Dir(path), near[0])))+"?", fault.Failed)
}

// namesMax is the maximum number of files that are searched for a similar name.
const namesMax = 10_000

// readDirNames returns at most max names of files in dir, or none if it can't be read.
func readDirNames(dir string, max int) []string {
	if !IsDir(dir) { // opening a named pipe would block
		return nil
	}
	f, err := osfile.Open(dir)
	if err != nil {
		return nil
	}
	defer f.Close()
	names, _ := f.Readdirnames(max)
	return names
}
