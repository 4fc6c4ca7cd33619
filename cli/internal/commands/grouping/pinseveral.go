package grouping

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/share"
)

// This file has pin with several arguments. They take turns, so that their questions and results do not mix. An argument gives
// up its turn while it waits for its copies, so the members copy all pins at the same time.

// waitingPinsMax limits the open requests to the peer. Further arguments begin when earlier ones have their copies.
const waitingPinsMax = 256

// checkSeveralToPin refuses arguments that would be misread one by one.
func checkSeveralToPin(cmd *cobra.Command, whats []string) error {
	if slices.Contains(whats, console.FromStdin) {
		return console.UsageError(cmd, "- reads a list from standard input, and can't be combined with other arguments")
	}
	if err := console.CheckUnquotedPath(cmd, whats); err != nil {
		return err
	}

	isSearchedFor := func(what string) bool { return !console.PathExists(what) }
	if !slices.ContainsFunc(whats, isSearchedFor) {
		return nil
	}
	if err := console.CheckNoSecretAmong(cmd, whats); err != nil {
		return fault.Of(err).WithHint("if they are names or IDs, pin each with its own command")
	}
	return nil
}

// makeAbsolutePaths returns a path for each argument. A name or an ID gives a missing path, which is never in doubt.
func makeAbsolutePaths(whats []string) []string {
	var here console.WorkingDir
	paths := make([]string, len(whats))
	for i, what := range whats {
		if path, err := here.AbsolutePath(what); err == nil && what != "" { // otherwise its pin fails
			paths[i] = path
		}
	}
	return paths
}

// dropIgnoredPaths returns the arguments without the paths that an exclusion covers, unless the user wants them.
func dropIgnoredPaths(con *console.Console, cmd *cobra.Command, whats []string) ([]string, error) {
	s, err := config.Read(con, cmd)
	if err != nil {
		return nil, err
	}

	paths := makeAbsolutePaths(whats)
	kept, err := con.ChooseWholePaths(cmd.Context(), share.NamedPaths{Paths: paths, Hidden: true, ListShared: connect.NewOverlapLister(con, s)})
	if err != nil {
		return nil, err
	}

	var chosen []string
	for i, what := range whats {
		if _, isKept := kept[paths[i]]; isKept {
			chosen = append(chosen, what)
		}
	}
	return chosen, nil
}

// pinSeveral pins several arguments without --sealed.
func pinSeveral(con *console.Console, cmd *cobra.Command, terms groups.PinRequest, whats []string) error {
	pin := func(ctx context.Context, use pinClient, typed string) (done *groups.Pinned, _ error) {
		req, err := makePinRequest(terms, typed)
		if err != nil {
			return nil, err
		}

		err = con.RunWithOffers(cmd, "Pin", req.What, req.Literal, func(what string, literal bool) (err error) {
			req.What = what
			req.Literal = literal
			done, err = pinOrAsk(ctx, con, use, req, func(e api.Event) { printPinEvent(con, e) })
			return err
		})
		return done, err
	}
	return runAsMember(con, cmd, newSeveralPins(con, whats, terms.Wait, pin).pinUnfinished)
}

// pinFunc pins one argument, and asks its questions.
type pinFunc func(ctx context.Context, use pinClient, what string) (*groups.Pinned, error)

// severalPins is the state of one command.
type severalPins struct {
	whats []string
	waits bool // the requests wait for the copies
	pin   pinFunc

	turn       console.Turn // guards pin and the fields below
	con        *console.Console
	isFinished []bool // for each argument: its result or error was printed
	pinned     int
	failed     int
}

func newSeveralPins(con *console.Console, whats []string, waits bool, pin pinFunc) *severalPins {
	return &severalPins{whats: whats, waits: waits, pin: pin, turn: console.NewTurn(), con: con, isFinished: make([]bool, len(whats))}
}

