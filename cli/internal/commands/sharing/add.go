// Package sharing has the commands that share files and download them by name: add, get, ls, rm, find, follow and
// serve-link. It also has those that look after shares and transfers: verify, gc, transfers, limits, and the commands of the
// trust book.
//
// The files are named after their commands. ls.go is a short one to begin with. If get is given a code, package sending
// takes over.
package sharing

import (
	"context"
	"crypto/rand"
	"net/url"
	"os"
	"runtime"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/share"
	"github.com/spf13/cobra"
)

type addFlags struct {
	control.AddRequest // without the path
	exit               bool
	link               bool
	expire             time.Duration
	extend             string
}

// AddCommand returns the command p2pshare add.
func AddCommand(con *console.Console) *cobra.Command {
	var f addFlags
	cmd := &cobra.Command{
		Use:   "add PATH…",
		Short: "Share files or folders where they are",
		Long: `Others download the files with p2pshare get NAME. Nothing is copied. The command
shares them until Ctrl-C. If a daemon runs, they stay shared until you run
p2pshare rm.

If a daemon runs, the command returns when the files are hashed and recorded.
Otherwise it shows who downloads them; with --exit it only records them, for a
daemon that starts later. Announcing many names to other networks takes longer,
and a note says so. With -v it always prints the link and the content ID. A daemon
that starts while the command runs takes its shares over.

A share that is "on this network" is suspended while the device is on another
network, and stays local if the device joins a wider network. It goes farther
only if you agree, or use --extend.

A folder is shared without its hidden files. Files that can't be shared, or that
are restricted to fewer people, are left out and listed, and the exit code is
12. Files left out by --exclude or by a .p2pignore file do not count as errors.
Both follow the rules of .gitignore, including ** and !. Put patterns in quotes.
Among several PATHs, add leaves out those that these rules cover, unless you agree.

With --watch the share follows the disk: when files are edited, moved, added or
deleted, others get the new version under the same name. This takes seconds where
the system reports changes. The daemon keeps watching, also after a restart, until
you add the path without --watch, or remove it.`,
		Example: `  p2pshare add talk.mp4             # for everybody who can reach this device
  p2pshare add --to ann report.pdf  # only for one device
  p2pshare add --watch ~/papers     # a folder, with its later changes
  p2pshare add --name holiday --exclude '*.tmp' ~/pictures/2024`,
		Args: checkAddArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return runExtend(con, cmd, f.extend)
			}
			return runAdd(con, cmd, args, f)
		},
	}

	flags := cmd.Flags()
	flags.StringVar(&f.Name, "name", "", "share under this `NAME` instead of the path's own")
	flags.BoolVar(&f.exit, "exit", false, "record the files and return; a daemon shares them later")
	flags.BoolVar(&f.Hidden, "hidden", false, "include hidden files and folders")
	console.AddExcludeFlag(cmd, &f.Exclude)
	console.AddListFlag(cmd, &f.Mirrors, "mirror", "tell others that this `URL` also has the file (repeatable)")
	flags.StringVar(&f.Note, "note", "", "one line of `TEXT` that others see beside the name")
	flags.BoolVar(&f.Scope.LANOnly, "lan-only", false, "announce and serve on the local network only")
	console.AddListFlag(cmd, &f.To, "to", "share only with `WHO`: a contact, a device on this network, or a device ID (repeatable)")
	flags.BoolVar(&f.Scope.Unlisted, "unlisted", false, "list it nowhere: others need its exact name or ID")
	console.AddSpanFlag(cmd, &f.expire, "expire", "remove the share after this `SPAN`, such as 3d")
	flags.BoolVar(&f.DropRestrictions, "drop-restrictions", false, "do not keep the earlier --to, --lan-only, --unlisted, --expire and --exclude")
	flags.StringVar(&f.extend, "extend", "", "`WHERE` suspended and local shares may also go: here, anywhere or no; with PATH, only here")
	flags.BoolVar(&f.Watch, "watch", false, "also share later changes")
	flags.BoolVar(&f.link, "link", false, "also print a link that opens in any browser; needs the setting web_page")
	config.AddPartialOKFlag(cmd)
	config.AddNetworkFlags(cmd)
	return cmd
}

