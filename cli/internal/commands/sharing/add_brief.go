package sharing

import (
	"fmt"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/offers"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/share"
)

// printBriefly prints a new share in one line. The link follows if the name may not be enough to find the share.
func (p *pathAdder) printBriefly(e *control.Added, audience string, wantsWebLink bool) {
	p.con.PrintInfo("added   %s  %s, for %s", human.Name(e.Name, e.Kind), human.ContentSize(e.Kind, e.Size, e.Files), audience)
	if isRestricted(e) {
		p.con.PrintRows("get it  " + human.GetCommand(nil, fault.QuoteForShell(e.Link))) // a link has its own addresses
	} else if e.Reach == share.LinkAnywhere || e.Announced == share.AnnouncedPending {
		p.con.PrintInfo("link    %s", share.Escape(e.Link))
	}
	if wantsWebLink && e.WebLink != "" {
		p.con.PrintInfo("browser  %s", e.WebLink)
	}
}

// printOrHold prints an event of a request. In brief output a note waits for printHeldNotes, so that the result comes first.
func (p *pathAdder) printOrHold(show *console.Progress, e api.Event) {
	if p.printIfKept(show, e) {
		return
	}
	if note, ok := e.(*api.Note); ok && p.con.IsBrief() {
		p.notes = append(p.notes, note)
		return
	}
	show.PrintEvent(e)
}

func (p *pathAdder) printHeldNotes() {
	for _, note := range p.notes {
		p.con.Out.Flush()
		p.con.NewProgress().PrintEvent(note)
	}
	p.notes = nil
}

func isRestricted(e *control.Added) bool { return e.Scope.To != "" || e.Scope.Unlisted }

// printHowToGet ends brief output with the lines that are the same for all new shares.
func (p *pathAdder) printHowToGet(use *connect.Session) {
	con := p.con
	hello := use.Hello()
	e := &p.last
	if !con.IsBrief() || p.count == 0 || len(p.pending) > 0 || e.HeldBack {
		return
	}
	hasFailed := con.ExitCode != fault.Done && con.ExitCode != fault.Partial
	if !hello.ServesShares() && (!p.settings.Stays || hasFailed) {
		con.PrintNote("nobody can download this yet; p2pshare daemon shares it")
		return
	}
	switch {
	case isRestricted(e): // each share has its own command
	case p.count == 1:
		con.PrintInfo("get it  %s", human.GetCommand(e.Flags, human.NameArgument(string(e.Name))))
	default:
		con.PrintInfo("get it  %s", human.GetCommand(e.Flags, "NAME"))
	}
	until := fmt.Sprintf("process %d ends", hello.PID)
	if !hello.Temporary {
		until = con.OutStyle().Bold("p2pshare rm NAME")
	} else if p.settings.Stays && !hasFailed {
		until = "Ctrl-C"
	}
	if hello.Temporary && len(p.lasting) > 0 {
		until += "; what you have added earlier also returns with a daemon, until " + con.OutStyle().Bold("p2pshare rm NAME")
	}
	if !e.Until.IsZero() {
		until = offers.Clock(e.Until, time.Now()) + " or " + until
	}
	switch reach := reachText(p.con, e); {
	case reach == "":
		con.PrintInfo("until   %s", until)
	case human.IsUnhindered(e.Obstacles):
		con.PrintInfo("reach   %s, until %s", reach, until)
	default:
		con.PrintInfo("reach   %s\nuntil   %s", reach, until)
		con.PrintRemedies(e.Obstacles)
	}
}
