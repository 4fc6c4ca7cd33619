package syncing

import (
	"cmp"
	"context"
	"slices"
	"strings"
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

// invitationEvery is how often a folder with an open code is checked. No event reports where the code works, or that it
// has expired.
const invitationEvery = 500 * time.Millisecond

// joinMax is how long the command waits for a new device after the code has disappeared. A device uses up the code before it
// is listed.
const joinMax = 2 * time.Second

// folderWatcher prints what happens to the synced folders after a request.
type folderWatcher struct {
	con     *console.Console
	use     *connect.Session
	invited *control.SyncedDir // the folder for which the command has made a code; nil: there is no code, or no longer
	endedAt time.Time          // when that code was first missing
	exits   bool               // the command prints the state of its folder once, at its end

	shown    map[string]*control.SyncedDir // the folders at the last check, by their paths
	printed  map[string]string             // the last text about each of them
	lines    <-chan string                 // the lines that the user types; nil unless i is offered
	isAsking bool                          // the next line says whether to save the setting internet
}

// awaitDevice prints the news of a daemon's folders while the code is open. It does so only on a terminal.
func (w *folderWatcher) awaitDevice(ctx context.Context, use *connect.Session) error {
	if !w.isOnTerminal() || w.invited == nil {
		return nil
	}
	w.con.PrintNote("waiting for the other device; after Ctrl-C the code still works")
	err := w.watchFoldersAndInput(ctx, use, nil)
	if connect.IsDaemonStopped(err) {
		return fault.Errorf(fault.Failed, "the running p2pshare stopped").WithHint("the folder is synced again when p2pshare daemon runs")
	}
	return err
}

func (w *folderWatcher) isOnTerminal() bool {
	return w.con.IsInteractive() && console.IsTerminal(w.con.IO.Out)
}

// presentReach prints where the code works. If the user has not chosen how to find peers on other networks, it also
// says how to reach them. On a terminal that is the line i, so it starts reading lines.
func (w *folderWatcher) presentReach(ctx context.Context) {
	text := human.Reach(w.invited.Reach, w.invited.Obstacles)
	con := w.con
	if now, err := w.use.SwitchIPFS(ctx, control.IPFSRequest{}); err == nil && now.Ask && w.use.Settings.LacksWANChoice() {
		if w.isOnTerminal() && console.PrepareReading(con.IO.In) {
			w.lines = console.ReadLines(con.IO.In)
			text += ". Type i and Enter for a device elsewhere"
		} else {
			text += "; a device elsewhere needs the setting internet: p2pshare help syncing"
		}
	}
	con.PrintInfo("reach     %s", text)
	con.PrintRemedies(w.invited.Obstacles)
}

// watchFoldersAndInput prints changes of the synced folders until ctx ends. If events is nil, it ends with the code.
func (w *folderWatcher) watchFoldersAndInput(ctx context.Context, use *connect.Session, events <-chan api.Event) error {
	for w.use = use; ctx.Err() == nil; {
		dirs, err := readSynced(ctx, w.use)
		if err != nil {
			return err
		}
		for _, d := range dirs {
			w.printFolder(d)
		}
		var again <-chan time.Time
		if w.printInvitationNews(dirs) {
			again = time.After(invitationEvery)
		} else if events == nil {
			return nil
		}
		select {
		case <-events:
		case <-again:
		case line := <-w.lines:
			w.handleLine(ctx, line)
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

// printFolder prints the devices that have joined or left a folder, and its state if that has changed.
func (w *folderWatcher) printFolder(d *control.SyncedDir) {
	con := w.con
	before := w.shown[d.Dir]
	w.shown[d.Dir] = d
	describe := func(d *control.SyncedDir) string {
		return stateLine(con, d, false) + strings.Join(attentionLines(con, d), "\n")
	}
	before = cmp.Or(before, d)
	if w.printed[d.Dir] == "" {
		w.printed[d.Dir] = describe(before)
	}
	for _, name := range devicesOnlyIn(d, before) {
		con.PrintInfo("joined    %s with %s", con.TildePath(d.Dir), name)
	}
	for _, name := range devicesOnlyIn(before, d) {
		con.PrintInfo("left      %s no longer syncs %s", name, con.TildePath(d.Dir))
	}
	printsStates := w.use.Hello().Temporary && !w.exits
	if text := describe(d); printsStates && d.State != share.FollowUpdating && text != w.printed[d.Dir] {
		w.printed[d.Dir] = text
		printSynced(con, d, stateLine(con, d, false))
	}
}

// devicesOnlyIn returns the names of the devices that d has, and other has not.
func devicesOnlyIn(d, other *control.SyncedDir) (names []string) {
	for _, device := range d.Devices {
		if !slices.ContainsFunc(other.Devices, func(o share.SyncedDevice) bool { return o.Peer == device.Peer }) {
			names = append(names, device.Name)
		}
	}
	return names
}

// printInvitationNews prints the news about the code of this command, and reports whether that code is still open.
func (w *folderWatcher) printInvitationNews(dirs []*control.SyncedDir) (stillOpen bool) {
	con := w.con
	before := w.invited
	if before == nil {
		return false
	}
	i := slices.IndexFunc(dirs, func(d *control.SyncedDir) bool { return d.Dir == before.Dir })
	switch {
	case i >= 0 && len(devicesOnlyIn(dirs[i], before)) > 0:
	case i < 0 || (dirs[i].Code != before.Code && !dirs[i].Expires.After(before.Expires)): // a later code hides this one
		w.endedAt = cmp.Or(w.endedAt, time.Now())
		if time.Since(w.endedAt) < joinMax {
			return true
		}
		con.PrintNote("the code works no longer; p2pshare sync %s makes another one", con.FolderArgument(before.Dir))
	default:
		now := *dirs[i]
		now.Code = before.Code
		now.Expires = before.Expires
		now.Devices = before.Devices
		w.invited = &now
		if now.CodeProblem != "" && now.CodeProblem != before.CodeProblem {
			warning := offers.MeetingWarning(now.CodeProblem, now.CodeProblemKey)
			con.PrintEventAsWarning(warning, warning.Message)
		}
		if now.Reach != before.Reach || !slices.EqualFunc(now.Obstacles, before.Obstacles, api.SameObstacle) {
			con.PrintInfo("reach     %s", human.Reach(now.Reach, now.Obstacles))
			con.PrintRemedies(now.Obstacles)
		}
		return true
	}
	w.invited = nil
	w.lines = nil
	return false
}

// handleLine asks for consent after the line i, and takes the next line as the answer.
func (w *folderWatcher) handleLine(ctx context.Context, line string) {
	wasAsking := w.isAsking
	w.isAsking = connect.AsksForInternet(line)

	switch {
	case w.isAsking:
		w.con.PrintOnStderr("Go to the internet, now and from now on? That saves the setting internet = true.\n%s [y/N]", connect.IPFSConsequences)
	case wasAsking && console.IsYes(line):
		w.joinIPFSPermanently(ctx)
	case wasAsking:
		w.con.PrintNote("the code works only on this network")
	}
}

// joinIPFSPermanently joins the IPFS network, and saves the setting, because the devices must also meet
// after a restart.
func (w *folderWatcher) joinIPFSPermanently(ctx context.Context) {
	w.lines = nil
	w.con.PrintInfo("reach     on this network; entering the networks of IPFS and BitTorrent")
	if err := connect.JoinIPFS(ctx, w.con, w.use, control.IPFSRequest{Now: true, Mainline: true, On: new(true)}); err != nil && ctx.Err() == nil {
		w.con.PrintWarning("%s", fault.Of(err).Message)
	}
}