// runAdd adds each path. If one path fails, the others are still added, but the command then exits instead of serving the
// files. If it served them, a script would get the exit code only hours later.
func runAdd(con *console.Console, cmd *cobra.Command, paths []string, f addFlags) error {
	if runtime.GOOS == "windows" {
		paths = console.ExpandWildcards(paths)
	}
	s, err := config.Read(con, cmd)
	if err != nil {
		return err
	}

	if err := f.moveKnownRecipientsToScope(cmd, share.ReadTrust(s.Home)); err != nil {
		return err
	}
	if err := f.setTerms(con, cmd); err != nil {
		return err
	}

	requests, err := f.makeRequests(cmd, paths)
	if err != nil {
		return err
	}
	requests, err = f.applyExclusions(cmd, con, s, requests)
	if err != nil {
		return err
	}
	if f.link {
		if s.WebPage == "" {
			return console.UsageError(cmd, "--link needs a web page that opens links").
				WithHint("p2pshare web writes one for your web host; on this network, p2pshare serve-link works without")
		}
		for i := range requests {
			requests[i].WebPage = s.TakeWebPageForRequest()
		}
	}

	connect.NoteBrokenTrustBook(con, s.Home)
	show := &servingPrinter{con: con, progress: con.NewProgress(), devices: con.Devices()}
	added := map[string]bool{}
	for _, req := range requests {
		added[req.Path] = true
	}

	s.AddsShares = true
	adder := &pathAdder{con: con, settings: s, pending: requests, shared: map[string]bool{}, lasting: map[string]bool{}, ownFlags: listOwnFlags(cmd)}
	show.shared = adder.shared
	if f.exit {
		return connect.Run(cmd.Context(), con, s, connect.NeedHome, adder.addPending)
	}

	adder.command = rand.Text()
	return connect.RunAndStay(cmd.Context(), con, s, &connect.StayingCommand{
		Need:    connect.NeedSharing,
		Request: control.StayRequest{Activity: "sharing", Reports: true, Command: adder.command},
		Begin: func(ctx context.Context, use *connect.Session) error {
			err := adder.addPending(ctx, use)
			if err != nil {
				return err
			}
			hasFailed := con.ExitCode != fault.Done && con.ExitCode != fault.Partial
			if hasFailed {
				return connect.ErrNothingToStayFor
			}

			err = connect.AskOpenReachQuestions(ctx, con, use)
			if ctx.Err() != nil && use.Hello().Temporary { // the result is printed, so Ctrl-C is the normal end
				return nil
			}
			return err
		},
		Notice: func(ctx context.Context, use *connect.Session) error {
			if err := connect.NoteEarlierShares(ctx, con, use, added); err != nil {
				return err
			}
			if !adder.last.Scope.LANOnly {
				show.reach = adder.last.Reach
			}

			if con.IsBrief() { // printHowToGet has said it
				return nil
			}
			return connect.PrintServingNotice(ctx, con, use)
		},
		Watch: func(_ context.Context, _ *connect.Session, events <-chan api.Event) error {
			return show.printEvents(events, adder.until)
		},
		Leave: func(*connect.Session) { adder.noteEnd() },
	})
}

func (f *addFlags) setTerms(con *console.Console, cmd *cobra.Command) error {
	f.ExtendHere = f.extend == string(share.ExtendHere)
	f.RefuseTakenName = con.IsInteractive()
	switch {
	case f.DropRestrictions:
	case con.IsInteractive():
		f.IfRestricted = control.RefuseIfRestricted
	default:
		f.IfRestricted = control.KeepRestrictions
		f.OnlyUnnamed = true
	}

	if !cmd.Flags().Changed("expire") {
		return nil
	}
	if f.expire < time.Second {
		return console.UsageError(cmd, "--expire %s is too short", f.expire)
	}
	f.Until = time.Now().Add(f.expire)
	return nil
}

