package connect

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

// Shares, synced folders and followed folders are recorded until the user removes them. So a command can serve files that its
// user has forgotten. These notes name them.

// namePublicShares names at most sharesNamed shares. It counts at most sharesCounted, because listing a share reads its
// state from the disk.
const (
	sharesNamed   = 3
	sharesCounted = 1000
)

// namePublicShares returns the names of the shares that are not limited to certain people, or "" if there are none. It
// leaves out those for which skip returns true.
func namePublicShares(ctx context.Context, client *control.Client, skip func(control.Listed) bool) (string, error) {
	var named []string
	count := 0
	for l, err := range client.Shares(ctx) {
		if err != nil {
			return "", err
		}
		isOwnPublic := l.Scope.To == "" && !l.Download
		if l.Standing.IsServed() && isOwnPublic && !skip(l) {
			count++
			if count <= sharesNamed {
				named = append(named, share.Escape(l.Name))
			}
		}
		if count == sharesCounted {
			return fmt.Sprintf("%s and at least %d more", strings.Join(named, ", "), count-len(named)), nil
		}
	}
	if count > len(named) {
		return fmt.Sprintf("%s and %d more", strings.Join(named, ", "), count-len(named)), nil
	}
	return strings.Join(named, ", "), nil
}

func staysNear(l control.Listed) bool { return l.Scope.LANOnly || l.Standing == share.StandingNearby }

// NoteEarlierShares names the public shares that a peer serves, except those at the given absolute paths.
func NoteEarlierShares(ctx context.Context, con *console.Console, use *Session, except map[string]bool) error {
	if con.Quiet {
		return nil
	}
	far := false
	names, err := namePublicShares(ctx, use.Client, func(l control.Listed) bool {
		far = far || (!except[l.Path] && !staysNear(l))
		return except[l.Path]
	})
	if s := use.Settings; far && (s.IPFS || len(s.Bootstrap) > 0 || s.Router == node.RouterAlways) {
		limit := "lan only"
		if con.IsBrief() {
			limit = "local network only"
		}
		names += fmt.Sprintf("; also to other networks, unless ls says %q", limit)
	}
	if names != "" {
		con.PrintNote("this device also shares what was added earlier: %s; p2pshare ls lists it, and p2pshare rm NAME stops sharing it", names)
	}
	return err
}

// NoteLastingFolders names the folders that a peer syncs or follows, except the one at the path own. Every peer that serves does
// this work, also for a command that is about something else.
func NoteLastingFolders(con *console.Console, library *share.Library, own string) {
	var synced, followed []string
	for _, f := range library.Syncing() {
		if console.IsDir(f.Dir) && !errors.Is(f.Err, share.ErrRefused) { // a folder that is gone may have moved to own
			synced = append(synced, f.Dir)
		}
	}
	for _, f := range library.Following() {
		followed = append(followed, f.Dir)
	}
	noteFolders(con, "sync", synced, own)
	noteFolders(con, "follow", followed, own)
}

// noteFolders names the folders of the command sync or follow, except the one at the path own.
func noteFolders(con *console.Console, command string, dirs []string, own string) {
	dirs = slices.DeleteFunc(dirs, func(dir string) bool { return share.Contains(dir, own) })
	if len(dirs) == 0 {
		return
	}
	what := con.TildePath(dirs[0])
	if len(dirs) > 1 {
		what += fmt.Sprintf(" and %d more", len(dirs)-1)
	}
	con.PrintNote("this device also %ss %s; p2pshare %s --stop DIR ends that", command, what, command)
}

// NoteDaemonsWork prints NoteEarlierShares and NoteLastingFolders for a daemon that has no terminal of its own. A failure is
// only logged, because the daemon runs all the same.
func NoteDaemonsWork(ctx context.Context, con *console.Console, s *config.Settings, client *control.Client) {
	failure := NoteEarlierShares(ctx, con, &Session{Client: client, Settings: s}, nil)

	var synced, followed []string
	for f, err := range client.Synced(ctx) {
		failure = errors.Join(failure, err)
		if err == nil && console.IsDir(f.Dir) {
			synced = append(synced, f.Dir)
		}
	}
	for f, err := range client.Followed(ctx) {
		failure = errors.Join(failure, err)
		if err == nil {
			followed = append(followed, f.Dir)
		}
	}
	noteFolders(con, "sync", synced, "")
	noteFolders(con, "follow", followed, "")

	if failure != nil {
		con.Logger().Warn("listing the shares and folders failed", "err", failure)
	}
}

// NoteFolderContinues prints what becomes of a synced or followed folder when its command ends.
func NoteFolderContinues(con *console.Console, use *Session, command, dir string) {
	when := "when daemon, ui, add, send or another such command runs"
	if use.Own == nil {
		when = fmt.Sprintf("in process %d, which runs another command", use.Hello().PID)
	}
	con.PrintNote("this continues %s; p2pshare %s --stop %s ends it", when, command, con.FolderArgument(dir))
}

// PrintServingNotice prints that the command serves files until Ctrl-C.
func PrintServingNotice(ctx context.Context, con *console.Console, use *Session) error {
	ready := &control.Ready{PeerID: use.Hello().PeerID, Addrs: use.Hello().Addrs}
	if use.Own != nil {
		ready = use.Own.ReadyEvent()
	} else if con.JSON {
		st, err := use.Status(ctx)
		if err != nil {
			return err
		}
		ready.Addrs = st.Addrs
		ready.API = st.API
	}
	con.PrintResult(ready, "serving%s until Ctrl-C", con.Detail(" as %s", ready.PeerID))
	return nil
}

// NoteBrokenTrustBook warns if the trust book in the data directory home is so damaged that a peer stops all transfers.
func NoteBrokenTrustBook(con *console.Console, home string) {
	if err := share.CheckTrust(home); errors.Is(err, share.ErrBadBook) {
		con.PrintWarning("this device stops all transfers: %s; %s", fault.OneLine(err.Error()), fault.Of(err).Hint)
	}
}

// NoteStateChange prints that a share has ended, or that its files have changed, and what the user can do.
func NoteStateChange(con *console.Console, e *control.StateChanged) {
	const remedy = "add it again to share the new version, with --watch for later ones too"
	name := share.Escape(string(e.Name))
	switch state := share.State(e.State); {
	case con.JSON:
		con.EmitJSON(e)
	case state == share.StateRemoved:
		con.PrintNote("%s was removed, and is no longer shared", name)
	case state == share.StateExpired:
		con.PrintNote("%s has expired, and is no longer shared", name)
	case state == share.StateMissing:
		con.PrintNote("%s is no longer at %s, so nobody can download it; put it back, or add its new path", name, con.TildePath(e.Path))
	case e.Count > 0:
		con.PrintNote("%s: %s; %s", name, human.Problems(e.Problems, 1), remedy)
	case state == share.StateModified:
		con.PrintNote("%s was changed, so nobody can download it; %s", name, remedy)
	default:
		con.PrintNote("%s is back, and can be downloaded again", name)
	}
}
