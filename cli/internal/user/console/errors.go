package console

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/share"
	"github.com/spf13/cobra"
)

// ReportError prints an error with its hints. The first error also sets the exit code of the command.
func (c *Console) ReportError(err error) {
	c.RecordFailure(fault.Of(err).Code)
	c.PrintError(err)
}

// RecordFailure sets the exit code of the command, unless an earlier error has set it.
func (c *Console) RecordFailure(code fault.Code) {
	if c.ExitCode == fault.Done || c.ExitCode == fault.Partial {
		c.ExitCode = code
	}
}

// PrintError is ReportError for an error from which the command may recover. It sets no exit code.
func (c *Console) PrintError(err error) {
	e := c.addOfflineHint(fault.Of(err))
	if c.JSON {
		c.EmitJSON(e.OfKind("")) // omit the kind of the error, which only the web interface needs
	}
	message, hints := c.wordError(e)
	c.PrintOnStderr("%s", c.errStyle.Red("p2pshare: "+message))
	switch {
	case len(e.Candidates) < 2: // the message names a single one
	case c.HasBriefErrors():
		c.PrintCandidates(e.Candidates)
	default:
		fmt.Fprint(c.IO.Err, human.CandidateTable(e.Candidates))
	}
	for hint := range strings.Lines(hints) {
		c.printHint(strings.TrimSuffix(hint, "\n"))
	}
}

// PrintCandidates prints the numbered candidates of an ambiguous name on stderr, which must be a terminal.
func (c *Console) PrintCandidates(candidates []share.Candidate) {
	fmt.Fprint(c.IO.Err, human.CandidateMenu(candidates, c.Devices(), TerminalWidth(c.IO.Err, "")()))
}

func (c *Console) printHint(hint string) {
	fmt.Fprintln(c.IO.Err, fitTo(c.IO.Err, c.errStyle.Dim("hint:")+" "+c.errStyle.styleHint(hint)))
}

// ReportPartial reports that some files failed, also with -q. It sets the exit code Partial, unless an earlier error has set
// another code or partialOK is true. It writes only to stderr, because a JSON result already contains the problems.
func (c *Console) ReportPartial(what string, p api.Problems, hint string, partialOK bool) {
	c.ReportPartialUpTo(human.ProblemsShown, what, p, hint, partialOK)
}

// ReportPartialUpTo is like ReportPartial, and names at most shownMax files.
func (c *Console) ReportPartialUpTo(shownMax int, what string, p api.Problems, hint string, partialOK bool) {
	c.reportShortfall(what+": "+human.Problems(p, shownMax), hint, partialOK)
}

func (c *Console) reportShortfall(text, hint string, partialOK bool) {
	c.PrintOnStderr("%s", c.errStyle.Red("p2pshare: "+text))
	if partialOK {
		return
	}
	if c.ExitCode == fault.Done {
		c.ExitCode = fault.Partial
	}
	c.printHint(hint + "; --partial-ok makes the exit code 0")
}

// WithHint replaces the hint of err if err has one of the given exit codes. Otherwise it returns err unchanged.
func WithHint(err error, hint string, onlyForCodes ...fault.Code) error {
	if e := fault.Of(err); e != nil && slices.Contains(onlyForCodes, e.Code) {
		return e.WithHint("%s", hint)
	}
	return err
}

// WithResumeHint tells the user how to continue a download that has ended early. One that was streamed to stdout can't resume.
func WithResumeHint(err error, streamed bool) error {
	if streamed {
		return WithHint(err, "free some space and run the same command again", fault.NoSpace)
	}
	return WithHint(err, "any downloaded data is kept; run the same command again to resume", fault.Interrupted, fault.Timeout)
}

// UsageError returns the error for an invalid command line, with exit code 2. Its hint names the help of cmd.
func UsageError(cmd *cobra.Command, format string, args ...any) *fault.Error {
	e := GeneralUsageError(format, args...)
	e.Message = fault.OneLine(e.Message)
	if cmd.HasParent() {
		return e.WithHint("p2pshare help %s", strings.TrimPrefix(cmd.CommandPath(), cmd.Root().Name()+" "))
	}
	return e
}

// GeneralUsageError is like UsageError, for a mistake that belongs to no command, such as an invalid setting.
func GeneralUsageError(format string, args ...any) *fault.Error {
	return fault.Errorf(fault.Usage, format, args...).WithHint("p2pshare help")
}

func (c *Console) addOfflineHint(e *fault.Error) *fault.Error {
	hasFoundNobody := slices.Contains([]string{fault.KindNotFound, fault.KindNoSender, fault.KindUnreachable}, e.Kind) && len(e.Similar) == 0
	if hasFoundNobody && !e.IsAboutSyncedFolder() && c.IsOffline() {
		return e.WithHint("this device has no network: connect it, and run the same command again")
	}
	return e
}

// IsOffline reports whether the command's machine has only loopback addresses.
func (c *Console) IsOffline() bool {
	if c.IO.Machine == nil {
		return IsOffline()
	}
	_, addr := c.IO.Machine.Interface()
	return !addr.IsValid()
}

// IsOffline is Console.IsOffline for the real machine. It caches its result, because a command may need it for thousands of files.
var IsOffline = sync.OnceValue(func() bool {
	addrs, err := net.InterfaceAddrs()
	return err == nil && !slices.ContainsFunc(addrs, func(a net.Addr) bool {
		ip, ok := a.(*net.IPNet)
		return ok && !ip.IP.IsLoopback()
	})
})