// moveKnownRecipientsToScope moves peer IDs and known petnames from --to into the scope. The other names stay in f.To, and
// the running peer looks for them among the devices on its network.
func (f *addFlags) moveKnownRecipientsToScope(cmd *cobra.Command, trust share.Trust) error {
	if len(f.To) > share.SharePeopleMax {
		return console.UsageError(cmd, "--to is given %d times; a share can be for at most %d people", len(f.To), share.SharePeopleMax)
	}

	var known []peer.ID
	var others []string
	for _, who := range f.To {
		if who == "" {
			return console.UsageError(cmd, "--to is empty")
		}
		if p, err := trust.ParsePublisher(who); err == nil {
			known = append(known, p)
		} else {
			others = append(others, who)
		}
	}

	f.Scope = f.Scope.LimitTo(known...)
	f.To = others
	return nil
}

func (f *addFlags) makeRequests(cmd *cobra.Command, paths []string) ([]control.AddRequest, error) {
	if cmd.Flags().Changed("name") {
		if len(paths) > 1 {
			return nil, console.UsageError(cmd, "--name needs exactly one PATH, not %d", len(paths))
		}
		if _, err := share.ParseName(f.Name); err != nil {
			return nil, err
		}
	}

	if len(f.Mirrors) > 0 && len(paths) > 1 {
		return nil, console.UsageError(cmd, "--mirror needs exactly one PATH, not %d", len(paths))
	}
	if err := checkMirrors(cmd, f.Mirrors, share.ParseMirror); err != nil {
		return nil, err
	}

	if err := console.CheckUnquotedPath(cmd, paths); err != nil {
		return nil, err
	}
	if _, err := share.ParseNote(f.Note); err != nil {
		return nil, err
	}

	requests := make([]control.AddRequest, 0, len(paths))
	var here console.WorkingDir
	for _, path := range paths {
		if path == "" {
			return nil, console.UsageError(cmd, "an empty PATH")
		}
		if meansStdin(path) {
			return nil, console.UsageError(cmd, "add shares files where they are, and can't read standard input").
				WithHint("p2pshare send - does that")
		}

		req := f.AddRequest
		var err error
		req.Path, err = here.AbsolutePath(path)
		if err != nil {
			return nil, err
		}
		requests = append(requests, req)
	}
	return requests, nil
}

// applyExclusions gives each request its own patterns, and drops the requests whose paths are left out whole.
func (f *addFlags) applyExclusions(cmd *cobra.Command, con *console.Console, s *config.Settings, requests []control.AddRequest) (kept []control.AddRequest, _ error) {
	named := share.NamedPaths{Excludes: f.Exclude, Following: console.ListPathsAfterExcludes(cmd), IsShare: true, Hidden: f.Hidden, ListShared: connect.NewOverlapLister(con, s)}
	for _, req := range requests {
		named.Paths = append(named.Paths, req.Path)
	}
	chosen, err := con.ChoosePaths(cmd.Context(), named)
	if err != nil {
		return nil, err
	}

	for _, req := range requests {
		if own, isKept := chosen[req.Path]; isKept {
			req.Exclude = own
			kept = append(kept, req)
		}
	}
	return kept, nil
}

// meansStdin reports whether path is -, and no file has that name.
func meansStdin(path string) bool {
	if path != console.FromStdin {
		return false
	}
	_, err := os.Lstat(path)
	return err != nil
}

func checkMirrors(cmd *cobra.Command, mirrors []string, parse func(string) (*url.URL, error)) error {
	if len(mirrors) > share.MirrorsMax {
		return console.UsageError(cmd, "--mirror is given %d times; at most %d are allowed", len(mirrors), share.MirrorsMax)
	}
	for _, s := range mirrors {
		if _, err := parse(s); err != nil {
			return console.UsageError(cmd, "--mirror %s: %v", share.Escape(s), err)
		}
	}
	return nil
}
