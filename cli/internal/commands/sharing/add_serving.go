package sharing

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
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

// servingPrinter prints what happens while add serves files: a line for each finished upload and each change, and on a
// terminal also the progress of current uploads.
type servingPrinter struct {
	con      *console.Console
	progress *console.Progress
	devices  human.Devices
	reach    share.LinkReach // as it was printed; empty: changes are not printed
	shared   map[string]bool // the paths that the command has added, until they are removed

	sending string        // the line about the running uploads; empty: there is none
	crowds  []share.Crowd // of the last event
}

// expiryNoticeMax is how long add waits for the peer to report that its shares have expired.
const expiryNoticeMax = 2 * time.Second

// printEvents prints the events of POST /stay until the channel is closed. If the shares expire at the time until, it ends
// the command then.
func (p *servingPrinter) printEvents(events <-chan api.Event, until time.Time) error {
	defer p.progress.EraseBar()
	var expired <-chan time.Time
	if !until.IsZero() {
		expired = time.After(time.Until(until) + expiryNoticeMax)
	}
	for {
		select {
		case <-expired:
			return connect.ErrNothingToStayFor
		case e, open := <-events:
			if !open {
				return nil
			}
			if p.printEvent(e) {
				return connect.ErrNothingToStayFor
			}
		}
	}
}

func (p *servingPrinter) printEvent(e api.Event) (hasLastExpired bool) {
	switch e := e.(type) {
	case *control.Changed:
		p.progress.EraseBar()
		printShareChange(p.con, e)
	case *control.StateChanged:
		p.progress.EraseBar()
		connect.NoteStateChange(p.con, e)
		state := share.State(e.State)
		if state == share.StateRemoved || state == share.StateExpired {
			delete(p.shared, e.Path)
		}
		return state == share.StateExpired && len(p.shared) == 0
	case *control.Emptied:
		p.progress.EraseBar()
		clear(p.shared)
		p.con.PrintNote("nothing is shared any more: Ctrl-C ends this command")
	case *control.ReachQuestionsNow:
		p.progress.EraseBar()
		connect.NoteReachQuestions(p.con, e.Questions)
	case *offers.Reach:
		p.printReach(e.Reach)
	case *control.Uploads:
		if !p.con.JSON && !p.con.Quiet {
			p.printUploads(e)
		}
	case *control.Crowds:
		p.printCrowds(e)
	}
	return false
}

func (p *servingPrinter) printReach(now share.LinkReach) {
	if p.reach == "" || p.reach == now {
		return
	}
	p.progress.EraseBar()
	p.reach = now
	if now == share.LinkAnywhere {
		p.con.PrintNote("the files can now be downloaded from anywhere")
	} else {
		p.con.PrintNote("the files can now be downloaded on this network only")
	}
}

func (p *servingPrinter) printUploads(e *control.Uploads) {
	for _, u := range e.Ended {
		if u.Looked && u.FromOthers == 0 {
			continue
		}
		p.devices = p.con.Devices() // the device may be new
		p.progress.EraseBar()
		p.con.PrintOnStderr("sent     %s%s", p.describeUpload(u), human.FromOthers(u.FromOthers))
	}
	p.sending = p.describeRunning(e.Running)
	p.drawStatus()
}

func (p *servingPrinter) describeRunning(running []control.PeerUpload) string {
	if len(running) == 0 {
		return ""
	}

	largest := running[0]
	line := "sending  " + p.describeUpload(largest)
	if len(running) > 1 {
		line = fmt.Sprintf("sending to %s: %s", human.Plural(len(running), "device"), p.describeUpload(largest))
	}
	if largest.Rate > 0 {
		line += ", " + human.Size(largest.Rate) + "/s"
	}
	return line
}

