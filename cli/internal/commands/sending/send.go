// Package sending has the commands that move files from one person to another: send, receive and inbox.
//
// send.go makes an offer, and send_show.go prints what becomes of it. The command receive has three forms: with a code
// (receive.go), without one (await.go), and with --link (request.go). The offers themselves are kept by the peer, in package
// control/offers.
package sending

import (
	"cmp"
	"context"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/offers"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/share"
)

type sendFlags struct {
	offers.SendRequest
	name       string
	exclude    []string
	expire     time.Duration
	leave      time.Duration // how long another peer stores it; 0: it is not left anywhere
	background bool
	noLink     bool
}

// SendCommand returns the command p2pshare send.
func SendCommand(con *console.Console) *cobra.Command {
	var f sendFlags
	cmd := &cobra.Command{
		Use:   "send PATH…",
		Short: "Send files, folders or a text to one person",
		Long: `It prints a code, which the other person types after p2pshare get, and a QR code
for phones. The offer works once. The command waits until everything has
arrived; Ctrl-C ends the offer. A folder is sent with its hidden files.

A code looks like 4821-guitar-river-lamp, and each device can try three wrong
ones. A PATH of - is standard input.

Hidden files include .env and .git. --exclude, or a .p2pignore file in the
folder, leaves files out. Both follow the rules of .gitignore. Among several
PATHs, send asks about those that these rules seem to leave out.

With --to it sends to a device without a code: a contact, the name of a device
that p2pshare lan lists, its IP or IP:PORT, or a device ID. The receiver accepts
the offer with p2pshare receive, or in the web interface. If a contact is
offline, the offer waits. With the code that p2pshare receive --link printed
there, the offer is accepted automatically.

The QR code appears only in a terminal. A phone on this network that scans it
needs no p2pshare, and downloads the files in the browser.
--no-link turns this off.

With the setting web_page it also prints a link that opens in any browser, on any
network. Like the code, it works once.

With --leave it copies everything, encrypted, to a device that stays on. You can then
switch this one off, and the code still works, for 30 days at most. That device can't
read the files. Wrong codes do not end such an offer.`,
		Example: `  p2pshare send photo.jpg               # to the person who gets the code
  p2pshare send --to ann photos a.pdf   # to a device, without a code
  p2pshare send talk.mp4 --receivers 5  # to five people
  p2pshare send film.mp4 --leave 3d
  tar c . | p2pshare send - --name work.tar
  p2pshare send --text 'see you at eight'`,
		Args: console.ExpectArgs("PATHs", 0, -1),
		RunE: func(cmd *cobra.Command, args []string) error { return runSend(con, cmd, args, f) },
	}
	flags := cmd.Flags()
	flags.StringVar(&f.To, "to", "", "send to `WHO`: a contact, a device's name, address or ID, or the code of receive --link")
	flags.StringVar(&f.Text, "text", "", "send this `TEXT`, alone or with files")
	flags.StringVar(&f.name, "name", "", "`NAME` for standard input (default: stdin)")
	console.AddExcludeFlag(cmd, &f.exclude)
	flags.IntVar(&f.Receivers, "receivers", 1, "`NUMBER` of people that may use the code")
	f.expire = time.Hour
	console.AddSpanFlag(cmd, &f.expire, "expire", "end it after this `SPAN`, such as 3d (default 1h)")
	console.AddSpanFlag(cmd, &f.leave, "leave", "leave it at a device that stays on, for this `SPAN`")
	flags.StringVar(&f.At, "at", "", "with --leave: leave it at `WHO` (default: a contact, or a member of a group)")
	flags.BoolVar(&f.background, "background", false, "let the daemon send it, and return at once")
	flags.BoolVar(&f.Link, "link", false, "also let browsers on this network download it (default: on a terminal, without --to)")
	flags.BoolVar(&f.noLink, "no-link", false, "let no browser download it")
	flags.StringVar(&f.Address, "address", "", "`IP` address of this device for browsers (default: its first private one)")
	config.AddPartialOKFlag(cmd)
	config.AddNetworkFlags(cmd)
	return cmd
}

