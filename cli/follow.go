package cli

import (
	"context"
	"fmt"
	"strings"

	"github.com/p2pshare/p2pshare/cli/control"
	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/node/osfile"
	"github.com/p2pshare/p2pshare/share"
	"github.com/spf13/cobra"
)

func (a *app) followCommand() *cobra.Command {
	var stop, accept bool
	cmd := &cobra.Command{
		Use:   "follow [WHAT DIR]",
		Short: "Keep a directory as its publisher has it",
		Long: `WHAT is the directory of a publisher (ann/photos) or of a group (@team/photos), or a
link that its publisher has made. DIR gets its files, and then each change: within
seconds while the publisher is connected, and otherwise within ten minutes. Only
differences are downloaded. Without arguments it lists what is followed.

Your own changes are safe. A file that you edited stays, and the new version is saved
beside it. Files that the publisher replaces or deletes are kept for 30 days in
DIR/.p2pshare-old. If more than half of them disappear at once, they stay until you run
follow --accept DIR.

The daemon does this, also after a restart. Without a daemon the command runs until
Ctrl-C.`,
		Example: "  p2pshare follow ann/photos ~/ann-photos\n  p2pshare follow\n  p2pshare follow --stop ~/ann-photos",
		Args: func(cmd *cobra.Command, args []string) error {
			switch {
			case stop && accept:
				return commandUsageError(cmd, "--stop and --accept exclude each other")
			case stop || accept:
				return expectArgs("one DIR", 1, 1)(cmd, args)
			case len(args) == 1:
				return commandUsageError(cmd, "follow needs WHAT and DIR, and got only %s", osfile.Quote(args[0])).WithHint("p2pshare follow ann/photos ~/ann-photos")
			}
			return expectArgs("WHAT and DIR", 0, 2)(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return a.runWithPeer(cmd, needHome, a.listFollowed)
			}
			dir, err := a.expandHome(args[len(args)-1])
			if err == nil {
				dir, err = absolutePath(dir)
			}
			if err != nil {
				return err
			}
			if stop {
				return a.runWithPeer(cmd, needHome, func(ctx context.Context, use *session) error {
					f, err := use.Unfollow(ctx, dir)
					if err == nil && a.printFollowed(f.Followed) {
						a.printNote("%s is not followed any more; its files stay", share.Escape(dir))
					}
					return err
				})
			}
			return a.runFollow(cmd, control.FollowRequest{What: strings.Join(args[:len(args)-1], ""), Dir: dir, Accept: accept})
		},
	}
	cmd.Flags().BoolVar(&stop, "stop", false, "stop following DIR, and keep its files")
	cmd.Flags().BoolVar(&accept, "accept", false, "allow the change about which the state of DIR asks")
	addNetworkFlags(cmd)
	return cmd
}

func (a *app) runFollow(cmd *cobra.Command, req control.FollowRequest) error {
	s, err := a.readSettings(cmd)
	if err != nil {
		return err
	}
	ctx, cancel := withOptionalTimeout(cmd.Context(), s.timeout)
	defer cancel()
	req.Peers, s.ownFolder = s.takePeersForRequest(), req.Dir
	printed := map[string]string{} // the last text about each directory
	return a.runAndStay(ctx, s, &stayingCommand{need: needServing, request: control.StayRequest{Activity: "following a directory"},
		begin: func(ctx context.Context, use *session) error {
			progress := a.newProgress()
			f, err := use.Follow(ctx, req, progress.printEvent)
			progress.eraseBar()
			if err == nil {
				printed[f.Dir] = followedText(f.Followed)
				a.printFollowed(f.Followed)
			}
			return err
		},
		notice: func(context.Context, *session) error {
			a.printNote("following until Ctrl-C; with p2pshare daemon it continues in the background")
			return nil
		},
		watch: func(ctx context.Context, use *session, events <-chan api.Event) error {
			return a.printFollowedChanges(ctx, use, events, printed)
		},
		leave: func(use *session, _ control.Staying) { a.noteFolderContinues(use, "follow", req.Dir) }})
}

// printFollowedChanges prints each change of a followed directory, until the events end. printed has the last text about each
// directory.
func (a *app) printFollowedChanges(ctx context.Context, use *session, events <-chan api.Event, printed map[string]string) error {
	for changed := true; changed; changed = awaitFoldersChanged(events) {
		for f, err := range use.Followed(ctx) {
			if err != nil {
				return err
			}
			before, known := printed[f.Dir]
			if text := followedText(f); !known || f.State != share.FollowUpdating && before != text {
				printed[f.Dir] = text
				if known {
					a.printFollowed(f)
				}
			}
		}
	}
	return nil
}

func (a *app) listFollowed(ctx context.Context, use *session) error {
	none := true
	for f, err := range use.Followed(ctx) {
		if err != nil {
			return err
		}
		none = false
		if a.json {
			a.bufferJSON(f)
		} else {
			a.printInfo("%s", followedText(f))
		}
	}
	if none {
		a.printNote("no directory is followed; p2pshare follow PUBLISHER/NAME DIR begins")
	}
	return nil
}

// printFollowed prints the state of a followed directory, as text or as JSON.
func (a *app) printFollowed(f share.Followed) (asText bool) {
	if a.json {
		a.emitJSON(&control.FollowedDir{Followed: f})
		return false
	}
	a.printInfo("%s", followedText(f))
	for _, p := range f.Problems {
		a.printNote("%s: %s", p.Path, p.Why)
	}
	return true
}

func followedText(f share.Followed) string {
	from := share.ShortPeer(f.Publisher)
	if f.Petname != "" {
		from = string(f.Petname)
	} else if f.Group != "" {
		from = "@" + share.Escape(f.Group)
	}
	state := map[share.FollowState]string{share.FollowCurrent: "up to date", share.FollowUpdating: "updating",
		share.FollowWaiting: "waits: " + f.Problem, share.FollowAsking: "asks: " + f.Problem + "; allow it with --accept"}[f.State]
	if f.State == share.FollowCurrent && f.Problem != "" { // the publisher has not confirmed that this is its current version
		state = f.Problem
	}
	return fmt.Sprintf("follows  %s/%s → %s  %s; %s", from, share.Escape(string(f.Name)), share.Escape(f.Dir), describeSize(share.KindDir, f.Size, f.Files), state)
}
