package grouping

import (
	"cmp"
	"context"
	"os"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/share"
	"github.com/spf13/cobra"
)

// PinCommand returns the command p2pshare pin.
func PinCommand(con *console.Console) *cobra.Command {
	var req groups.PinRequest
	var expire time.Duration
	var replicas, every string
	var sealed sealFlags

	cmd := &cobra.Command{
		Use:   "pin WHAT…",
		Short: "Let the group keep copies of a file, under its name",
		Long: `WHAT is a path, a name or an ID. Keep your file until the members have their
copies. They download it with p2pshare get @GROUP/NAME.

WHAT is, in this order: a path that exists, a share that you have added, a name
or ID from p2pshare pins, a download, or a name to search for. For a stranger's
file, type DEVICE-ID/NAME. A file on this device is pinned as it is now, with its
mode and time. Only the group finds it by its name, unless you also share it. The
members that keep a copy download it from here and from each other.

To keep something longer or in more copies, pin it again. A shorter time or fewer
copies need --replace.

With - as the only WHAT, each line of standard input is a WHAT; to pin a
program's output, save it as a file first. If one of several fails, the others
are pinned, and the exit code is that of the first error. Among several paths as
arguments, pin asks about those that a .p2pignore file or a share leaves out. A
list on standard input gets a warning instead.

With --sealed, the file and its name are encrypted, so members can't read them.
Only this device, devices named with --reader and the owner of the recovery
phrase can open it.`,
		Example: `  p2pshare pin report.pdf --wait     # return when the copies exist
  p2pshare pin report.pdf --replace  # pin a new version
  p2pshare pin Documents --every 1d  # and a new one each day
  p2pshare pin taxes --sealed        # encrypt it first
  p2pshare pin photos --replicas all --expire 30d
  p2pshare pin taxes --sealed --recovery-file recovery.txt
  find . -name '*.pdf' | p2pshare pin -`,
		Args: console.ExpectArgs("a WHAT", 1, -1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if strings.EqualFold(every, everyNever) {
				return endRepeats(con, cmd, req.Group, args)
			}
			if req.Copies > 0 {
				req.Wait = true
			}
			if cmd.Flags().Changed("copies") && req.Copies < 1 {
				return console.UsageError(cmd, "--copies must be 1 or more")
			}

			if err := checkNameFlag(cmd, req, args); err != nil {
				return err
			}

			if expire > 0 {
				req.Expires = time.Now().Add(expire).UTC()
			} else if cmd.Flags().Changed("expire") && !con.JSON {
				con.PrintNote("--expire 0 means that the pin does not expire")
			}

			var err error
			req.Replicas, err = parseReplicas(cmd, replicas)
			if err != nil {
				return err
			}

			req.Every, err = parseEvery(cmd, every)
			if err != nil {
				return err
			}

			if runtime.GOOS == "windows" && !req.Literal {
				args = console.ExpandWildcards(args)
			}
			if len(args) > 1 && !req.Literal {
				if err := checkSeveralToPin(cmd, args); err != nil {
					return err
				}
				args, err = dropIgnoredPaths(con, cmd, args)
				if err != nil {
					return err
				}
			}

			if sealed.isGiven() {
				return pinSealed(con, cmd, req, sealed, args)
			}
			if len(args) > 1 {
				return pinSeveral(con, cmd, req, args)
			}
			if args[0] == console.FromStdin && !req.Literal {
				return pinFromStdin(con, cmd, req)
			}

			req, err = makePinRequest(req, args[0])
			if err != nil {
				return err
			}
			return con.RunWithOffers(cmd, "Pin", req.What, req.Literal, func(what string, literal bool) error {
				req.What = what
				req.Literal = literal
				return pinAndPrint(con, cmd, req)
			})
		},
	}

	flags := cmd.Flags()
	flags.StringVar(&replicas, "replicas", "", "keep `N` copies, or all for one on every member (default 3)")
	flags.StringVar(&req.Name, "name", "", "pin the path as `NAME`, also in later versions")
	flags.BoolVar(&req.Wait, "wait", false, "wait until the copies are made and verified")
	flags.IntVar(&req.Copies, "copies", 0, "like --wait, but only for the first `K` copies")
	flags.BoolVar(&req.Hidden, "hidden", false, "include hidden files where they would stay out")
	flags.BoolVar(&req.Adopt, "adopt", false, "count the file that this device shares as its copy")
	flags.BoolVar(&req.Replace, "replace", false, "pin it even if the name means another file in the group")
	flags.BoolVar(&req.AllowEmpty, "allow-empty", false, "with --replace: let a folder without files replace one with files")
	console.AddSpanFlag(cmd, &expire, "expire", "unpin it after this `SPAN`, such as 12h or 30d")
	flags.StringVar(&every, "every", "", "pin the path again once in each `SPAN`, such as 1d, as with --replace; never ends that")
	flags.BoolVar(&req.Literal, "literal", false, "WHAT is a name, even if it looks like a link, ID or code")
	addGroupFlag(cmd, &req.Group)
	sealed.addFlagsTo(cmd)
	config.AddPartialOKFlag(cmd)
	return cmd
}

