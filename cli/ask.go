package cli

import (
	"context"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/cli/control"
	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/control/offers"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/node/osfile"
	"github.com/p2pshare/p2pshare/share"
	"github.com/spf13/cobra"
)

// createUploadLinkAndReceive prints a code and a link with which others can send files to this device, and
// waits for the files.
func (a *app) createUploadLinkAndReceive(cmd *cobra.Command, args []string, f receiveFlags) error {
	if err := f.checkLinkFlags(cmd, args); err != nil {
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
	if req.Dir == "" {
		return commandUsageError(cmd, "-o %s is not a directory, and the names of the files are not known yet", osfile.Quote(f.output))
	}
	req.AskRequest = f.AskRequest
	req.Ask, req.Expire, req.WebPage = true, f.expire.Seconds(), s.takeWebPageForRequest()
	if req.Max, err = parseSize(f.max); err != nil {
		return commandUsageError(cmd, "--max %q is not a size", f.max)
	}
	ctx, cancel := withOptionalTimeout(cmd.Context(), s.timeout)
	defer cancel()
	show := &askPrinter{app: a, settings: s, progress: a.newProgress(), trust: share.ReadTrust(s.home), detached: f.background}
	if f.background {
		return a.withDaemonForBackground(ctx, s, func(client *control.Client) error {
			made, err := client.ReceiveDetached(ctx, req, show.printEvent)
			if err == nil {
				show.printEvent(made)
			}
			return err
		})
	}
	return a.connectAndRun(ctx, s, needServing, func(ctx context.Context, use *session) error {
		received, err := use.Receive(ctx, req, nil, show.printEvent)
		show.progress.eraseBar()
		if isDaemonStopped(err) && show.asked { // do not retry, because a new request would have another code
			return fault.Errorf(fault.Failed, "the running peer stopped, and the code ended with it").WithHint("run the command again")
		}
		if err == nil && a.json {
			a.emitJSON(received)
		}
		return err
	})
}

func (f *receiveFlags) checkLinkFlags(cmd *cobra.Command, args []string) error {
	switch {
	case len(args) > 0:
		return commandUsageError(cmd, "--link makes a code of its own, so leave out %q", args[0])
	case f.force:
		return commandUsageError(cmd, "--link and --force exclude each other: what others send replaces nothing")
	case f.Senders < 1:
		return commandUsageError(cmd, "--senders must be at least 1")
	case f.expire < time.Second:
		return commandUsageError(cmd, "--expire %s is too short", f.expire)
	}
	return nil
}

// askPrinter prints what happens while others send files with a code of this peer. It is not safe for
// concurrent use.
type askPrinter struct {
	app      *app
	settings *settings
	progress *progress
	trust    share.Trust
	detached bool
	asked    bool // the code was printed
}

func (p *askPrinter) printEvent(e api.Event) {
	a := p.app
	if done, ok := e.(*api.Done); ok && done.ProblemCount > 0 {
		defer a.reportPartial(p.settings, share.Escape(done.Path), done.Unsaved(), "all others are saved")
	}
	made, isOffer := e.(*offers.Offered)
	p.asked = p.asked || isOffer
	if a.json {
		if !a.quiet || isOffer && made.Receive {
			a.emitJSON(e)
		}
		return
	}
	switch e := e.(type) {
	case *offers.Offered:
		p.progress.eraseBar()
		if e.Receive {
			p.printRequest(e)
			return
		}
		a.printInfo("%s sends %s", nameWithID(p.trust, e.From, e.Alias), offerText(e.Offer))
		a.printReceivedText(e.Text)
	case *offers.WrongCode:
		p.progress.printLine(wrongCodeLine(e))
	case *api.Done:
		p.progress.eraseBar()
		a.printSaved(e, false)
	default:
		p.progress.printEvent(e)
	}
}

func (p *askPrinter) printRequest(e *offers.Offered) {
	a := p.app
	if a.quiet { // the code is the requested data, so -q prints it as well
		a.out.WriteString(e.Code + "\n")
		a.out.Flush()
		return
	}
	end := "Ctrl-C"
	if p.detached {
		end = "p2pshare inbox end " + e.ID
	}
	for _, line := range fileRequestLines(e, end, terminalHeight(a.io.Out), time.Now()) {
		a.printInfo("%s", line)
	}
	if offline() {
		a.printNote("this machine is on no network: nobody can send anything until it is connected")
	}
}

// fileRequestLines returns the lines that describe a request for files. height is the number of rows of the terminal. The QR
// code is left out if it does not fit.
func fileRequestLines(e *offers.Offered, howToEnd string, height int, now time.Time) []string {
	lines := []string{"saves in  " + share.Escape(e.Dir)}
	last := []string{"send it   p2pshare send FILE --to " + e.Code, "until     " + offers.Clock(e.Expires, now) + ", or " + howToEnd}
	if e.WebLink != "" {
		last = slices.Insert(last, 0, "browser   "+e.WebLink)
		if whole := slices.Concat(lines, qrLines(e.WebLink), last); countTerminalRows(whole) <= height-2 {
			return whole
		}
	}
	return slices.Concat(lines, []string{""}, last)
}