// printCrowds leaves a line on the screen when the last download of a share has ended. Without a terminal, it also prints when the
// user can leave, and when that no longer holds.
func (p *servingPrinter) printCrowds(e *control.Crowds) {
	earlier := p.crowds
	p.crowds = e.Crowds
	if p.con.Quiet {
		return
	}

	for _, c := range e.Crowds {
		var was share.Crowd
		if i := slices.IndexFunc(earlier, func(old share.Crowd) bool { return old.Path == c.Path && old.ID == c.ID }); i >= 0 {
			was = earlier[i]
		}
		hasNewCounts := c.Devices != was.Devices || c.Have != was.Have || c.Downloading != was.Downloading
		hasNewAdvice := c.CanLeave != was.CanLeave
		hasTakenPart := c.Devices == 1 && c.Have == 0 && p.con.IsBrief() // the line of its upload says all
		hasEnded := hasNewCounts && c.Downloading == 0 && !hasTakenPart

		switch {
		case p.con.JSON && (hasNewCounts || hasNewAdvice):
			p.con.EmitJSON(struct {
				Event string `json:"event"`
				share.Crowd
			}{"crowd", c})
		case !p.con.JSON && (hasEnded || (hasNewAdvice && p.progress.Width == nil)):
			p.progress.EraseBar()
			p.con.PrintOnStderr("%s", human.Crowd(c))
		}
	}

	if !p.con.JSON {
		p.drawStatus()
	}
}

// drawStatus shows a crowd of several devices in place of the uploads. Of several crowds, one that needs this device comes first.
func (p *servingPrinter) drawStatus() {
	if p.progress.Width == nil {
		return
	}

	line := p.sending
	width := p.progress.Width() - 1
	running := slices.DeleteFunc(slices.Clone(p.crowds), func(c share.Crowd) bool { return c.Downloading == 0 })
	if len(running) > 0 {
		shown := running[max(0, slices.IndexFunc(running, func(c share.Crowd) bool { return !c.CanLeave }))]
		if shown.Devices > 1 {
			line = human.FitCrowd(shown, width)
		}
	}

	if line == "" {
		p.progress.EraseBar()
		return
	}
	p.progress.DrawBar(human.Clip(line, width))
}

func (p *servingPrinter) describeUpload(u control.PeerUpload) string {
	what := cmp.Or(share.Escape(string(u.Name)), u.ID.Short())
	whole := u.Size
	if u.Contents > 1 && !u.Looked { // the peer downloads a directory, or several shares
		what = cmp.Or(share.Escape(string(u.Share)), "several files")
		whole = u.ShareSize
	}

	much := human.Size(u.Bytes)
	switch {
	case u.Looked && u.FromOthers > 0:
		much = "none of its data"
	case u.Bytes < whole && !u.Looked:
		much += " of " + human.Size(whole)
	}

	to := p.devices.PeerWithID(u.Peer, u.Alias)
	if to == u.Peer.String() {
		to = share.ShortPeer(u.Peer)
	}
	return fmt.Sprintf("%s, %s, to %s", what, much, to)
}

func printShareChange(con *console.Console, e *control.Changed) {
	switch {
	case con.JSON:
		con.EmitJSON(e)
	case e.Problem != "":
		con.PrintNote("%s was not updated: %s", share.Escape(string(e.Name)), e.Problem)
	default:
		if e.ID != e.Was {
			con.PrintInfo("changed  %s  %s  %s, %s read", share.Escape(string(e.Name)), con.FormatID(e.ID),
				human.ContentSize(e.Kind, e.Size, e.Files), human.Size(e.Hashed))
		}
		if e.Count > 0 {
			con.PrintNote("%s: %s", share.Escape(string(e.Name)), human.Problems(e.Problems, human.ProblemsShown))
		}
	}
}

// noteEnd is called after Ctrl-C. It names the shares that don't end there, because they were added earlier.
func (p *pathAdder) noteEnd() {
	lasting := slices.DeleteFunc(slices.Sorted(maps.Keys(p.lasting)), func(path string) bool { return !p.shared[path] })
	if len(lasting) == 0 {
		if len(p.shared) > 0 {
			p.con.PrintNote("this command has stopped sharing")
		}
		return
	}

	what := p.con.TildePath(lasting[0])
	rm := fault.QuoteForShell(lasting[0])
	if len(lasting) > 1 {
		what += fmt.Sprintf(" and %d more", len(lasting)-1)
		rm = "PATH"
	}
	p.con.PrintNote("this command has stopped sharing; a daemon shares %s again, as you have chosen earlier; to end that: p2pshare rm %s", what, rm)
}
