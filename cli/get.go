package cli

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/node/osfile"

	"github.com/p2pshare/p2pshare/cli/control"
	"github.com/p2pshare/p2pshare/cli/control/jobs"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/spf13/cobra"
)

type getFlags struct {
	jobs.GetRequest
	output     string
	seedFrom   []string
	background bool
}

// insertGetCommand inserts the command get if the only argument is a code that p2pshare send has printed, as in
// p2pshare 4821-guitar-river-lamp. If there is a command already, or a file with that name exists, the arguments
// stay unchanged.
func insertGetCommand(args []string) []string {
	isFlag := func(arg string) bool { return strings.HasPrefix(arg, "-") }
	begin := 0
	for begin < len(args) && isFlag(args[begin]) {
		if args[begin] == "--home" || args[begin] == "--timeout" { // skip its value
			begin++
		}
		begin++
	}
	begin = min(begin, len(args))
	words := args[begin:]
	if i := slices.IndexFunc(words, isFlag); i >= 0 {
		words = words[:i]
	}
	code := strings.Join(words, " ")
	if !isTypedCode(words) || isCommand(words[0]) { // "get 4821-guitar-river-lamp" also looks like a code
		return args
	}
	if len(words) > 1 && slices.ContainsFunc(words[:len(words)-1], isCommand) && share.LooksLikeCode(words[len(words)-1]) {
		return args // the first word is the value of a flag, as in "--bootstrap ADDRESS get CODE"
	}
	if _, err := os.Lstat(code); err == nil {
		return args
	}
	return slices.Concat(args[:begin], []string{"get"}, args[begin:])
}

// checkGetArgs accepts one argument, or the words of a code that p2pshare send has printed. On a terminal the
// argument may be missing, because askCode asks for it.
func (a *app) checkGetArgs(cmd *cobra.Command, args []string) error {
	literal, _ := cmd.Flags().GetBool("literal")
	if len(args) > 1 && !literal && isTypedCode(args) || len(args) == 0 && a.isInteractive() {
		return nil
	}
	return expectArgs("one WHAT", 1, 1)(cmd, args)
}

func (a *app) isInteractive() bool {
	return !a.json && !a.quiet && isTerminal(a.io.In) && isTerminal(a.io.Err)
}

// typedMax limits the line that askCode reads, in bytes. It is long enough for a name or a link.
const typedMax = 8 << 10

func (a *app) askCode(cmd *cobra.Command) ([]string, error) {
	typed, _ := a.askUser(cmd.Context(), bufio.NewReaderSize(a.io.In, typedMax), "code: ")
	switch {
	case cmd.Context().Err() != nil:
		return nil, cmd.Context().Err()
	case typed == "":
		return nil, expectArgs("one WHAT", 1, 1)(cmd, nil)
	}
	return []string{typed}, nil
}

const toStdout = "-"

func (a *app) getCommand() *cobra.Command {
	var f getFlags
	cmd := &cobra.Command{
		Use:   "get WHAT",
		Short: "Download a file or directory, and verify it",
		Long: `WHAT is one of

  talk.mp4               a name
  talk.mp4#9f3c21ab      a name, and the beginning of its content ID
  9f3c21ab               a short ID, which lan, ls and find print
  ann/talk.mp4           a name published by ann: a petname, peer ID or device
  @office/talk.mp4       a name in a group of this peer
  b3:9f3c21ab…           a content ID, which is what b3sum prints
  p2pshare:NAME/CODE     a link, which add prints
  https://…/#…           a link for any browser
  4821-guitar-river-lamp a code, which send prints; hyphens and capitals are
                         optional

If several publishers use a name, your earlier choice counts first, then groups,
then publishers with a petname, then strangers. If they still disagree, you choose.

The file is saved under its name in the current directory. After an interruption
the partial file stays, and the same command resumes the download. With -o DIR a
directory is saved as DIR, or inside DIR if that exists. If DIR is an earlier copy of
it, the copy is completed, and with --force updated.

If some files of a directory can't be saved, they are listed, the others are saved,
and the exit code is 12.`,
		Example: "  p2pshare get talk.mp4\n  p2pshare get talk.mp4 -o - | mpv -\n  p2pshare get photos --path 2024/01.jpg",
		Args:    a.checkGetArgs,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if len(args) == 0 {
				if args, err = a.askCode(cmd); err != nil {
					return err
				}
			}
			if what := strings.Join(args, " "); !f.Literal && share.LooksLikeCode(what) {
				return a.getByCode(cmd, what, f)
			}
			return a.runGet(cmd, args[0], f)
		},
		ValidArgsFunction: completeCode,
	}
	flags := cmd.Flags()
	flags.StringVarP(&f.output, "output", "o", "", "save as this `PATH`, or inside it if it is a directory; - is stdout")
	flags.BoolVar(&f.Force, "force", false, "replace a different file")
	addListFlag(cmd, &f.seedFrom, "seed-from", "copy parts that this `DIR` has instead of downloading them (repeatable)")
	flags.StringVar(&f.From, "from", "", "accept only files of this `PEER`: a peer ID or a petname")
	flags.StringVar(&f.Path, "path", "", "download only this `PATH` in the directory")
	addListFlag(cmd, &f.Include, "include", "download only files in the directory that match this `GLOB` (repeatable)")
	flags.BoolVar(&f.Strict, "strict", false, "refuse a name that only strangers publish")
	flags.BoolVar(&f.Any, "any", false, "ask strangers if the group or the trusted publisher of a name can't be reached")
	flags.BoolVar(&f.AcceptChange, "accept-change", false, "accept that a group or trusted publisher now means another file by this name")
	flags.BoolVar(&f.Explain, "explain", false, "print one line for each source that was tried")
	addListFlag(cmd, &f.Mirrors, "mirror", "also download from this `URL` of the file (repeatable)")
	flags.BoolVar(&f.AnyMirrors, "mirrors", false, "also download from mirrors that only strangers name")
	flags.BoolVar(&f.NoServe, "no-serve", false, "do not share the download from the daemon")
	flags.BoolVar(&f.Literal, "literal", false, "WHAT is a name, even if it looks like a link, ID or code")
	addObsoleteSyncFlag(cmd)
	addPartialOKFlag(cmd)
	flags.BoolVar(&f.background, "background", false, "let the daemon download it, and return at once")
	hideRareFlags(cmd, "seed-from", "mirror", "mirrors", "literal", "sync", "partial-ok")
	addNetworkFlags(cmd)
	return cmd
}

