package grouping

import (
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/share"
	"github.com/spf13/cobra"
)

// sealedRestoreFlags are the flags of p2pshare group restore --sealed.
type sealedRestoreFlags struct {
	on, check, force bool
	dir              string
	at               time.Time // zero: the newest complete versions
}

func (r *sealedRestoreFlags) addFlagsTo(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&r.on, "sealed", false, "download your encrypted pins with their recovery phrase")
	cmd.Flags().BoolVar(&r.check, "check", false, "with --sealed: download and verify everything, but save nothing")
	cmd.Flags().StringVarP(&r.dir, "output", "o", "", "with --sealed: save the files in `DIR` (default: the current folder)")
	console.AddAtFlag(cmd, "with --sealed: restore each file or folder")
	config.AddPartialOKFlag(cmd)
}

// restoreSealed runs p2pshare group restore --sealed.
func restoreSealed(con *console.Console, cmd *cobra.Command, o sealedRestoreFlags, keyFile string, args []string) (err error) {
	if keyFile == "" {
		return console.UsageError(cmd, "--sealed needs --key FILE, or --key - for standard input")
	}
	o.at, err = con.ReadAtFlag(cmd)
	if err != nil {
		return err
	}
	r, texts, err := readRecoveryFile(cmd.Context(), con, keyFile)
	if err != nil {
		return err
	}
	if len(args) > 0 {
		texts = args
	}
	if len(texts) == 0 {
		return console.UsageError(cmd, "the 12 words alone do not say where your files are: the link of the group is missing").
			WithHint("give the link as an argument; p2pshare group link prints it at a member")
	}
	var links []coord.Link
	for _, text := range texts {
		link, err := coord.ParseLink(text)
		if err != nil {
			return console.UsageError(cmd, "%s", fault.OneLine(err.Error())).WithHint("give the link as an argument; p2pshare group link prints it at a member")
		}
		links = append(links, link)
	}
	o.dir, err = console.AbsolutePath(o.dir)
	if err != nil {
		return err
	}
	s, err := config.Read(con, cmd)
	if err != nil {
		return err
	}
	restore := connect.Recovery{Phrase: r, Links: links, Dir: o.dir, Scratch: o.dir, Report: con.ReportError}
	restore.FromGroup = func(ctx context.Context, use *connect.Session, k coord.Known, dir string) error {
		in := o
		in.dir = dir
		return restoreSealedPins(ctx, con, use, k, in)
	}
	if o.check {
		restore.Dir = ""
		restore.Scratch = os.TempDir()
	}
	ctx, cancel := connect.WithTimeout(cmd.Context(), s.Timeout)
	defer cancel()
	return restore.Run(ctx, con, s)
}

// restoreSealedPins saves all sealed files of the recovery phrase in a group, or only verifies them with --check. If a file
// fails, it reports the error and continues with the next file.
func restoreSealedPins(ctx context.Context, con *console.Console, use *connect.Session, k coord.Known, o sealedRestoreFlags) error {
	all, unopened := use.ListSealed(ctx, k)
	if len(all) == 0 {
		return unopened
	}
	total := fmt.Sprintf("of %d files and folders", len(all))
	if unopened != nil {
		con.ReportError(unopened)
		total = "files and folders; some encrypted pins of the group can't be opened now, and may be yours"
	}
	complete := 0
	partial := 0
	tooNew := 0
	for _, p := range all {
		if oldest := findOldestAfter(ctx, use, p, o.at); !oldest.IsZero() {
			con.PrintNote("left out: %s, whose oldest version is of %s", human.Name(p.Name, p.Kind), formatVersionDate(oldest))
			tooNew++
			continue
		}
		done, err := restoreSealedPin(ctx, con, use, p, o)
		if err != nil {
			if ctx.Err() != nil {
				return err
			}
			con.ReportError(fault.Of(fmt.Errorf("%s: %w", share.Escape(string(p.Name)), err)))
			continue
		}

		if done.ProblemCount > 0 {
			con.ReportPartial(share.Escape(done.Path), done.Unsaved(), "the other files are saved", use.Settings.PartialOK)
		}
		con.ReportGaps(done, use.Settings.PartialOK)
		if done.ProblemCount > 0 || done.Gaps.MayLackFiles() {
			partial++
		} else {
			complete++
		}
	}
	if tooNew == len(all) {
		return fault.Errorf(fault.NotFound, "no member of %s has a version of that time", share.Escape(k.Name))
	}
	did := "restored"
	if o.check {
		did = "checked"
	}
	if partial > 0 {
		total += fmt.Sprintf("; %d only in part", partial)
	}
	con.PrintInfo("%s  %d %s", did, complete, total)
	return nil
}

// findOldestAfter returns the date of the oldest version of p, if all members have answered and it is after at. Otherwise the
// result is zero.
func findOldestAfter(ctx context.Context, use *connect.Session, p share.Indexed, at time.Time) time.Time {
	if at.IsZero() || !p.At.After(at) {
		return time.Time{}
	}
	versions, _ := use.Own.Coord.ResolveVersions(ctx, p.Group, p.Sealed.Pin) // after an error, the download reports it
	if len(versions) == 0 {
		return time.Time{}
	}
	oldest := slices.MinFunc(versions, func(a, b share.Indexed) int { return a.At.Compare(b.At) })
	if len(oldest.Silent) > 0 || !oldest.At.Truncate(time.Second).After(at) {
		return time.Time{}
	}
	return oldest.At
}

func restoreSealedPin(ctx context.Context, con *console.Console, use *connect.Session, p share.Indexed, o sealedRestoreFlags) (*api.Done, error) {
	if o.check {
		return checkSealedPin(ctx, con, use, p, share.What{Group: p.Group, Name: p.Name, At: o.at})
	}
	show := con.NewProgress()
	req := connect.RequestSealed(p, o.dir, o.at)
	req.Force = o.force
	got, err := use.Get(ctx, req, nil, show.PrintEvent)
	show.EraseBar()
	if err == nil {
		con.PrintSaved(got, false)
	}
	return got, err
}

// checkSealedPin verifies p, or the version of it that what.At selects.
func checkSealedPin(ctx context.Context, con *console.Console, use *connect.Session, p share.Indexed, what share.What) (*api.Done, error) {
	if !what.At.IsZero() {
		found, err := use.Own.Library.Find(ctx, what, share.FindOptions{})
		if err != nil {
			return nil, err
		}
		if found[0].Sealed() == nil {
			return nil, fault.Errorf(fault.NotFound, "the group no longer has this encrypted pin")
		}
		p = share.Indexed{Name: p.Name, Kind: found[0].Kind, Sealed: found[0].Sealed(), Holders: found[0].Holders, Original: found[0].Original()}
	}
	if err := use.Own.Sealed.Verify(ctx, p, nil); err != nil {
		return nil, err
	}
	h := p.Sealed.Head
	done := api.NewDone(share.Got{Name: p.Name, ID: h.ID, Kind: h.Kind, Size: h.Size, Gaps: use.Own.Library.FetchGaps(ctx, p)})
	con.PrintResult(done,
		"verified  %s  %s, encrypted on %s", human.Name(p.Name, h.Kind), human.Size(h.Size), h.Made.Local().Format(time.DateOnly))
	if !p.IncompleteAt.IsZero() {
		con.PrintNote("the newer version of %s is incomplete on the devices that are online", formatVersionDate(p.IncompleteAt))
	}
	return done, nil
}
