package sending

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/jobs"
	"github.com/p2pshare/p2pshare/cli/internal/control/offers"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/share"
)

// DownloadFlags are the flags that receive has in common with get.
type DownloadFlags struct {
	Output     string
	Force      bool
	Background bool
}

type receiveFlags struct {
	DownloadFlags
	yes bool

	link bool
	jobs.AskRequest
	expire time.Duration
	max    string
}

// linkFlags are the flags that only work with --link.
var linkFlags = []string{"senders", "expire", "max", "address"}

// ReceiveCommand returns the command p2pshare receive.
func ReceiveCommand(con *console.Console) *cobra.Command {
	var f receiveFlags
	cmd := &cobra.Command{
		Use:   "receive [CODE]",
		Short: "Receive the files that another device sends to you",
		Long: `It waits for files that others send with p2pshare send --to, asks whether to
accept them, and saves them in the current folder. It ends after the first
download, unless more offers are waiting.

With the code that p2pshare send printed it does the same as p2pshare get CODE.

The answer "a" to the question also accepts everything that this sender offers
later, until you block the sender.

With --link it prints a code and a link for a person who sends files to you,
once. The link opens in any browser; with p2pshare, the code works in p2pshare
send --to. The files are saved without asking.

If a name is taken by another file, a number is added, as in photo (2).jpg. For
a single file you are then asked whether it replaces the other one; --force does
that without asking. A text is printed.`,
		Example: `  p2pshare receive                       # wait for an offer
  p2pshare receive --yes -o ~/Downloads  # accept it without asking
  p2pshare receive --link                # let a phone or browser send files
  p2pshare receive 4821-guitar-river-lamp`,
		Args: console.ExpectArgs("one CODE", 0, -1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if f.link {
				return requestFiles(con, cmd, args, f)
			}
			for _, name := range linkFlags {
				if cmd.Flags().Changed(name) {
					return console.UsageError(cmd, "--%s goes with --link", name)
				}
			}
			if len(args) > 0 {
				return ReceiveCode(con, cmd, strings.Join(args, " "), f.DownloadFlags)
			}
			return runReceiveOffers(con, cmd, f)
		},
	}
	flags := cmd.Flags()
	flags.StringVarP(&f.Output, "output", "o", "", "save as `PATH`, or in that folder; - is stdout")
	flags.BoolVar(&f.Force, "force", false, "replace files that have the same names")
	flags.BoolVar(&f.Background, "background", false, "with a code or --link: let the daemon download it, and return at once")
	flags.BoolVar(&f.yes, "yes", false, "without a code: accept everything without asking")
	flags.BoolVar(&f.link, "link", false, "print a link with which a person sends you files")
	flags.IntVar(&f.Senders, "senders", 1, "with --link: `NUMBER` of people that may use it")
	f.expire = time.Hour
	console.AddSpanFlag(cmd, &f.expire, "expire", "with --link: end it after this `SPAN`, for example 10m or 3d (default 1h)")
	flags.StringVar(&f.max, "max", "64G", "with --link: accept files of up to this `SIZE` in all")
	flags.StringVar(&f.Address, "address", "", "with --link: `IP` address of this device for browsers (default: its first private one)")
	config.AddObsoleteSyncFlag(cmd)
	config.AddPartialOKFlag(cmd)
	config.AddNetworkFlags(cmd)
	return cmd
}

// ReceiveCode downloads the offer that a code stands for. It runs receive CODE and get CODE.
func ReceiveCode(con *console.Console, cmd *cobra.Command, code string, f DownloadFlags) (err error) {
	if refusal := console.RefuseWebAddress(code); refusal != nil {
		return refusal
	}
	if _, err := share.ParseCodeLink(code); err != nil {
		return err
	}
	s, err := config.Read(con, cmd)
	if err != nil {
		return err
	}
	if f.Background {
		f.treatOutputAsDir()
	}
	undo, err := console.MakeOutputDir(s.Home, f.Output)
	if err != nil {
		return err
	}
	defer undo(&err)
	req, err := f.makeRequest(cmd)
	if err != nil {
		return console.ExplainUnmountedTarget(s.Home, f.Output, err)
	}
	s.SharesNothing = true
	req.Code = code
	req.Peers = s.TakePeersForRequest()
	if (f.Background && req.Dir == "") || (f.Background && f.Force) {
		return console.UsageError(cmd, "--background can't be combined with --force, or with a file as -o")
	}
	timeout := s.Timeout
	if timeout > 0 { // the peer applies the timeout itself, so that it can still report whether the sender answered
		req.Timeout = timeout.Seconds()
		timeout += connect.ExplainMax
	}
	ctx, cancel := connect.WithTimeout(cmd.Context(), timeout)
	defer cancel()
	if f.Background {
		return connect.RunInBackground(ctx, con, s, func(client *control.Client) error {
			return receiveInBackground(ctx, con, s, client, req)
		})
	}
	err = connect.Run(ctx, con, s, connect.NeedNetwork, func(ctx context.Context, use *connect.Session) error {
		out := console.NewResumingWriter(con.IO.Out)
		show := &receivePrinter{con: con, settings: s, progress: con.NewProgress(), stream: req.Stream}
		show.progress.Streaming = req.Stream

		received, err := receiveFromAnywhere(ctx, con, use, req, out, show)
		if connect.IsDaemonStopped(err) && out.Written > 0 {
			err = fault.Errorf(fault.Failed, "the running p2pshare stopped in the middle of the stream").WithHint("run the same command again")
		}
		return show.printEnd(ctx, req, received, err, con.IsInteractive())
	})
	if req.Target == "" { // without a target, a name that is taken gets a number
		return err
	}
	return console.WithOtherNameHint(err, cmd, code, req.Target)
}

