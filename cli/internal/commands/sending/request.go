package sending

import (
	"context"
	"slices"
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
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
)

// requestFiles prints a code and a link with which others can send files to this device, and
// waits for the files.
func requestFiles(con *console.Console, cmd *cobra.Command, args []string, f receiveFlags) (err error) {
	if err := f.checkLinkFlags(cmd, args); err != nil {
		return err
	}
	s, err := config.Read(con, cmd)
	if err != nil {
		return err
	}
	f.treatOutputAsDir()
	undo, err := console.MakeOutputDir(s.Home, f.Output)
	if err != nil {
		return err
	}
	defer undo(&err)
	req, err := f.makeRequest(cmd)
	if err != nil {
		return console.ExplainUnmountedTarget(s.Home, f.Output, err)
	}
	if req.Dir == "" {
		return console.UsageError(cmd, "-o %s is not a folder, and the names of the files are not known yet", osfile.Quote(f.Output))
	}
	req.AskRequest = f.AskRequest
	req.Ask = true
	req.Expire = f.expire.Seconds()
	req.WebPage = s.TakeWebPageForRequest()
	req.Max, err = human.ParseSize(f.max)
	if err != nil {
		return console.UsageError(cmd, "--max %q is not a size", f.max)
	}
	ctx, cancel := connect.WithTimeout(cmd.Context(), s.Timeout)
	defer cancel()
	show := &requestPrinter{con: con, settings: s, progress: con.NewProgress(), devices: con.Devices(), detached: f.Background}
	if f.Background {
		return connect.RunInBackground(ctx, con, s, func(client *control.Client) error {
			made, err := client.ReceiveDetached(ctx, req, show.printEvent)
			if err == nil {
				show.printEvent(made)
			}
			return err
		})
	}
	return connect.Run(ctx, con, s, connect.NeedServing, func(ctx context.Context, use *connect.Session) error {
		received, err := use.Receive(ctx, req, nil, show.printEvent)
		show.progress.EraseBar()
		if connect.IsDaemonStopped(err) && show.asked { // do not retry, because a new request would have another code
			return fault.Errorf(fault.Failed, "the running p2pshare stopped, and the code ended with it").WithHint("run the command again")
		}
		if err == nil && con.JSON {
			con.EmitJSON(received)
		}
		return err
	})
}

func (f *receiveFlags) checkLinkFlags(cmd *cobra.Command, args []string) error {
	switch {
	case len(args) > 0:
		return console.UsageError(cmd, "--link makes a code of its own, so leave out %q", args[0])
	case f.Force:
		return console.UsageError(cmd, "--link and --force exclude each other: what others send replaces nothing")
	case f.Senders < 1:
		return console.UsageError(cmd, "--senders must be at least 1")
	case f.expire < time.Second:
		return console.UsageError(cmd, "--expire %s is too short", f.expire)
	}
	return nil
}

// requestPrinter prints what happens while others send files with a code of this peer. It is not safe for
// concurrent use.
type requestPrinter struct {
	con      *console.Console
	settings *config.Settings
	progress *console.Progress
	devices  human.Devices
	detached bool
	asked    bool // the code was printed
}

func (p *requestPrinter) printEvent(e api.Event) {
	con := p.con
	if done, ok := e.(*api.Done); ok && done.ProblemCount > 0 {
		defer con.ReportPartial(share.Escape(done.Path), done.Unsaved(), "all others are saved", p.settings.PartialOK)
	}
	warning, _ := e.(*api.Warning)
	if warning != nil && warning.Key == jobs.KeyUploadMissing && !p.settings.PartialOK {
		con.ExitCode = fault.Partial
	}
	made, isOffer := e.(*offers.Offered)
	p.asked = p.asked || isOffer
	if con.JSON {
		if !con.Quiet || (isOffer && made.Receive) {
			con.EmitJSON(e)
		}
		return
	}
	switch e := e.(type) {
	case *offers.Offered:
		p.progress.EraseBar()
		if e.Receive {
			p.printRequest(e)
			return
		}
		con.PrintInfo("%s sends %s", p.devices.PeerWithID(e.From, e.Alias), offerText(e.Offer))
		printReceivedText(con, e.Text)
	case *offers.WrongCode:
		p.progress.PrintLine(wrongCodeLine(e))
	case *api.Done:
		p.progress.EraseBar()
		con.PrintSaved(e, false)
	default:
		p.progress.PrintEvent(e)
	}
}

func (p *requestPrinter) printRequest(e *offers.Offered) {
	con := p.con
	if con.Quiet { // the code is the requested data, so -q prints it as well
		con.Out.WriteString(e.Code + "\n")
		con.Out.Flush()
		return
	}
	end := "Ctrl-C"
	if p.detached {
		end = "p2pshare inbox end " + e.ID
	}
	shown := *e
	if con.IsBrief() && e.Link != "" { // a person can type the short link
		shown.WebLink = e.Link
	}
	for _, line := range fileRequestLines(&shown, end, console.TerminalHeight(con.IO.Out), time.Now()) {
		con.PrintRows(line)
	}
	if con.IsOffline() {
		con.PrintNote("this device is on no network: nobody can send anything until it is connected")
	}
}

// fileRequestLines returns the lines that describe a request for files. height is the number of rows of the terminal. The QR
// code is left out if it does not fit.
func fileRequestLines(e *offers.Offered, howToEnd string, height int, now time.Time) []string {
	lines := []string{"saves in  " + share.Escape(e.Dir)}
	last := []string{"send it   p2pshare send FILE --to " + e.Code, "until     " + offers.Clock(e.Expires, now) + ", or " + howToEnd}
	if e.WebLink != "" {
		last = slices.Insert(last, 0, "browser   "+e.WebLink)
		if whole := slices.Concat(lines, human.QRCode(e.WebLink), last); human.CountRows(whole) <= height-2 {
			return whole
		}
	}
	return slices.Concat(lines, []string{""}, last)
}