func (a *app) runGet(cmd *cobra.Command, what string, f getFlags) error {
	s, err := a.readSettings(cmd)
	if err != nil {
		return err
	}
	req, err := f.makeRequest(cmd, s, what)
	if err != nil {
		return s.explainUnmountedTarget(f.output, err)
	}
	s.sharesNothing = true
	req.Peers, req.Sync = s.takePeersForRequest(), s.sync
	timeout := s.timeout
	if f.Explain && timeout > 0 { // the peer applies the timeout itself, so that it can still report what it has tried
		req.Timeout, timeout = timeout.Seconds(), timeout+explainMax
	}
	attempt := func() error {
		ctx, cancel := withOptionalTimeout(cmd.Context(), timeout)
		defer cancel()
		if f.background {
			return a.getInBackground(ctx, s, req)
		}
		return a.connectAndRun(ctx, s, needNetwork, a.newDownloadAttempt(s, req))
	}
	err = attempt()
	if req.Pick, err = a.askWhichCandidate(cmd.Context(), err); err == nil && !req.Pick.IsZero() {
		err = attempt() // the second attempt has a new timeout, because choosing takes time
	}
	if isIncompleteCode(what) && !f.Literal {
		err = withHint(err, "if this is a code, it is incomplete: type all words after its number", fault.NotFound)
	}
	if req.Stream {
		return err
	}
	return withHint(err, "the partial file is kept; run the same command again to resume",
		fault.Interrupted, fault.Timeout)
}

// isIncompleteCode reports whether the text is the beginning of a code, with at least one word.
func isIncompleteCode(text string) bool {
	return strings.Contains(text, "-") && len(share.CompleteCode(text+"-a")) > 0
}

// explainMax is the extra time after --timeout for the output of --explain.
const explainMax = 2 * time.Second

func (f *getFlags) makeRequest(cmd *cobra.Command, s *settings, what string) (jobs.GetRequest, error) {
	req := f.GetRequest
	req.What = what
	if err := checkNameLinkOrID(cmd, s, what, f.Literal); err != nil {
		return req, err
	}
	if _, err := share.ReadTrust(s.home).ParsePublisher(f.From); err != nil && f.From != "" {
		return req, commandUsageError(cmd, "--from %q is no peer ID, and no petname of the trust book", f.From).
			WithHint("a peer ID looks like 12D3Koo…, with 52 characters; p2pshare trust PEER --as NAME gives it a petname")
	}
	if err := share.CheckIncludes(f.Include); err != nil {
		return req, commandUsageError(cmd, "--%s", err)
	}
	if f.Path != "" {
		if _, err := share.ParsePath(f.Path); err != nil {
			return req, err
		}
	}
	for _, dir := range f.seedFrom {
		abs, err := absolutePath(dir)
		if err != nil {
			return req, err
		}
		if !isDir(abs) {
			return req, commandUsageError(cmd, "--seed-from %s is not a directory", osfile.Quote(dir))
		}
		req.SeedFrom = append(req.SeedFrom, abs)
	}
	err := checkMirrors(cmd, f.Mirrors, share.ParseSignedMirror)
	if err != nil {
		return req, err
	}
	switch f.output {
	case toStdout:
		if f.background {
			return req, commandUsageError(cmd, "-o - and --background exclude each other")
		}
		req.Stream = true
	case "":
		req.Dir, err = absolutePath(".")
	default:
		req.Target, err = resolveOutputFlag(cmd, f.output)
	}
	return req, err
}

