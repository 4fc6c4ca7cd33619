package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/cli/control/api"

	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/spf13/cobra"
)

// usageError returns the error for an invalid command line or setting, with exit code 2.
func usageError(format string, args ...any) *fault.Error {
	return fault.Errorf(fault.Usage, format, args...).WithHint("p2pshare help")
}

func commandUsageError(cmd *cobra.Command, format string, args ...any) *fault.Error {
	e := usageError(format, args...)
	e.Message = fault.OneLine(e.Message)
	if cmd.HasParent() {
		return e.WithHint("p2pshare help %s", strings.TrimPrefix(cmd.CommandPath(), cmd.Root().Name()+" "))
	}
	return e
}

// expectArgs returns a function that checks whether a command has between min and max arguments. A negative
// max means any number. Error messages describe the expected arguments with the text in form.
func expectArgs(form string, min, max int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		switch {
		case len(args) < min:
			return commandUsageError(cmd, "%s needs %s", cmd.Name(), form)
		case max == 0 && len(args) > 0:
			return commandUsageError(cmd, "%s takes no argument, not %q", cmd.Name(), args[0])
		case max > 0 && len(args) > max:
			e := commandUsageError(cmd, "%s takes %s, and %q is one too many", cmd.Name(), form, args[max])
			if max == 1 && (strings.HasSuffix(form, "WHAT") || strings.HasSuffix(form, " NAME")) {
				return e.WithHint("one at a time; a name with spaces needs quotes: %s %s", cmd.CommandPath(), quoteForShell(strings.Join(args, " ")))
			}
			return e
		}
		return nil
	}
}

// asInterrupted converts the error that a command returned after Ctrl-C. An error with the code Failed or Timeout becomes
// "interrupted". Other errors stay, because they tell the user more.
func asInterrupted(err error) error {
	e := fault.Of(err)
	if errors.Is(err, coord.ErrUnsure) && e.Code == fault.Interrupted {
		return e
	}
	if e.Code == fault.Failed || e.Code == fault.Timeout {
		return fault.Errorf(fault.Interrupted, "interrupted")
	}
	return e
}

// reportError prints an error with its hints. The first error also sets the exit code of the command.
func (a *app) reportError(err error) {
	e := addOfflineHint(fault.Of(err))
	if a.code == fault.Done || a.code == fault.Partial {
		a.code = e.Code
	}
	if a.json {
		a.emitJSON(e.OfKind("")) // omit the kind of the error, which only the web interface needs
	}
	fmt.Fprintf(a.io.Err, "p2pshare: %s\n", e.Message)
	if len(e.Candidates) > 0 {
		fmt.Fprint(a.io.Err, candidateTable(e.Candidates))
	}
	for hint := range strings.Lines(e.Hint) {
		fmt.Fprintf(a.io.Err, "hint: %s\n", strings.TrimSuffix(hint, "\n"))
	}
}

// reportPartial reports that some files failed, also with -q. It sets the exit code Partial, unless an earlier error has set
// another code or the setting partial_ok is on. It writes only to stderr, because a JSON result already contains the
// problems.
func (a *app) reportPartial(s *settings, what string, p api.Problems, hint string) {
	fmt.Fprintf(a.io.Err, "p2pshare: %s: %s\n", what, problemsText(p, problemsShown))
	if s.partialOK {
		return
	}
	if a.code == fault.Done {
		a.code = fault.Partial
	}
	fmt.Fprintf(a.io.Err, "hint: %s; --partial-ok makes the exit code 0\n", hint)
}

const problemsShown = 3

func problemsText(p api.Problems, shownMax int) string {
	var parts []string
	for _, one := range p.First[:min(len(p.First), shownMax)] {
		parts = append(parts, one.String())
	}
	if more := p.Count - int64(len(parts)); more > 0 {
		parts = append(parts, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(parts, "; ")
}

// withHint replaces the hint of err if err has one of the given exit codes. Otherwise it returns err unchanged.
func withHint(err error, hint string, onlyForCodes ...fault.Code) error {
	if e := fault.Of(err); e != nil && slices.Contains(onlyForCodes, e.Code) {
		return e.WithHint("%s", hint)
	}
	return err
}

func isDaemonStopped(err error) bool { return errors.Is(err, fault.ErrGone) }