func runSend(con *console.Console, cmd *cobra.Command, paths []string, f sendFlags) error {
	if runtime.GOOS == "windows" {
		paths = console.ExpandWildcards(paths)
	}
	if err := f.checkArgs(cmd, paths); err != nil {
		return err
	}
	s, err := config.Read(con, cmd)
	if err != nil {
		return err
	}
	s.SharesNothing = true
	ctx, cancel := connect.WithTimeout(cmd.Context(), s.Timeout)
	defer cancel()
	req, clean, err := makeSendRequest(ctx, con, paths, f)
	defer clean()
	if err != nil {
		return err
	}
	if err := applyExclusions(cmd, con, s, f.exclude, &req); err != nil {
		return err
	}
	if f.To != "" || f.Leave {
		req.Peers = s.TakePeersForRequest()
	}
	if !f.noLink {
		req.WebPage = s.TakeWebPageForRequest()
	}
	show := &sendPrinter{con: con, progress: con.NewProgress(), devices: con.Devices(),
		to: cmp.Or(codeIfLink(f.To), f.At), link: f.Link, noLink: f.noLink, detached: f.background}
	if f.background {
		return connect.RunInBackground(ctx, con, s, func(client *control.Client) error {
			offered, err := client.SendDetached(ctx, req, show.printEvent)
			show.progress.EraseBar()
			if err == nil {
				first := offers.Reach{Reach: offered.Reach, Flags: offered.Flags, Obstacles: offered.Obstacles}
				offered.Reach, offered.Obstacles = connect.AwaitCodeReach(ctx, con, client, first)
				show.printEvent(offered)
			}
			if err == nil && f.Leave {
				con.PrintNote("leave this device on until p2pshare inbox --sent shows it as left")
			}
			return cmp.Or(err, show.checkComplete(s.PartialOK))
		})
	}
	for {
		var sent *offers.Sent
		err := connect.Run(ctx, con, s, connect.NeedServing, func(ctx context.Context, use *connect.Session) (err error) {
			sent, err = sendOffer(ctx, con, use, req, show)
			if err == nil && !sent.Moved { // now, because the peer may still have to work for other commands
				show.printSent(sent)
			}
			return err
		})
		if err != nil || !sent.Moved {
			return cmp.Or(err, show.checkComplete(s.PartialOK))
		}
		con.PrintNote("a daemon starts, and continues this offer")
		req.Resume = sent.ID
		req.ResumeLink = show.printed.Link
		show.offered = false
		show.reach = ""
	}
}

// sendOffer makes or resumes an offer, and prints its events until it ends or moves to a daemon.
func sendOffer(ctx context.Context, con *console.Console, use *connect.Session, req offers.SendRequest, show *sendPrinter) (*offers.Sent, error) {
	if req.Resume != "" && show.joinedIPFS { // the code must still work where it did
		connect.JoinIPFS(ctx, con, use, control.IPFSRequest{Now: true, Mainline: true}) // ignore the error, because the line "reach" shows the result
	}
	on := show.printEvent
	end := func() {}
	if con.IsInteractive() && console.IsTerminal(con.IO.Out) && req.To == "" && !req.Leave && use.Settings.LacksWANChoice() {
		on, end = joinIPFSOnRequest(ctx, con, use, show)
	}
	req.Movable = use.Hello().Temporary
	sent, err := use.Send(ctx, req, on)
	end()
	show.progress.EraseBar()
	if connect.IsDaemonStopped(err) && show.offered { // do not retry, because a new offer would have another code
		return nil, fault.Errorf(fault.Failed, "the running p2pshare stopped, and the offer ended with it").WithHint("send it again")
	}
	return sent, err
}

// codeIfLink shortens the link of a request for files to its code.
func codeIfLink(to string) string {
	if link, err := share.ParseCodeLink(to); err == nil {
		return link.Code.String()
	}
	return to
}

func (f *sendFlags) checkArgs(cmd *cobra.Command, paths []string) error {
	stdin := 0
	for _, path := range paths {
		switch path {
		case "":
			return console.UsageError(cmd, "an empty PATH")
		case console.FromStdin:
			stdin++
		}
	}
	f.Leave = cmd.Flags().Changed("leave")
	switch {
	case len(paths) == 0 && f.Text == "":
		return console.UsageError(cmd, "send needs something to send: a PATH, - for standard input, or --text TEXT")
	case stdin > 1:
		return console.UsageError(cmd, "standard input can be sent once")
	case stdin > 0 && f.background:
		return console.UsageError(cmd, "standard input and --background exclude each other").WithHint("save it in a file, and send that")
	case stdin == 0 && f.name != "":
		return console.UsageError(cmd, "--name is for standard input: files are sent under their own names")
	case len(f.Text) > share.OfferTextMax:
		return console.UsageError(cmd, "a text has at most %s", human.Size(share.OfferTextMax)).WithHint("send it as a file, or from standard input: p2pshare send -")
	case f.To != "" && f.Receivers != 1:
		return console.UsageError(cmd, "--to names the only receiver, so --receivers makes no sense")
	case f.To != "" && f.Link:
		return console.UsageError(cmd, "--to names the only receiver, and a link is for everybody who has it")
	case f.At != "" && !f.Leave:
		return console.UsageError(cmd, "--at goes with --leave SPAN")
	case f.Leave && f.To != "":
		return console.UsageError(cmd, "what --leave leaves is for whoever has the code, so --to makes no sense").WithHint("to name the device that stores it, use --at")
	case f.Leave && f.Link:
		return console.UsageError(cmd, "--link is for files that this device serves on its network, so it does not go with --leave").
			WithHint("with the setting web_page, --leave prints a link that opens in any browser; see p2pshare help sending")
	case f.Leave && cmd.Flags().Changed("expire"):
		return console.UsageError(cmd, "--leave already says how long the code works, so --expire makes no sense")
	case f.Leave && f.leave < time.Second:
		return console.UsageError(cmd, "--leave %s is too short", f.leave)
	case f.Link && f.noLink:
		return console.UsageError(cmd, "--link and --no-link exclude each other")
	case f.Receivers < 1:
		return console.UsageError(cmd, "--receivers must be at least 1")
	case f.expire < time.Second:
		return console.UsageError(cmd, "--expire %s is too short", f.expire)
	}
	if f.name != "" {
		_, err := share.ParseName(f.name)
		return err
	}
	return console.CheckUnquotedPath(cmd, paths)
}