// checkNameFlag refuses one name for several arguments, which would replace each other.
func checkNameFlag(cmd *cobra.Command, req groups.PinRequest, args []string) error {
	if !cmd.Flags().Changed("name") {
		return nil
	}
	if runtime.GOOS == "windows" && !req.Literal {
		args = console.ExpandWildcards(args)
	}

	if len(args) > 1 || (args[0] == console.FromStdin && !req.Literal) {
		return console.UsageError(cmd, "--name needs exactly one path")
	}
	_, err := share.ParseName(req.Name)
	return err
}

func pinAndPrint(con *console.Console, cmd *cobra.Command, req groups.PinRequest) error {
	return runAsMember(con, cmd, func(ctx context.Context, use *connect.Session) error {
		done, err := pinOrAsk(ctx, con, use, req, func(e api.Event) { printPinEvent(con, e) })
		if err != nil {
			return err
		}

		printPinned(con, done, req.Wait)
		reportUnreadable(con, use, done)
		return nil
	})
}

func makePinRequest(req groups.PinRequest, what string) (_ groups.PinRequest, err error) {
	req.What, err = console.AbsoluteIfPath(what)
	if err != nil {
		return req, err
	}
	if _, here := os.Lstat(req.What); here == nil {
		req.Path, err = console.AbsolutePath(req.What)
	}
	return req, err
}

// parseReplicas returns 0, which means the default, for an empty text.
func parseReplicas(cmd *cobra.Command, text string) (int, error) {
	n, err := strconv.Atoi(text)
	switch {
	case text == "":
		return 0, nil
	case text == "all":
		return coord.ReplicasAll, nil
	case err != nil || n < 1 || n > coord.ReplicasMax:
		return 0, console.UsageError(cmd, "--replicas is 1 to %d, or all", coord.ReplicasMax)
	default:
		return n, nil
	}
}

func printPinEvent(con *console.Console, e api.Event) {
	switch e := e.(type) {
	case *groups.Sealed:
		printSealed(con, e)
	case *groups.RepeatBegun:
		printRepeating(con, &e.Repeating)
	case *api.Note:
		con.PrintEventAsNote(e, e.Message)
	case *api.Warning:
		con.PrintEventAsWarning(e, e.Message)
	case *groups.Copied:
		con.PrintEventAsNote(e, copyProgressText(e, readMemberNames(con)))
	}
}

func copyProgressText(c *groups.Copied, names memberNames) string {
	if c.SilentVoter != "" {
		return "waiting for " + names.nameMember(c.SilentVoter) + ", without whose vote the group can't confirm copies; switch it on"
	}

	text := pinStateText(c.PinState)
	if obstacle := describeObstacle(c, names); obstacle != "" {
		text += ": " + obstacle
	}
	return text
}