// resolveOutputFlag returns the absolute path for the value of -o. The value must not be empty. If it ends with a separator,
// it must be an existing directory.
func resolveOutputFlag(cmd *cobra.Command, output string) (string, error) {
	if os.IsPathSeparator(output[len(output)-1]) && !isDir(output) {
		mkdir := "mkdir -p"
		if runtime.GOOS == "windows" {
			mkdir = "mkdir" // also makes the directories above
		}
		return "", commandUsageError(cmd, "-o %s is not a directory", osfile.Quote(output)).WithHint("make it first: %s %s", mkdir, quoteForShell(output))
	}
	return absolutePath(output)
}

// newDownloadAttempt returns a function that runs one download attempt. If the daemon stops during a download, the next
// attempt resumes from the partial file. For a stream, the next attempt skips the bytes that were already written. A stream
// is resumed only if it was requested by content ID, because a name might now mean other content.
func (a *app) newDownloadAttempt(s *settings, req jobs.GetRequest) func(context.Context, *session) error {
	out := &resumingWriter{w: a.io.Out}
	return func(ctx context.Context, use *session) error {
		out.skipWritten()
		show := a.newProgress()
		show.bytes = req.Stream
		got, err := use.Get(ctx, req, out, show.printEvent)
		show.eraseBar()
		if isDaemonStopped(err) && out.written > 0 && !isRequestByID(req) {
			return fault.Errorf(fault.Failed, "the running peer stopped in the middle of the stream").
				WithHint("run the same command again; a download by b3:HASH would have continued")
		}
		if err != nil {
			return err
		}
		a.printDownload(req, got, use.Hello().ServesShares())
		if got.ProblemCount > 0 {
			a.reportPartial(s, share.Escape(got.Path), got.Unsaved(), "the other files are saved; run the same command again to retry these")
		}
		return nil
	}
}

func isRequestByID(req jobs.GetRequest) bool {
	what, err := api.ParseWhat(req.What, req.Literal)
	return err == nil && !what.ID.IsZero()
}

func (a *app) getInBackground(ctx context.Context, s *settings, req jobs.GetRequest) error {
	return a.withDaemonForBackground(ctx, s, func(client *control.Client) error {
		accepted, err := client.GetDetached(ctx, req)
		if err == nil && accepted.Note != "" && !a.json {
			a.printNote("%s", accepted.Note)
		}
		if err == nil {
			a.printResult(accepted, "begun  %s in the background, as transfer %s", share.Escape(accepted.What), accepted.ID)
		}
		return err
	})
}

// printDownload prints the result of a download, and whether others can now download it from this peer.
func (a *app) printDownload(req jobs.GetRequest, d *api.Done, peerServes bool) {
	a.printSaved(d, req.Stream)
	if req.Stream || a.json || d.ProblemCount > 0 { // a partial directory has another ID and is not re-shared
		return
	}
	a.printInfo("verified  %s", d.ID)
	switch {
	case d.Kept:
		a.printInfo("kept      for you only; p2pshare add %s shares it with everybody", quoteForShell(relativePath(d.Path)))
	case d.Shared != nil && !peerServes:
		a.printInfo("unshared  for now; add, daemon, bootstrap and ui would share it with %s", d.Shared.Who())
	case d.Shared != nil:
		a.printInfo("shared    with %s", d.Shared.Who())
	case !peerServes || req.NoServe || req.Path != "" || len(req.Include) > 0: // print this only if it is certain, because earlier versions of the daemon do not report what they share
		a.printInfo("unshared  others can't download it from you")
	}
}

// printSaved prints the line of a finished download. It writes to stderr if stdout receives the file.
func (a *app) printSaved(d *api.Done, stream bool) {
	switch {
	case !stream:
		a.printResult(d, "%s", downloadLine(d, share.Escape(relativePath(d.Path))))
	case !a.quiet && !a.json:
		fmt.Fprintln(a.io.Err, downloadLine(d, share.Escape(string(d.Name))))
	}
}

func downloadLine(d *api.Done, where string) string {
	if d.Already {
		return "have      " + where + "  " + describeSize(d.Kind, d.Size, d.Files) + ": the same bytes were here already"
	}
	verb := "saved     "
	if d.Path == toStdout {
		verb = "streamed  "
	}
	line := verb + where + "  " + describeSize(d.Kind, d.Size, d.Files) + " in " + spanText(d.Seconds)
	if rate := speedText(d.BytesFetched, d.Seconds); rate != "" {
		line += " (" + rate + ")"
	}
	if len(d.Sources) > 0 {
		line += " from " + describeSources(d.Sources)
	}
	return line
}

func describeSources(sources []share.SourceStat) string {
	peers, relayed, mirrors := 0, 0, 0
	for _, s := range sources {
		switch s.Via {
		case share.ViaLocal:
		case share.ViaMirror:
			mirrors++
		case node.ViaRelay:
			peers, relayed = peers+1, relayed+1
		default:
			peers++
		}
	}
	switch {
	case peers+mirrors == 0:
		return "this machine"
	case mirrors == 0:
		return peersViaText(peers, relayed)
	case peers == 0:
		return plural(mirrors, "mirror")
	default:
		return peersViaText(peers, relayed) + " and " + plural(mirrors, "mirror")
	}
}