// makeSendRequest returns the request for send. If a path is -, it first copies standard input to a temporary file.
// clean deletes that file.
func makeSendRequest(ctx context.Context, con *console.Console, paths []string, f sendFlags) (req offers.SendRequest, clean func(), err error) {
	clean = func() {}
	req = f.SendRequest
	showsQRCode := !con.JSON && !con.Quiet && console.IsTerminal(con.IO.Out)
	req.Expire = f.expire.Seconds()
	req.Link = f.Link || (!f.noLink && f.To == "" && !f.Leave && showsQRCode)
	if f.Leave {
		req.Expire = f.leave.Seconds()
	}
	for _, path := range paths {
		if path == console.FromStdin {
			path, clean, err = spoolStdin(ctx, con, f.name)
		} else {
			path, err = console.AbsolutePath(path)
			if err == nil {
				if _, missing := os.Stat(path); missing != nil {
					name := filepath.Base(path)
					if err = console.AddMissingPathHint(path, missing); err == missing && len(paths) > 1 && !strings.Contains(name, ".") {
						err = console.WithHint(err, "to a device or a contact: --to "+fault.QuoteForShell(name), fault.Failed)
					}
				}
			}
		}
		if err != nil {
			return req, clean, err
		}
		req.Paths = append(req.Paths, path)
	}
	return req, clean, nil
}

// applyExclusions gives each path of req its own patterns, and drops the paths that are left out whole.
func applyExclusions(cmd *cobra.Command, con *console.Console, s *config.Settings, typed []string, req *offers.SendRequest) error {
	named := share.NamedPaths{Paths: req.Paths, Excludes: typed, Following: console.ListPathsAfterExcludes(cmd), ListShared: connect.NewOverlapLister(con, s)}
	kept, err := con.ChoosePaths(cmd.Context(), named)
	if err != nil {
		return err
	}

	req.Paths = slices.DeleteFunc(req.Paths, func(path string) bool {
		_, isKept := kept[path]
		return !isKept
	})

	maps.DeleteFunc(kept, func(_ string, patterns []string) bool { return len(patterns) == 0 })
	req.Exclude = kept
	return nil
}

// joinIPFSOnRequest lets the user type i and Enter while an offer is open. The peer then joins the IPFS network, so that people on
// other networks can find the offer. No line is read if a setting already decides this. The result on prints the events of
// the offer, and end stops waiting for lines.
func joinIPFSOnRequest(ctx context.Context, con *console.Console, use *connect.Session, show *sendPrinter) (on func(api.Event), end func()) {
	show.readsLines = false
	if now, err := use.SwitchIPFS(ctx, control.IPFSRequest{}); err != nil || !now.Ask {
		return show.printEvent, func() {}
	}
	if !console.PrepareReading(con.IO.In) {
		return show.printEvent, func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	var mu sync.Mutex // guards show until ctx ends
	show.readsLines = true
	if show.lines == nil {
		show.lines = console.ReadLines(con.IO.In)
	}
	go func() {
		for {
			var line string
			select {
			case line = <-show.lines:
			case <-ctx.Done():
				return
			}
			mu.Lock()
			if ctx.Err() != nil {
				mu.Unlock()
				return
			}
			show.reach, show.taking = "", "" // the typed line follows them
			agreed := show.invites && connect.AsksForInternet(line)
			if agreed {
				show.invites = false
				show.joinedIPFS = true
				show.printReachLine("on this network; entering the networks of IPFS and BitTorrent")
			}
			mu.Unlock()
			if !agreed {
				continue
			}
			mu.Lock()
			noted := con.NoteRows
			err := connect.JoinIPFS(ctx, con, use, control.IPFSRequest{Now: true, Mainline: true})
			if con.NoteRows != noted {
				show.reach = "" // another line follows it
			}
			if err != nil && ctx.Err() == nil {
				show.printReachLine("on this network only: " + fault.Of(err).Message)
			}
			mu.Unlock()
		}
	}()
	on = func(e api.Event) {
		mu.Lock()
		defer mu.Unlock()
		show.printEvent(e)
	}
	return on, func() {
		mu.Lock()
		defer mu.Unlock()
		cancel()
	}
}
