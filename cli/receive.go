package cli

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/control/api"

	"github.com/p2pshare/p2pshare/cli/control"
	"github.com/p2pshare/p2pshare/cli/control/jobs"
	"github.com/p2pshare/p2pshare/cli/control/offers"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/share"
	"github.com/spf13/cobra"
)

type receiveFlags struct {
	output string
	force  bool
	yes    bool

	background bool

	link bool
	jobs.AskRequest
	expire time.Duration
	max    string
}

// askFlags are the flags that only work with --link.
var askFlags = []string{"senders", "expire", "max", "address"}

func (a *app) receiveCommand() *cobra.Command {
	var f receiveFlags
	cmd := &cobra.Command{
		Use:   "receive [CODE]",
		Short: "Receive what somebody sends to you",
		Long: `With the code that p2pshare send printed it does the same as p2pshare get CODE.
Without a code it waits for what others send to this device by its name, and asks
whether to accept it. The answer a also accepts everything that this sender offers
later, until you block the sender. The command ends after the first download,
unless more offers are waiting.

With --link it prints a code and a link for somebody who sends files to you, once.
The link opens in any browser; with p2pshare, the code works in p2pshare send --to.
What arrives is saved without asking.

Files are saved in the current directory. If a name is taken by another file, a
number is added, as in photo (2).jpg; --force replaces that file. A text is printed.`,
		Example: "  p2pshare receive 4821-guitar-river-lamp\n  p2pshare receive\n  p2pshare receive --link -o ~/Downloads",
		Args:    expectArgs("one CODE", 0, -1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if f.link {
				return a.createUploadLinkAndReceive(cmd, args, f)
			}
			for _, name := range askFlags {
				if cmd.Flags().Changed(name) {
					return commandUsageError(cmd, "--%s goes with --link", name)
				}
			}
			if len(args) > 0 {
				return a.runReceive(cmd, strings.Join(args, " "), f)
			}
			return a.runReceiveOffers(cmd, f)
		},
		ValidArgsFunction: completeCode,
	}
	flags := cmd.Flags()
	flags.StringVarP(&f.output, "output", "o", "", "save as this `PATH`, or inside it if it is a directory; - is stdout")
	flags.BoolVar(&f.force, "force", false, "replace files that have the same names")
	flags.BoolVar(&f.background, "background", false, "with a code or --link: let the daemon download it, and return at once")
	flags.BoolVar(&f.yes, "yes", false, "without a code: accept everything without asking")
	flags.BoolVar(&f.link, "link", false, "print a link with which somebody can send files to you")
	flags.IntVar(&f.Senders, "senders", 1, "with --link: `NUMBER` of people that may use it")
	f.expire = time.Hour
	addSpanFlag(cmd, &f.expire, "expire", "with --link: end it after this `SPAN`, for example 10m or 3d (default 1h)")
	flags.StringVar(&f.max, "max", "64G", "with --link: accept files of up to this `SIZE` in all")
	flags.StringVar(&f.Address, "address", "", "with --link: `IP` address of this machine for browsers (default: its first private one)")
	addObsoleteSyncFlag(cmd)
	addPartialOKFlag(cmd)
	hideRareFlags(cmd, "sync", "partial-ok")
	addNetworkFlags(cmd)
	return cmd
}

// flagsNotForCodes lists the flags of the command "p2pshare get" that can't be used with the code of an
// offer. They select content or limit whom to trust, and the code determines both.
var flagsNotForCodes = []string{"seed-from", "from", "path", "include", "strict", "any", "accept-change", "explain",
	"mirror", "mirrors", "no-serve"}

func (a *app) getByCode(cmd *cobra.Command, code string, f getFlags) error {
	for _, name := range flagsNotForCodes {
		if cmd.Flags().Changed(name) {
			return commandUsageError(cmd, "--%s makes no sense with a code", name).WithHint("to download a file with this name, use --literal")
		}
	}
	return a.runReceive(cmd, code, receiveFlags{output: f.output, force: f.Force, background: f.background})
}

func (a *app) runReceive(cmd *cobra.Command, code string, f receiveFlags) error {
	if _, err := share.ParseCodeLink(code); err != nil {
		return err
	}
	s, err := a.readSettings(cmd)
	if err != nil {
		return err
	}
	req, err := f.makeRequest(cmd)
	if err != nil {
		return s.explainUnmountedTarget(f.output, err)
	}
	s.sharesNothing = true
	req.Code, req.Peers, req.Sync = code, s.takePeersForRequest(), s.sync
	if f.background && req.Dir == "" || f.background && f.force {
		return commandUsageError(cmd, "--background can't be combined with --force, or with a file as -o")
	}
	timeout := s.timeout
	if timeout > 0 { // the peer applies the timeout itself, so that it can still report whether the sender answered
		req.Timeout, timeout = timeout.Seconds(), timeout+explainMax
	}
	ctx, cancel := withOptionalTimeout(cmd.Context(), timeout)
	defer cancel()
	if f.background {
		return a.withDaemonForBackground(ctx, s, func(client *control.Client) error { return a.receiveInBackground(ctx, s, client, req) })
	}
	return a.connectAndRun(ctx, s, needNetwork, func(ctx context.Context, use *session) error { return a.receiveOffer(ctx, s, use, req) })
}

