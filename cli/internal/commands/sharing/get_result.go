package sharing

import (
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/jobs"
	"github.com/p2pshare/p2pshare/cli/internal/control/offers"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
)

const unsharedLine = "unshared  others can't download it from you"

// printDownload prints the result of a download, and whether others can now download it from this peer.
func printDownload(con *console.Console, s *config.Settings, req jobs.GetRequest, d *api.Done, use *connect.Session) {
	peerServes := use.Hello().ServesShares()
	con.PrintSaved(d, req.Stream)
	isExact := d.ProblemCount == 0 && d.Edited.Count == 0 // otherwise the directory has another ID, and is not re-shared
	if req.Stream || con.JSON || !isExact {
		return
	}

	if !con.IsBrief() {
		con.PrintInfo("verified  %s", con.FormatID(d.ID))
	}
	explainsOwnShare := con.IsBrief() && d.OwnShare
	if explainsOwnShare {
		con.PrintNote("this is your own share; to act as a second device, add --home FOLDER")
	}

	// Earlier versions of the daemon do not report what they share, so a missing d.Shared proves nothing.
	isSurelyUnshared := !peerServes || req.NoServe || req.Path != "" || len(req.Include)+len(req.Exclude) > 0
	switch {
	case explainsOwnShare && (d.Already || d.Kept): // nothing more is shared than before
	case d.Kept:
		con.PrintInfo("kept      for you only; p2pshare add %s --drop-restrictions shares it with everybody", fault.QuoteForShell(console.RelativePath(d.Path)))
	case d.Shared != nil && !peerServes && !req.PassOn:
		con.PrintInfo("unshared  for now; add, daemon, bootstrap and ui would share it with %s", describePassingOn(s, req, d))
	case d.Shared != nil && con.IsBrief():
		con.PrintInfo("shared    with %s; --no-serve prevents that", describePassingOn(s, req, d))
	case d.Shared != nil:
		con.PrintInfo("shared    with %s", describePassingOn(s, req, d))
	case con.IsBrief(): // people expect that a download is not shared
	case isSurelyUnshared && !mayStay(use):
		con.PrintInfo(unsharedLine)
	}
}

// describePassingOn returns who can get a download from this peer, where, and until when.
func describePassingOn(s *config.Settings, req jobs.GetRequest, d *api.Done) string {
	who := "devices"
	if req.PassOn && d.Shared.Public() {
		who = "everybody"
	}
	if d.SharedNearby || d.Shared.LANOnly {
		who += " on this network"
	}
	if d.Shared.ByID {
		who += " that know its ID"
	} else if d.Shared.ByLink {
		who += " that have its link"
	} else if d.Shared.Unlisted || !req.PassOn {
		who += " that know its name or ID"
	}
	if d.Shared.To != "" { // the user has shared that path before
		who = d.Shared.Who()
	}

	if !d.SharedUntil.IsZero() {
		who += ", until " + offers.Clock(d.SharedUntil, time.Now())
	}
	return s.DescribeAudience(*d.Shared, who)
}