// pinUnfinished is called again if the daemon stops, and then skips the arguments that have a result.
func (p *severalPins) pinUnfinished(ctx context.Context, use *connect.Session) (fatal error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	var requests errgroup.Group
	requests.SetLimit(waitingPinsMax)
	for i, line := range chainEqualNames(p.whats) {
		if line.after != nil {
			<-line.after // each request ends with ctx
		}

		hasTurn := make(chan struct{})
		requests.Go(func() error {
			defer close(line.done)
			p.turn.Take()
			defer p.turn.Release()
			close(hasTurn)

			if err := p.pinArgument(ctx, use, i); err != nil {
				fatal = cmp.Or(fatal, err)
				cancel()
			}
			return nil
		})
		<-hasTurn
	}
	requests.Wait()

	if !connect.IsDaemonStopped(fatal) {
		p.noteTotals()
	}
	return fatal
}

// pinArgument prints the result of one argument. It returns only errors that affect the other arguments as well.
func (p *severalPins) pinArgument(ctx context.Context, use *connect.Session, i int) (fatal error) {
	if p.isFinished[i] {
		return nil
	}
	if err := ctx.Err(); err != nil {
		return err
	}

	what := p.whats[i]
	done, err := p.pin(ctx, yieldingClient{use: use, con: p.con, turn: p.turn, what: what}, what)
	if err == nil {
		p.pinned++
		p.printResult(use, what, done)
	} else {
		if fatal := reportUnlessFatal(ctx, p.con, what, err); fatal != nil {
			return fatal
		}
		p.failed++
	}

	p.isFinished[i] = true
	return nil
}

func (p *severalPins) printResult(use *connect.Session, what string, done *groups.Pinned) {
	if done.Sealed != nil { // the lines of other arguments have followed its line "pinned"
		p.con.PrintInfo("done    %s", share.Escape(what))
	}
	printPinned(p.con, done, p.waits)
	reportUnreadable(p.con, use, done)
}

func (p *severalPins) noteTotals() {
	all := human.Plural(len(p.whats), "pin")
	if p.failed > 0 {
		p.con.PrintNote("%d of %s failed", p.failed, all)
	}
	if unfinished := len(p.whats) - p.pinned - p.failed; unfinished > 0 {
		p.con.PrintNote("%d of %s did not finish; p2pshare pins shows what is pinned", unfinished, all)
	}
}

// reportUnlessFatal prints the error of one of several arguments. If it affects the others as well, it is returned instead.
func reportUnlessFatal(ctx context.Context, con *console.Console, what string, err error) (fatal error) {
	switch {
	case ctx.Err() != nil && errors.Is(err, errNothingChanged): // the question was interrupted, and earlier changes stay
		return ctx.Err()
	case ctx.Err() != nil || affectsAllRequests(err):
		return err
	}

	con.ReportError(fault.Of(err).About(share.Escape(what), `"`))
	return nil
}

// affectsAllRequests reports whether the further requests of a command would fail like this one.
func affectsAllRequests(err error) bool {
	return fault.Of(err).Code == fault.NoQuorum || connect.IsDaemonStopped(err)
}

// yieldingClient sends the requests of one argument. The caller of Pin has the turn, also in on and after the call. Once the
// pin exists, other arguments get the turn between the events.
type yieldingClient struct {
	use  *connect.Session
	con  *console.Console
	turn console.Turn
	what string
}

func (c yieldingClient) Pin(ctx context.Context, req groups.PinRequest, on func(api.Event)) (*groups.Pinned, error) {
	isWaiting := false
	done, err := c.use.Pin(ctx, req, func(e api.Event) {
		if isWaiting {
			c.turn.Take()
		}

		if progress, ok := e.(*groups.Copied); ok && progress.RoomMade == nil {
			isWaiting = true
			c.con.PrintEventAsNote(e, share.Escape(c.what)+": "+copyProgressText(progress, readMemberNames(c.con)))
		} else {
			on(e)
		}

		if isWaiting {
			c.turn.Release()
		}
	})

	if isWaiting {
		c.turn.Take()
	}
	return done, err
}
