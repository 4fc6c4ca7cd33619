package sharing

import (
	"bufio"
	"cmp"
	"context"
	"crypto/rand"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/commands/sending"
	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/jobs"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
)

type getFlags struct {
	jobs.GetRequest
	output      string
	dir         string // where to save without output; empty: the current directory
	isOneOfMany bool   // the command has other downloads, to which --force would apply too
	seedFrom    []string
	background  bool
	isGroup     bool // the command downloads all pins of a group, of which those without a name have no versions
	serve       string
}

// GetCommand returns the command p2pshare get.
func GetCommand(con *console.Console) *cobra.Command {
	var f getFlags
	cmd := &cobra.Command{
		Use:   "get WHAT…",
		Short: "Download a file or folder, and verify it",
		Long: `WHAT is a name, a code, a link or a content ID. The download is saved in the
current folder. After an interruption, the same command resumes it.

These are all forms of WHAT:

  talk.mp4               a name
  talk.mp4#9f3c21ab      a name, and the beginning of its content ID
  9f3c21ab               a short ID, which lan, ls -v and find print
  ann/talk.mp4           a name published by ann: a contact, device ID or device
  photos/a.jpg           one file of a folder; also after its ID or link
  ann/photos/a.jpg       one file of a folder that ann publishes
  @office/talk.mp4       a name in a group of this device
  @office/photos/a.jpg   one file of a pinned folder
  @office/a.txt#9f3c21ab one version of a pin, which pins NAME prints
  @office                all that the group has pinned
  b3:9f3c21ab…           a content ID, which is what b3sum prints
  p2pshare:NAME/CODE     a link, which add -v prints
  https://…/#…           a link for browsers; for a plain link of the local
                         network, get prints the line for curl
  4821-guitar-river-lamp a code, which send prints; hyphens and capitals are
                         optional

If several publishers use a name, your earlier choice counts first, then groups,
then contacts, then strangers. If they still disagree, you choose.

With -o DIR a folder is saved as DIR, or inside DIR if that exists. -o DIR/
makes the folder, and so does a code with several files. Your earlier copy of a
folder is updated, and your edits in it stay. If something else has the name,
get offers another one. A download by a code is saved beside your copy, as in
photos (2); with --force it updates that copy.

--delete also removes the files that the publisher does not have, and replaces
your edits. Old downloads expire; your own files stay in .p2pshare-old/yours.

If some files of a folder can't be saved, they are listed, the others are saved,
and the exit code is 12.`,
		Example: `  p2pshare get talk.mp4                   # a shared file, by its name
  p2pshare get 4821-guitar-river-lamp     # files that were sent to you
  p2pshare get ann/photos -o ~/pictures/  # a folder that ann shares
  p2pshare get ann/site --delete          # make your copy equal to ann's
  p2pshare get talk.mp4 -o - | mpv -
  p2pshare get photos/a.jpg photos/b.jpg -o new/`,
		Args: func(cmd *cobra.Command, args []string) error { return checkGetArgs(con, cmd, args) },
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if len(args) == 0 {
				args, err = askCode(con, cmd)
				if err != nil {
					return err
				}
			}
			if con.IsInteractive() {
				cmd.SetContext(api.WithWatcher(cmd.Context()))
			}

			what := strings.Join(args, " ")
			if !f.Literal && share.LooksLikeCode(what) {
				return getByCode(con, cmd, what, f)
			}

			f.At, err = con.ReadAtFlag(cmd)
			if err != nil {
				return err
			}
			if !f.Literal {
				args = joinBrokenLink(args)
			}

			if len(args) > 1 {
				return getSeveral(con, cmd, args, f)
			}
			if group, ok := cutWholeGroup(args[0]); ok && !f.Literal {
				return getWholeGroup(con, cmd, group, f)
			}
			return runGet(con, cmd, args[0], f)
		},
	}

	flags := cmd.Flags()
	flags.StringVarP(&f.output, "output", "o", "", "save as `PATH`, or in that folder; - is stdout")
	flags.BoolVar(&f.Force, "force", false, "replace files that differ; your own are kept in .p2pshare-old")
	console.AddListFlag(cmd, &f.seedFrom, "seed-from", "copy parts that this `DIR` has instead of downloading them (repeatable)")
	flags.StringVar(&f.From, "from", "", "accept only files of this `DEVICE`: a device ID or a contact")
	flags.StringVar(&f.Path, "path", "", "download only this `PATH` in the folder")
	console.AddAtFlag(cmd, "download a pin")
	console.AddListFlag(cmd, &f.Include, "include", "download only the files that match this `PATTERN` (repeatable)")
	console.AddListFlag(cmd, &f.Exclude, "exclude", "leave out the files that match this `PATTERN` (repeatable)")
	flags.BoolVar(&f.Delete, "delete", false, "make your copy of a folder equal to it; your own files are kept in .p2pshare-old")
	flags.BoolVar(&f.DryRun, "dry-run", false, "list what would change, and change nothing")
	flags.BoolVar(&f.Strict, "strict", false, "refuse a name that only strangers publish")
	flags.BoolVar(&f.Any, "any", false, "ask strangers if the group or the trusted publisher of a name can't be reached")
	flags.BoolVar(&f.AcceptChange, "accept-change", false, "accept that a group or trusted publisher now means another file by this name")
	flags.BoolVar(&f.Explain, "explain", false, "show the search: the name's key, who was asked, and the signed JSON")
	console.AddListFlag(cmd, &f.Mirrors, "mirror", "also download from this `URL` of the file (repeatable)")
	flags.BoolVar(&f.AnyMirrors, "mirrors", false, "also download from mirrors that only strangers name")
	flags.BoolVar(&f.NoServe, "no-serve", false, "do not let the daemon seed the download")
	config.KeepFlagToCommand(cmd, "no-serve")
	flags.StringVar(&f.serve, "serve", "", "keep running, and seed it until no device has asked for this `DURATION`, such as 30s")
	flags.BoolVar(&f.Literal, "literal", false, "WHAT is a name, even if it looks like a link, ID or code")
	config.AddObsoleteSyncFlag(cmd)
	config.AddPartialOKFlag(cmd)
	flags.BoolVar(&f.background, "background", false, "let the daemon download it, and return at once")
	config.AddNetworkFlags(cmd)
	return cmd
}

