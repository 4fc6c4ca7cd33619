package sharing

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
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

// pathAdder adds the paths of one command, and prints the results.
type pathAdder struct {
	con      *console.Console
	settings *config.Settings
	// pending has the paths without a result, so that the command can continue with another peer if this one stops. Its
	// elements differ only in their paths and their patterns.
	pending     []control.AddRequest
	last        control.Added // the share that was printed last
	count       int           // number of shares that were printed
	unannounced int           // number of added shares that are still being announced
	staysNear   bool          // other networks can't reach them, even by a link
	until       time.Time     // when the last of the shares expires; zero if one of them never does
	notes       []*api.Note   // see printOrHold

	command    string           // see control.AddTerms; empty with --exit
	shared     map[string]bool  // the paths that were added
	lasting    map[string]bool  // those of them that were already shared until rm
	restricted []restrictedPath // the paths about which the user must be asked
	takingName []refusedPath    // the same for names
	elsewhere  []refusedPath    // the same for shares of another network
	private    []string         // the paths that were not added, because they are for the user only
	ownFlags   []string         // the flags that a command must repeat to add a path as this one does
}

// restrictedPath is a request that would drop restrictions of an earlier share.
type restrictedPath struct {
	request control.AddRequest
	soFar   string // describes these restrictions
}

// refusedPath is a request that needs the consent of the user.
type refusedPath struct {
	request control.AddRequest
	refusal *fault.Error
}