// treatOutputAsDir makes a new path after -o mean a directory, for a command that does not know yet how many files will arrive.
func (f *DownloadFlags) treatOutputAsDir() {
	if f.Output == "" || f.Output == console.ToStdout {
		return
	}
	if _, err := os.Lstat(f.Output); errors.Is(err, fs.ErrNotExist) {
		f.Output += string(os.PathSeparator)
	}
}

func (f *DownloadFlags) makeRequest(cmd *cobra.Command) (req jobs.ReceiveRequest, err error) {
	req.Force = f.Force
	switch {
	case f.Output == console.ToStdout:
		req.Stream = true
		return req, nil
	case f.Output == "":
		req.Dir, err = console.AbsolutePath(".")
		return req, err
	}
	path, err := console.ResolveOutputFlag(cmd, f.Output)
	if console.IsDir(path) {
		req.Dir = path
	} else {
		req.Target = path
	}
	return req, err
}

func receiveInBackground(ctx context.Context, con *console.Console, s *config.Settings, client *control.Client, req jobs.ReceiveRequest) error {
	show := &receivePrinter{con: con, settings: s, progress: con.NewProgress()}
	offered, err := client.ReceiveDetached(ctx, req, show.printEvent)
	show.progress.EraseBar()
	if err != nil {
		return err
	}
	show.printEvent(offered)
	con.PrintInfo("begun     in the background, into %s; p2pshare transfers shows how far it is", share.Escape(req.Dir))
	printReceivedText(con, offered.Text)
	return nil
}

type receivePrinter struct {
	con      *console.Console
	settings *config.Settings
	progress *console.Progress
	stream   bool // stdout receives the file
	offered  bool // the sender was found
	text     string
	onlyName share.Name // name of the offer's file, if it has just one
	saved    *api.Done  // the item that was saved last
	printSum func()     // see Console.SumUpVerified; nil unless the offer has several items
}

func (r *receivePrinter) printEvent(e api.Event) {
	con := r.con
	switch e := e.(type) {
	case *offers.Offered:
		r.offered = true
		r.text = e.Text
		if e.Count == 1 && len(e.Items) == 1 && e.Items[0].Kind == share.KindFile {
			r.onlyName = e.Items[0].Name
		}
		if e.Count > 1 {
			r.printSum = con.SumUpVerified()
		}
		if !con.JSON && !con.Quiet {
			r.progress.PrintLine(senderDisplayName(con.Devices(), e.Offer) + " sends " + offerText(e.Offer))
			return
		}
	case *api.Done:
		r.progress.EraseBar()
		r.saved = e
		con.PrintSaved(e, r.stream)
		if e.ProblemCount > 0 {
			con.ReportPartial(share.Escape(e.Path), e.Unsaved(), "all others are saved", r.settings.PartialOK)
		}
		return
	}
	r.progress.PrintEvent(e)
}

// printEnd prints the result of a request, or returns its error with a hint.
func (r *receivePrinter) printEnd(ctx context.Context, req jobs.ReceiveRequest, received *api.Received, err error, mayAsk bool) error {
	r.endLines()
	if err != nil && !r.offered {
		return err
	}
	if err != nil {
		return console.WithResumeHint(err, req.Stream)
	}

	r.printReceived(received)
	if received.Items == 0 && req.Target != "" {
		r.con.PrintNote("only this text was sent, so %s was not written", share.Escape(req.Target))
	}
	if mayAsk && req.Dir != "" && r.saved != nil {
		return askToReplace(ctx, r.con, r.saved, r.onlyName)
	}
	return nil
}

// endLines removes the progress bar, and sums up the files that were saved so far.
func (r *receivePrinter) endLines() {
	r.progress.EraseBar()
	if r.printSum != nil {
		r.printSum()
		r.printSum = nil
	}
}

func (r *receivePrinter) printReceived(received *api.Received) {
	con := r.con
	switch {
	case r.stream && con.JSON:
	case con.JSON:
		con.EmitJSON(received)
	case r.stream && r.text != "" && received.Items > 0: // stdout has the file
		fmt.Fprintln(con.IO.Err, escapeIfTerminal(con.IO.Err, r.text))
	default:
		printReceivedText(con, r.text)
	}
}

// receiveFromAnywhere downloads the offer that a code names. If the local network does not have it, it may search the internet.
func receiveFromAnywhere(ctx context.Context, con *console.Console, use *connect.Session, req jobs.ReceiveRequest, out io.Writer, show *receivePrinter) (received *api.Received, err error) {
	err = connect.SearchLANThenInternet(ctx, con, use, connect.CodeSearch{Progress: show.progress, Print: show.printEvent,
		IsFound: func(e api.Event) bool {
			_, ok := e.(*offers.Offered)
			return ok
		},
		Run: func(on func(api.Event)) (err error) {
			received, err = use.Receive(ctx, req, out, on)
			return err
		}})
	return received, err
}