// checkGetArgs accepts names, or the words of one code that p2pshare send has printed. On a terminal the
// argument may be missing, because askCode asks for it.
func checkGetArgs(con *console.Console, cmd *cobra.Command, args []string) error {
	literal, _ := cmd.Flags().GetBool("literal")
	isCodeInWords := len(args) > 1 && !literal && console.IsTypedCode(args)
	willAskForCode := len(args) == 0 && con.IsInteractive()
	if isCodeInWords || willAskForCode {
		return nil
	}

	if !literal && share.LooksLikeCode(strings.Join(args, " ")) {
		return console.ExpectArgs("one WHAT", 1, 1)(cmd, args)
	}
	if !literal {
		if err := console.CheckNoSecretAmong(cmd, args); err != nil {
			return err
		}
	}
	return console.ExpectArgs("one WHAT", 1, -1)(cmd, args)
}

func askCode(con *console.Console, cmd *cobra.Command) ([]string, error) {
	typed, _ := con.Ask(cmd.Context(), bufio.NewReaderSize(con.IO.In, console.TypedMax), "code: ")
	switch {
	case cmd.Context().Err() != nil:
		return nil, cmd.Context().Err()
	case typed == "":
		return nil, console.ExpectArgs("one WHAT", 1, 1)(cmd, nil)
	}
	return []string{typed}, nil
}

// flagsNotForCodes lists the flags of the command "p2pshare get" that can't be used with the code of an
// offer. They select content or limit whom to trust, and the code determines both.
var flagsNotForCodes = []string{"seed-from", "from", "path", "at", "include", "strict", "any", "accept-change", "explain",
	"mirror", "mirrors", "no-serve", "serve", "exclude", "delete", "dry-run"}

func getByCode(con *console.Console, cmd *cobra.Command, code string, f getFlags) error {
	for _, name := range flagsNotForCodes {
		if cmd.Flags().Changed(name) {
			return console.UsageError(cmd, "--%s makes no sense with a code", name).
				WithHint("to download a file with this name, use --literal")
		}
	}
	return sending.ReceiveCode(con, cmd, code, sending.DownloadFlags{Output: f.output, Force: f.Force, Background: f.background})
}