// addPending adds all pending paths. An error that affects only one path is printed. An error that also affects the
// remaining paths is returned.
func (p *pathAdder) addPending(ctx context.Context, use *connect.Session) error {
	defer p.notePendingAnnouncements()
	defer p.noteAmbiguousNetwork()
	defer p.printHeldNotes()
	defer p.printHowToGet(use)

	for {
		err := p.sendPending(ctx, use)
		switch {
		case err != nil:
		case len(p.restricted) > 0:
			err = p.askAboutRestrictions(ctx)
		case len(p.takingName) > 0:
			err = p.askAboutName(ctx)
		case len(p.elsewhere) > 0:
			err = p.askAboutNetwork(ctx)
		default:
			p.reportPrivate()
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// askAboutName asks whether the first path whose name is in use gets that name. If so, the path becomes pending again.
func (p *pathAdder) askAboutName(ctx context.Context) error {
	first := p.takingName[0]
	p.takingName = p.takingName[1:]

	question := fmt.Sprintf("%s.\nGive the name to %s? [y/N] ", first.refusal.Message, share.Escape(first.request.Path))
	answer, err := p.con.Ask(ctx, bufio.NewReaderSize(p.con.IO.In, console.AnswerMax), question)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err == nil && console.IsYes(answer):
		first.request.RefuseTakenName = false
		p.pending = append(p.pending, first.request)
	default:
		p.con.ReportError(fault.Errorf(fault.Refused, "%s was not added", share.Escape(first.request.Path)).
			WithHint("share it under another name with --name NAME"))
	}
	return nil
}

// askAboutRestrictions asks once for all paths that have the restrictions of the first one, and makes them pending again.
func (p *pathAdder) askAboutRestrictions(ctx context.Context) error {
	first := p.restricted[0]
	var others []restrictedPath
	for _, r := range p.restricted {
		if r.soFar == first.soFar {
			p.pending = append(p.pending, r.request)
		} else {
			others = append(others, r)
		}
	}
	p.restricted = others

	what := share.Escape(filepath.Base(first.request.Path))
	if len(p.pending) > 1 {
		what += fmt.Sprintf(" and %d more", len(p.pending)-1)
	}
	keep := "Keep that?"
	namesPeople := first.request.Scope.To != "" || len(first.request.To) > 0
	if namesPeople {
		keep = "Keep that in addition to your --to?"
	}
	question := fmt.Sprintf("%s: %s.\n%s [Y/n] ", what, first.soFar, keep)

	answer, _ := p.con.Ask(ctx, bufio.NewReaderSize(p.con.IO.In, console.AnswerMax), question) // only a clear no drops them
	drops := slices.Contains([]string{"n", "no"}, strings.ToLower(answer))

	for i := range p.pending {
		p.pending[i].IfRestricted = control.KeepRestrictions
		p.pending[i].DropRestrictions = drops
		p.pending[i].AddsPeople = namesPeople
	}
	return ctx.Err()
}

// sendPending sends the requests for all pending paths, within --timeout.
func (p *pathAdder) sendPending(ctx context.Context, use *connect.Session) error {
	ctx, cancel := connect.WithTimeout(ctx, p.settings.Timeout)
	defer cancel()

	command := p.command
	if !use.Hello().Temporary {
		command = "" // a daemon takes the shares over
	}
	for i := range p.pending {
		p.pending[i].Command = command
	}

	hasOwnPatterns := func(req control.AddRequest) bool { return !slices.Equal(req.Exclude, p.pending[0].Exclude) }
	if len(p.pending) > 1 && !slices.ContainsFunc(p.pending, hasOwnPatterns) {
		return p.addTogether(ctx, use)
	}

	for len(p.pending) > 0 {
		show := p.con.NewProgress()
		added, err := use.Add(ctx, p.pending[0], func(e api.Event) { p.printOrHold(show, e) })
		show.EraseBar()
		if err := p.reportAdded(ctx, p.pending[0], added, err); err != nil {
			return err
		}
		p.pending = p.pending[1:]
	}
	return nil
}

// addTogether adds all pending paths in one request.
func (p *pathAdder) addTogether(ctx context.Context, use *connect.Session) error {
	con := p.con
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	first := p.pending[0]
	req := control.AddManyRequest{
		Hidden:   first.Hidden,
		Exclude:  first.Exclude,
		Scope:    first.Scope,
		To:       first.To,
		Note:     first.Note,
		Watch:    first.Watch,
		WebPage:  first.WebPage,
		AddTerms: first.AddTerms,
	}
	for _, r := range p.pending {
		req.Paths = append(req.Paths, r.Path)
	}

	show := con.NewProgress()
	defer func() {
		con.More = false
		con.Out.Flush()
		show.EraseBar()
	}()

	var failed error // an error that affects the remaining paths as well
	var added func(line []byte, more bool)
	if con.JSON {
		added = func(line []byte, more bool) {
			if failed == nil && len(p.pending) > 0 {
				con.More = more
				con.BufferEncodedJSON(line)
				con.FlushUnlessMore()
				p.shared[p.pending[0].Path] = true
				p.pending = p.pending[1:]
			}
		}
	}

	_, err := use.AddMany(ctx, req, func(e api.Event, more bool) {
		con.More = more
		o, ok := e.(*control.AddOutcome)
		switch {
		case failed != nil || len(p.pending) == 0:
		case !ok:
			p.printOrHold(show, e)
		default:
			show.EraseBar()
			var err error
			if o.Error != nil {
				err = o.Error
			}
			failed = p.reportAdded(ctx, p.pending[0], o.Added, err)
			if failed != nil {
				cancel()
				return
			}
			p.pending = p.pending[1:]
		}
	}, added)

	isInterrupted := errors.Is(ctx.Err(), context.Canceled)
	if isInterrupted && len(p.pending) == 0 && use.Hello().Temporary { // all results are printed, so Ctrl-C is the normal end
		return failed
	}
	return cmp.Or(failed, err)
}

// reportAdded prints the result or the error of adding one path. If the error also affects the remaining paths, it is
// returned instead.
func (p *pathAdder) reportAdded(ctx context.Context, req control.AddRequest, added *control.Added, err error) (fatal error) {
	con := p.con
	s := p.settings
	switch {
	case err == nil:
		p.last = *added
		p.shared[added.Path] = true
		if !added.EndsWithCommand {
			p.lasting[added.Path] = true
		}
		p.recordExpiry(added.Until)
		p.count++
		p.printAdded(added, req.WebPage != "")
		if added.Count > 0 {
			con.ReportPartial(share.Escape(req.Path), added.Problems, "leave out files with --exclude PATTERN, or in a .p2pignore file", s.PartialOK)
		}
	case ctx.Err() != nil:
		return ctx.Err()
	case connect.IsDaemonStopped(err):
		return err
	case fault.Of(err).Kind == control.KindDropsRestrictions:
		p.restricted = append(p.restricted, restrictedPath{req, fault.Of(err).Message})
	case fault.Of(err).Kind == control.KindNameTaken:
		p.takingName = append(p.takingName, refusedPath{req, fault.Of(err)})
	case fault.Of(err).Kind == control.KindNotServedHere:
		p.elsewhere = append(p.elsewhere, refusedPath{req, fault.Of(err)})
	case fault.Of(err).Kind == control.KindStaysPrivate:
		p.private = append(p.private, req.Path)
	case req.Name == "" && len(req.Mirrors) == 0:
		con.ReportError(console.AddMissingPathHint(req.Path, console.WithHint(err, "share it under another name with --name NAME", fault.Usage)))
	default:
		con.ReportError(err)
	}

	if len(p.pending) > 1 { // those of the last path follow the lines for all paths
		p.printHeldNotes()
	}
	return nil
}

func (p *pathAdder) recordExpiry(until time.Time) {
	isLater := !p.until.IsZero() && until.After(p.until)
	if p.count == 0 || until.IsZero() || isLater {
		p.until = until
	}
}

// printAdded prints a new share.
func (p *pathAdder) printAdded(e *control.Added, wantsWebLink bool) {
	con := p.con
	if con.JSON {
		con.EmitJSON(e)
		return
	}

	who := e.Scope.WhoNamed(func(to peer.ID) string { return con.Devices().PetnameOrName(to) })
	audience := p.settings.DescribeAudience(e.Scope, who)
	if e.HeldBack {
		audience = "another closed network, so it is held back here"
	}
	if con.IsBrief() {
		p.printBriefly(e, audience, wantsWebLink)
	} else {
		p.printInFull(e, audience, wantsWebLink)
	}

	if e.Announced == share.AnnouncedPending {
		p.unannounced++
		p.staysNear = e.Reach == share.LinkNetwork && !e.ViaBootstrap
	}

	if wantsWebLink && e.WebLink == "" {
		con.PrintNote("no link for the web page: browsers can't download this from here now")
	}
	if scripts := share.MixedScripts(string(e.Name)); scripts != nil {
		con.PrintWarning("the name mixes %s letters; others see a warning that it may imitate another name", strings.Join(scripts, ", "))
	}
}

func (p *pathAdder) printInFull(e *control.Added, audience string, wantsWebLink bool) {
	text := fmt.Sprintf("added  %s  %s  %s\nfor    %s\nlink   %s", share.Escape(string(e.Name)), p.con.FormatID(e.ID),
		human.ContentSize(e.Kind, e.Size, e.Files), audience, share.Escape(e.Link))
	if wantsWebLink && e.WebLink != "" {
		text += "\nbrowser  " + e.WebLink
	}
	if reach := reachText(p.con, e); reach != "" {
		text += "\nreach  " + reach
	}
	if !e.Until.IsZero() {
		text += "\nuntil  " + offers.Clock(e.Until, time.Now())
	}

	p.con.PrintRows(text)
	p.con.PrintRemedies(e.Obstacles)
}

// reachText returns from where others can download a new share, or "" if the peer has not reported that.
func reachText(con *console.Console, e *control.Added) string {
	switch {
	case e.Reach == share.LinkAnywhere:
		return human.QualifiedReach("anywhere", e.Reach, e.Obstacles)
	case e.Reach == share.LinkNetwork && con.IsOffline() && e.GoesFar:
		return "on this device, which is on no network"
	case e.Reach == share.LinkNetwork && con.IsOffline():
		return "on the first network that this device joins (it is on none now)"
	case e.ViaBootstrap:
		return human.QualifiedReach(human.ViaBootstrap, e.Reach, e.Obstacles)
	case e.GoesFar:
		return human.QualifiedReach("for now on this network", e.Reach, e.Obstacles)
	case e.Reach == share.LinkNetwork:
		return human.Reach(e.Reach, e.Obstacles)
	}
	return ""
}

// noteAmbiguousNetwork prints a note if "this network" includes others.
func (p *pathAdder) noteAmbiguousNetwork() {
	if len(p.pending) > 0 || p.con.JSON {
		return
	}
	if subnets := p.last.AmbiguousSubnets; len(subnets) > 0 {
		p.con.PrintNote("no router identifies this network, so any network with the addresses %s counts as this one", strings.Join(subnets, " or "))
	}
	if subnets := p.last.Tunnels; len(subnets) > 0 {
		p.con.PrintNote("a VPN or another tunnel is up (%s), and counts as part of this network", strings.Join(subnets, ", "))
	}
}

// notePendingAnnouncements prints a note if new shares can't be found by their names everywhere yet. With --json, each
// result has the field "announced" instead.
func (p *pathAdder) notePendingAnnouncements() {
	if p.unannounced > 0 {
		note := "still announcing " + human.Plural(p.unannounced, "name")
		if !p.staysNear {
			note += "; until then, people on other networks need the link"
		}
		p.con.PrintNote("%s", note)
	}
	p.unannounced = 0
}
