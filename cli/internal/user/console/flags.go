package console

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// AddSpanFlag adds a duration flag that also accepts days and weeks.
func AddSpanFlag(cmd *cobra.Command, to *time.Duration, name, usage string) {
	cmd.Flags().Var(&spanValue{span: to}, name, usage)
}

// spanValue keeps the text of a span, so that a hint can repeat the command as it was typed.
type spanValue struct {
	span *time.Duration
	text string
}

func (v *spanValue) Set(text string) (err error) {
	v.text = text
	*v.span, err = human.ParseSpan(text)
	return err
}

func (v *spanValue) String() string { return v.text }

// Type returns the same name as pflag's function flags.
func (v *spanValue) Type() string { return "func" }

// AddListFlag adds a flag that may be repeated.
func AddListFlag(cmd *cobra.Command, to *[]string, name, usage string) {
	cmd.Flags().Var((*listValue)(to), name, usage)
}

// listValue is the value of a repeatable flag. It replaces pflag's string array, which formats the default of each
// flag as CSV and so took a tenth of the start time of a short command.
type listValue []string

func (l *listValue) Set(text string) error {
	*l = append(*l, text)
	return nil
}

func (l *listValue) String() string { return strings.Join(*l, ",") }

// Type returns the same name as pflag's string array.
func (l *listValue) Type() string { return "stringArray" }

// FlagValues returns all values of a repeatable flag, or the one value of another flag.
func FlagValues(f *pflag.Flag) []string {
	switch v := f.Value.(type) {
	case *listValue:
		return *v
	case *excludeValue:
		return *v.listValue
	}
	return []string{f.Value.String()}
}

// ValueIfFlagSet returns value if the user has given the flag, otherwise nil.
func ValueIfFlagSet[T any](cmd *cobra.Command, flag string, value *T) *T {
	if cmd.Flags().Changed(flag) {
		return value
	}
	return nil
}

// ExpandHomeInPathFlags applies ExpandHome to each flag whose usage calls its value DIR, FILE or PATH.
func (c *Console) ExpandHomeInPathFlags(cmd *cobra.Command) (err error) {
	expand := func(text *string) {
		path, e := c.ExpandHome(*text)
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
		if l, ok := f.Value.(*listValue); ok {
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

// ResolveOutputFlag returns the absolute path for the value of -o. The value must not be empty. If it ends with a separator,
// it must be an existing directory.
func ResolveOutputFlag(cmd *cobra.Command, output string) (string, error) {
	if os.IsPathSeparator(output[len(output)-1]) && !IsDir(output) {
		return "", UsageError(cmd, "-o %s is not a folder", osfile.Quote(output))
	}
	return AbsolutePath(output)
}

// ExplainUnmountedTarget returns share.ErrNotMounted if the target is on a disk that is not mounted, otherwise err. The hint
// of err may be to create the directory, which would be wrong for a missing disk. home is the data directory.
func ExplainUnmountedTarget(home, target string, err error) error {
	path, bad := AbsolutePath(target)
	if target == "" || target == ToStdout || bad != nil {
		return err
	}
	return cmp.Or(share.CheckMounted(home, path), err)
}

// ExplainFlagError turns an error from parsing the flags into a usage error with a hint.
func ExplainFlagError(cmd *cobra.Command, err error) error {
	e := UsageError(cmd, "%s", err)
	if errors.Is(err, human.ErrBadSpan) {
		return e.WithHint("write a time with its unit, for example 90s, 5m or 24h")
	}
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok {
		return e
	}
	name := unknown.GetSpecifiedName()
	file := "--" + name
	if short := unknown.GetSpecifiedShortnames(); short != "" {
		file = "-" + short
	}
	if _, err := os.Lstat(file); err == nil {
		return e.WithHint("for the file with this name, write %s", fault.QuoteForShell("."+string(filepath.Separator)+file))
	}
	if less, ok := unneededFlags[cmd.Name()]; ok && slices.Contains(strings.Fields(less.flags), name) {
		return e.WithHint("%s", less.why)
	}
	if name == "V" {
		return e.WithHint("did you mean p2pshare --version?")
	}
	var names []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			names = append(names, f.Name)
		}
	})
	if near := fault.Nearest(name, names); len(near) > 0 {
		return e.WithHint("did you mean --%s?", strings.Join(near, " or --"))
	}
	return e
}

var unneededFlags = map[string]struct{ flags, why string }{
	"ls":  {"l a h t S R 1 long all recursive", "p2pshare ls needs no such flag: it shows sizes, states and paths as it is"},
	"rm":  {"r f R i recursive force", "p2pshare rm needs no such flag: it also stops sharing a folder, and deletes no file"},
	"add": {"r R recursive", "p2pshare add needs no such flag: it shares a folder with everything in it"},
	"get": {"r R recursive", "p2pshare get needs no such flag: it downloads a folder with everything in it"},
}

// MakeOutputDir makes the directory that -o names with a final separator. If the command has failed, the result undo removes it
// again unless it has files.
func MakeOutputDir(home, output string) (undo func(failure *error), err error) {
	var made []string
	undo = func(failure *error) {
		for _, dir := range made {
			if *failure == nil || os.Remove(dir) != nil {
				return
			}
		}
	}
	if output == "" || !os.IsPathSeparator(output[len(output)-1]) {
		return undo, nil
	}
	path, err := AbsolutePath(output)
	if err != nil {
		return nil, err
	}
	for dir := path; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Lstat(dir); !errors.Is(err, fs.ErrNotExist) {
			break
		}
		made = append(made, dir)
	}
	if len(made) == 0 {
		return undo, nil
	}
	if err := share.CheckMounted(home, path); err != nil {
		return nil, err
	}
	return undo, os.MkdirAll(path, 0o755)
}