func runGet(con *console.Console, cmd *cobra.Command, what string, f getFlags) (err error) {
	s, err := config.Read(con, cmd)
	if err != nil {
		return err
	}
	f.From, err = con.ExpandDevice(f.From)
	if err != nil {
		return err
	}

	if err := f.checkDryRun(cmd); err != nil {
		return err
	}

	if f.DryRun && namesMissingDir(f.output) {
		f.dir = f.output
		f.output = ""
	}

	undo, err := console.MakeOutputDir(s.Home, f.output)
	if err != nil {
		return err
	}
	defer undo(&err)

	req, err := f.makeRequest(cmd, s, what)
	if err != nil {
		return console.ExplainUnmountedTarget(s.Home, f.output, err)
	}
	idle, err := f.parseServeFlag(cmd)
	if err != nil {
		return err
	}

	s.SharesNothing = true
	req.PassOn = idle > 0
	if req.PassOn {
		req.Command = rand.Text()
	}
	if s.MaxDown > 0 && s.Values["max_down"].IsFromFlag() {
		s.LimitsItself = true
		req.MaxDown = s.MaxDown
	}
	req.Peers = s.TakePeersForRequest()

	timeout := s.Timeout
	if f.Explain && timeout > 0 { // the peer applies the timeout itself, so that it can still report what it has tried
		req.Timeout = timeout.Seconds()
		timeout += connect.ExplainMax
	}

	attempt := func() error {
		ctx, cancel := connect.WithTimeout(cmd.Context(), timeout)
		defer cancel()
		if f.background {
			return getInBackground(ctx, con, s, req)
		}

		download := newDownloadAttempt(con, s, req)
		if req.PassOn { // the timeout limits only the download
			return downloadAndPassOn(cmd.Context(), con, s, req.Command, idle, func(running context.Context, use *connect.Session) (bool, error) {
				running, cancel := connect.WithTimeout(running, timeout)
				defer cancel()
				return download(running, use)
			})
		}
		return connect.Run(ctx, con, s, connect.NeedNetwork, func(ctx context.Context, use *connect.Session) error {
			if _, err := download(ctx, use); err != nil {
				return err
			}
			stayForSwarm(ctx, con, use)
			return nil
		})
	}

	err = attempt()

	typed := what
	if name := askForSimilarName(cmd.Context(), con, what, err); name != "" {
		req.What = name
		req.Literal = true
		typed = name
		err = attempt()
	}

	offer, err := con.DecideOnOffers(cmd, "Download", typed, err)
	if offer != nil {
		req.Any = true
		req.Pick = offer.ID
		err = attempt()
	}

	pick, err := askWhichCandidate(cmd.Context(), con, err)
	if !pick.IsZero() {
		req.Pick = pick
		err = attempt() // the second attempt has a new timeout, because choosing takes time
	}

	switch askAboutTakenName(cmd.Context(), con, err) {
	case keepBoth:
		req.Dir = ""
		req.Target = fault.Of(err).Beside
		req.Force = false
		err = attempt()
	case replaceOld:
		req.Force = true
		err = attempt()
	}

	if version := askAboutLoss(cmd.Context(), con, err); !version.IsZero() {
		req.AcceptLoss = version
		err = attempt()
	}

	err = console.WithOtherNameHint(err, cmd, typed, f.typedName(req))
	return console.WithResumeHint(err, req.Stream)
}

// typedName returns the text whose end the user has typed as the name of the target, or "".
func (f *getFlags) typedName(req jobs.GetRequest) string {
	switch {
	case f.isOneOfMany:
		return ""
	case req.Target != "" && !console.IsDir(req.Target):
		return req.Target
	}
	return cmp.Or(req.Path, req.What)
}

