package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/cli/control"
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
		if l.Scope.To == "" && !skip(l) {
			if count++; count <= sharesNamed {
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

// noteEarlierShares names the public shares that a peer serves, except those at the given absolute paths.
func (a *app) noteEarlierShares(ctx context.Context, use *session, except map[string]bool) error {
	if a.quiet {
		return nil
	}
	far := false
	names, err := namePublicShares(ctx, use.Client, func(l control.Listed) bool {
		far = far || !except[l.Path] && l.Scope.To == "" && !l.Scope.LANOnly
		return except[l.Path]
	})
	if s := use.settings; far && (s.ipfs || len(s.bootstrap) > 0 || s.router == node.RouterAlways) {
		names += "; also to other networks"
	}
	if names != "" {
		a.printNote("this peer also shares what was added earlier: %s; p2pshare ls lists it, and p2pshare rm NAME stops sharing it", names)
	}
	return err
}

// noteLastingFolders names the folders that a peer syncs or follows, except the one at the path own. Every peer that serves does
// this work, also for a command that is about something else.
func (a *app) noteLastingFolders(library *share.Library, own string) {
	note := func(verb, command string, dirs []string) {
		if dirs = slices.DeleteFunc(dirs, func(dir string) bool { return dir == own }); len(dirs) == 0 {
			return
		}
		what := a.tildePathText(dirs[0])
		if len(dirs) > 1 {
			what += fmt.Sprintf(" and %d more", len(dirs)-1)
		}
		a.printNote("this peer also %s %s; p2pshare %s --stop DIR ends that", verb, what, command)
	}
	var synced, followed []string
	for _, f := range library.Syncing() {
		if isDir(f.Dir) && !errors.Is(f.Err, share.ErrRefused) { // a folder that is gone may have moved to own
			synced = append(synced, f.Dir)
		}
	}
	for _, f := range library.Following() {
		followed = append(followed, f.Dir)
	}
	note("syncs", "sync", synced)
	note("follows", "follow", followed)
}

// noteFolderContinues prints what becomes of a synced or followed folder when its command ends.
func (a *app) noteFolderContinues(use *session, command, dir string) {
	when := "when daemon, ui, add, send or another such command runs"
	if use.own == nil {
		when = fmt.Sprintf("in process %d, which runs another command", use.Hello().PID)
	}
	a.printNote("this continues %s; p2pshare %s --stop %s ends it", when, command, a.folderArgument(dir))
}

// noteSharesRemain prints what becomes of the shares when a command that has served them ends. name is the share that the
// command has added, or "" if there are several.
func (a *app) noteSharesRemain(last control.Staying, name share.Name) {
	what, rm := "these files", "NAME"
	if name != "" {
		what, rm = share.Escape(string(name)), quoteForShell(string(name))
		if strings.HasPrefix(string(name), "-") {
			rm = "-- " + rm
		}
	}
	if last.Sharers > 1 {
		a.printNote("another command, add or ui, still shares %s; p2pshare rm %s stops that", what, rm)
		return
	}
	a.printNote("not shared any more; add, daemon, bootstrap and ui would share %s again, unless you run p2pshare rm %s", what, rm)
}

// joinIPFSForCommand makes the running peer join the IPFS network for one command. The shares of that peer are not
// announced there, but strangers can then connect to it, so the public ones are named.
func (a *app) joinIPFSForCommand(ctx context.Context, client *control.Client, req control.IPFSRequest) error {
	if a.ipfsObstacle != nil {
		return a.ipfsObstacle
	}
	before, err := client.SwitchIPFS(ctx, control.IPFSRequest{})
	if err != nil || before.On && req.On == nil {
		return err
	}
	if _, err := client.SwitchIPFS(ctx, req); err != nil {
		return err
	}
	if hello := client.Hello(); !before.On && req.On == nil && hello.ServesShares() {
		if names, _ := namePublicShares(ctx, client, func(l control.Listed) bool { return l.Scope.LANOnly }); names != "" { // the peer has joined, so ignore the error
			a.printNote("until process %d ends, people on the internet who learn its address can also download %s", hello.PID, names)
		}
	}
	return nil
}