// describeObstacle returns "" if nothing holds up the copying.
func describeObstacle(c *groups.Copied, names memberNames) string {
	switch {
	case c.DiskFull != "":
		return "the disk of " + names.nameMember(c.DiskFull) + " is too full for it"
	case c.DiskBroken != "":
		return "the disk of " + names.nameMember(c.DiskBroken) + " fails, is read-only or is not mounted"
	case c.Silent != "":
		return names.nameMember(c.Silent) + " does not answer; switch it on, or wait for fewer copies with --copies"
	}
	return ""
}

func printPinned(con *console.Console, d *groups.Pinned, waited bool) {
	if con.JSON {
		con.EmitJSON(d)
		return
	}

	if d.Sealed == nil { // otherwise printSealed has printed these lines
		name := share.Escape(cmp.Or(nameForUser(d), "(no name)"))
		con.PrintInfo("pinned  %s  %s  in %s%s", name, con.FormatID(d.ID), share.Escape(d.Group), con.Detail(" at log index %d", d.Index))
		if con.IsBrief() && d.Name != "" {
			con.PrintInfo("get it  %s", "p2pshare get "+fault.QuoteForShell("@"+d.Group+"/"+nameForUser(d)))
		}
	}

	switch {
	case d.Again:
		con.PrintNote("%s was edited, and is now shared in its new version", share.Escape(d.Shared))
	case d.Shared != "" && !waited:
		con.PrintNote("%s is now shared with devices that know its ID, until the members have their copies", share.Escape(d.Shared))
	}

	if d.Assumed != "" {
		con.PrintNote("%s", d.Assumed)
	}
	if d.Unverified != "" {
		con.PrintWarning("unverified name: %s; the group vouches for it from now on", d.Unverified)
	}

	noteReplacement(con, d)
	if d.Expiry != "" {
		con.PrintNote("%s", d.Expiry)
	}
	if d.Listed {
		con.PrintNote("it was unlisted: everybody who can see the pins of %s now sees its name", share.Escape(d.Group))
	}
	noteOmitted(con, d)

	printVerdict(con, d)
}

// printVerdict prints whether the user can delete the original. Until replicas are proved, it lists their planned holders.
func printVerdict(con *console.Console, d *groups.Pinned) {
	verdict := d.Verdict
	names := readMemberNames(con)

	if verdict.Message != "" {
		con.PrintInfo("copies  %s", verdict.Message)
	} else {
		for _, h := range d.Holders {
			con.PrintInfo("holder  %s%s", names.nameMember(h), names.petnameSuffix(h))
		}
	}

	for _, advice := range verdict.Advice {
		con.PrintNote("%s", names.wordSentence(verdict.Sentences.Find(advice)))
	}
}

func noteOmitted(con *console.Console, d *groups.Pinned) {
	if len(d.Omitted) == 0 {
		return
	}

	list := strings.Join(d.Omitted, ", ")
	if len(d.Omitted) >= share.ProblemsMax {
		list += " and perhaps more"
	}
	if d.HiddenNote != "" {
		list += "; " + d.HiddenNote
	}
	con.PrintNote("in no copy of %s: %s", share.Escape(d.Path), share.Escape(list))
}

func listUnreadable(d *groups.Pinned) api.Problems {
	if d.Sealed != nil {
		return d.Sealed.Problems
	}
	return api.Problems{First: d.Problems, Count: d.LeftOut}
}

// reportUnreadable makes the command fail like add if files were left out, carried over or marked.
func reportUnreadable(con *console.Console, use *connect.Session, d *groups.Pinned) {
	if problems := listUnreadable(d); problems.Count > 0 {
		advice := "when that is solved, pin it again with --replace"
		if d.Kind == share.KindDir && (d.Sealed == nil || d.Sealed.Kind == share.KindDir) {
			advice = "the other files are pinned; " + advice
		}
		con.ReportPartialUpTo(share.ProblemsMax, share.Escape(d.Path), problems, advice, use.Settings.PartialOK)
	}
}