func (f *receiveFlags) makeRequest(cmd *cobra.Command) (req jobs.ReceiveRequest, err error) {
	req.Force = f.force
	switch {
	case f.output == toStdout:
		req.Stream = true
		return req, nil
	case f.output == "":
		req.Dir, err = absolutePath(".")
		return req, err
	}
	path, err := resolveOutputFlag(cmd, f.output)
	if isDir(path) {
		req.Dir = path
	} else {
		req.Target = path
	}
	return req, err
}

func (a *app) receiveOffer(ctx context.Context, s *settings, use *session, req jobs.ReceiveRequest) error {
	out := &resumingWriter{w: a.io.Out}
	show := &receivePrinter{app: a, settings: s, progress: a.newProgress(), stream: req.Stream}
	show.progress.bytes = req.Stream
	received, err := a.receiveFromAnywhere(ctx, use, req, out, show)
	show.progress.eraseBar()
	if isDaemonStopped(err) && out.written > 0 {
		return fault.Errorf(fault.Failed, "the running peer stopped in the middle of the stream").WithHint("run the same command again")
	}
	if err != nil && !show.offered {
		return err
	}
	if err != nil {
		return withHint(err, "the partial file is kept; run the same command again to resume", fault.Interrupted, fault.Timeout)
	}
	show.printReceived(received)
	return nil
}

func (a *app) receiveInBackground(ctx context.Context, s *settings, client *control.Client, req jobs.ReceiveRequest) error {
	show := &receivePrinter{app: a, settings: s, progress: a.newProgress()}
	offered, err := client.ReceiveDetached(ctx, req, show.printEvent)
	show.progress.eraseBar()
	if err != nil {
		return err
	}
	show.printEvent(offered)
	a.printInfo("begun     in the background, into %s; p2pshare transfers shows how far it is", share.Escape(req.Dir))
	a.printReceivedText(offered.Text)
	return nil
}

type receivePrinter struct {
	app      *app
	settings *settings
	progress *progress
	stream   bool // stdout receives the file
	offered  bool // the sender was found
	text     string
}

func (r *receivePrinter) printEvent(e api.Event) {
	a := r.app
	switch e := e.(type) {
	case *offers.Offered:
		r.offered, r.text = true, e.Text
		if !a.json && !a.quiet {
			r.progress.printLine(senderDisplayName(share.ReadTrust(r.settings.home), e.Offer) + " sends " + offerText(e.Offer))
			return
		}
	case *api.Done:
		r.progress.eraseBar()
		a.printSaved(e, r.stream)
		if e.ProblemCount > 0 {
			a.reportPartial(r.settings, share.Escape(e.Path), e.Unsaved(), "all others are saved")
		}
		return
	}
	r.progress.printEvent(e)
}

// senderDisplayName returns the name of the sender of an offer to this peer. For a sealed offer the sender's peer ID is
// unknown, so the result has the sender's alias and the peer that stores the offer.
func senderDisplayName(trust share.Trust, o share.Offer) string {
	if o.Sealed {
		return cmp.Or(fault.OneLine(o.Alias), "somebody") + " (by way of " + trust.Who(o.Holder) + ")"
	}
	return nameWithID(trust, o.From, o.Alias)
}

func (r *receivePrinter) printReceived(received *api.Received) {
	a := r.app
	switch {
	case r.stream && a.json:
	case a.json:
		a.emitJSON(received)
	case r.stream && r.text != "":
		fmt.Fprintln(a.io.Err, escapeIfTerminal(a.io.Err, r.text))
	default:
		a.printReceivedText(r.text)
	}
}

// printReceivedText prints a received text, if there is one. It also does so with -q, because the text is the
// requested data.
func (a *app) printReceivedText(text string) {
	if text != "" && !a.json {
		fmt.Fprintln(a.out, escapeIfTerminal(a.io.Out, text))
		a.out.Flush()
	}
}

// escapeIfTerminal returns a received text for printing on w. On a terminal it escapes control characters, but keeps
// line breaks and backslashes.
func escapeIfTerminal(w any, text string) string {
	if !isTerminal(w) {
		return text
	}
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		parts := strings.Split(line, `\`)
		for i, part := range parts {
			parts[i] = share.Escape(part)
		}
		lines[i] = strings.Join(parts, `\`)
	}
	return strings.Join(lines, "\n")
}

func completeCode(_ *cobra.Command, args []string, begun string) ([]string, cobra.ShellCompDirective) {
	if codes := share.CompleteCode(begun); len(args) == 0 && len(codes) > 0 {
		return codes, cobra.ShellCompDirectiveNoFileComp
	}
	return nil, cobra.ShellCompDirectiveDefault
}

func (a *app) completePetnames(cmd *cobra.Command, _ []string, begun string) (found []string, _ cobra.ShellCompDirective) {
	home, err := a.findDataDirectory(cmd)
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	for _, friend := range share.ReadTrust(home.joinedText()).Friends {
		if strings.HasPrefix(string(friend.Name), begun) {
			found = append(found, string(friend.Name))
		}
	}
	return found, cobra.ShellCompDirectiveNoFileComp
}