func (f *getFlags) makeRequest(cmd *cobra.Command, s *config.Settings, what string) (jobs.GetRequest, error) {
	req := f.GetRequest
	req.What = what
	req = req.WithPathSplitOff()
	req.Serve = cmd.Flags().Changed("no-serve") && !req.NoServe
	if f.isGroup && isRequestByID(req) {
		req.At = time.Time{}
	}

	if err := checkNameLinkOrID(cmd, what, f.Literal); err != nil {
		return req, err
	}
	if _, err := share.ReadTrust(s.Home).ParsePublisher(f.From); err != nil && f.From != "" {
		return req, console.UsageError(cmd, "--from %q is neither a device ID nor a contact", f.From).
			WithHint("a device ID looks like 12D3Koo…, with 52 characters; p2pshare trust DEVICE --as NAME saves it as a contact")
	}
	if err := cmp.Or(share.CheckIncludes(f.Include), share.CheckExcludes(f.Exclude)); err != nil {
		return req, console.UsageError(cmd, "--%s", err)
	}
	if f.Path != "" {
		if _, err := share.ParsePath(f.Path); err != nil {
			return req, err
		}
	}

	for _, dir := range f.seedFrom {
		abs, err := console.AbsolutePath(dir)
		if err != nil {
			return req, err
		}
		if !console.IsDir(abs) {
			return req, console.UsageError(cmd, "--seed-from %s is not a folder", osfile.Quote(dir))
		}
		req.SeedFrom = append(req.SeedFrom, abs)
	}

	err := checkMirrors(cmd, f.Mirrors, share.ParseSignedMirror)
	if err != nil {
		return req, err
	}

	switch f.output {
	case console.ToStdout:
		if f.background {
			return req, console.UsageError(cmd, "-o - and --background exclude each other")
		}
		req.Stream = true
	case "":
		req.Dir, err = console.AbsolutePath(cmp.Or(f.dir, "."))
	default:
		req.Target, err = console.ResolveOutputFlag(cmd, f.output)
	}
	return req, err
}

// newDownloadAttempt returns a function that runs one download attempt. If the daemon stops during a download, the next
// attempt resumes from the partial file. For a stream, the next attempt skips the bytes that were already written. A stream
// is resumed only if it was requested by content ID, because a name might now mean other content.
func newDownloadAttempt(con *console.Console, s *config.Settings, req jobs.GetRequest) func(context.Context, *connect.Session) (shared bool, _ error) {
	out := console.NewResumingWriter(con.IO.Out)
	return func(ctx context.Context, use *connect.Session) (bool, error) {
		out.SkipWritten()
		req := req
		if use.Own != nil { // the peer has the limit, and p2pshare limits can change it
			req.MaxDown = 0
		}

		show := con.NewProgress()
		show.Streaming = req.Stream
		absence := &publisherAbsence{con: con, progress: show}
		plan := &downloadPlan{con: con, progress: show, others: absence.printEvent}
		got, err := use.Get(ctx, req, out, plan.printEvent)
		show.EraseBar()

		err = absence.explain(req.What, err)
		isStreamBroken := connect.IsDaemonStopped(err) && out.Written > 0
		if isStreamBroken && !isRequestByID(req) {
			return false, fault.Errorf(fault.Failed, "the running p2pshare stopped in the middle of the stream").
				WithHint("run the same command again; a download by b3:HASH would have continued")
		}
		if err != nil && s.PartialOK && fault.Of(err).Code == fault.Partial {
			con.PrintError(err)
			return false, nil
		}
		if err != nil {
			return false, err
		}

		if got.DryRun {
			plan.printResult(got)
			return false, nil
		}

		printDownload(con, s, req, got, use)
		if got.ProblemCount > 0 {
			con.ReportPartial(share.Escape(got.Path), got.Unsaved(), adviseOnUnsaved(got.Problems), s.PartialOK)
		}
		con.ReportGaps(got, s.PartialOK)
		return got.Shared != nil, nil
	}
}

func adviseOnUnsaved(problems []share.Problem) string {
	if slices.ContainsFunc(problems, func(p share.Problem) bool { return p.Key != "edited" }) {
		return "the other files are saved; run the same command again to retry these"
	}
	return "the other files are saved; get the folder again when its publisher has shared the new version"
}

func isRequestByID(req jobs.GetRequest) bool {
	m, err := share.ParseTyped(req.What, share.InterpretOptions{Literal: req.Literal})
	return err == nil && !m.What.ID.IsZero() && !m.What.Newest
}

func getInBackground(ctx context.Context, con *console.Console, s *config.Settings, req jobs.GetRequest) error {
	req.Unhurried = true
	return connect.RunInBackground(ctx, con, s, func(client *control.Client) error {
		accepted, err := client.GetDetached(ctx, req)
		if err != nil {
			return err
		}

		if accepted.Note != "" && !con.JSON {
			con.PrintNote("%s", accepted.Note)
		}
		con.PrintResult(accepted, "begun  %s in the background, as transfer %s", share.Escape(accepted.What), accepted.ID)
		return nil
	})
}
