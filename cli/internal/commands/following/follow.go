// Package following has the command follow.
package following

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/finding"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
)

// FollowCommand returns the command p2pshare follow.
func FollowCommand(con *console.Console) *cobra.Command {
	var stop, accept bool
	cmd := &cobra.Command{
		Use:   "follow [WHAT DIR]",
		Short: "Keep your copy of another device's folder up to date",
		Long: `WHAT is the folder of a publisher (ann/photos) or of a group (@team/photos), or a
link that its publisher has made. DIR gets its files, and then each change: within
seconds while the publisher is connected, and otherwise within ten minutes. Only
differences are downloaded. Without arguments it lists what is followed, and what is
missing, edited or damaged here. The same command again gets the missing files.

Your own changes are safe. A file that you edited stays, and the new version is saved
beside it. Files that the publisher replaces or deletes are kept for 30 days in
DIR/.p2pshare-old. If most files, and at least five, vanish or become empty,
they stay until you run follow --accept DIR. After that, only files that have
been there for 30 days count.

The daemon does this, also after a restart. Without a daemon the command runs until
Ctrl-C.`,
		Example: "  p2pshare follow ann/photos ~/ann-photos\n  p2pshare follow\n  p2pshare follow --stop ~/ann-photos",
		Args: func(cmd *cobra.Command, args []string) error {
			switch {
			case stop && accept:
				return console.UsageError(cmd, "--stop and --accept exclude each other")
			case stop || accept:
				return console.ExpectArgs("one DIR", 1, 1)(cmd, args)
			case len(args) == 1:
				return console.UsageError(cmd, "follow needs WHAT and DIR, and got only %s", osfile.Quote(args[0])).WithHint("p2pshare follow ann/photos ~/ann-photos")
			}
			return console.ExpectArgs("WHAT and DIR", 0, 2)(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return connect.RunCommand(con, cmd, connect.NeedHome, func(ctx context.Context, use *connect.Session) error {
					return listFollowed(ctx, con, use)
				})
			}
			dir, err := con.ExpandHome(args[len(args)-1])
			if err == nil {
				dir, err = console.AbsolutePath(dir)
			}
			if err != nil {
				return err
			}
			if stop {
				return connect.RunCommand(con, cmd, connect.NeedHome, func(ctx context.Context, use *connect.Session) error {
					f, err := use.Unfollow(ctx, dir)
					if err == nil && printFollowed(con, f.Followed) {
						con.PrintNote("%s is not followed any more; its files stay", share.Escape(dir))
					}
					return err
				})
			}
			return runFollow(con, cmd, control.FollowRequest{What: strings.Join(args[:len(args)-1], ""), Dir: dir, Accept: accept})
		},
	}
	cmd.Flags().BoolVar(&stop, "stop", false, "stop following DIR, and keep its files")
	cmd.Flags().BoolVar(&accept, "accept", false, "allow the change about which the state of DIR asks")
	config.AddNetworkFlags(cmd)
	return cmd
}

func runFollow(con *console.Console, cmd *cobra.Command, req control.FollowRequest) error {
	s, err := config.Read(con, cmd)
	if err != nil {
		return err
	}
	ctx, cancel := connect.WithTimeout(cmd.Context(), s.Timeout)
	defer cancel()
	req.Peers = s.TakePeersForRequest()
	s.OwnFolder = req.Dir
	printed := map[string]string{} // the last text about each directory
	return connect.RunAndStay(ctx, con, s, &connect.StayingCommand{
		Need:    connect.NeedServing,
		Request: control.StayRequest{Activity: "following a folder"},
		Begin: func(ctx context.Context, use *connect.Session) error {
			progress := con.NewProgress()
			f, err := use.Follow(ctx, req, progress.PrintEvent)
			progress.EraseBar()
			if err == nil {
				printed[f.Dir] = followedText(f.Followed)
				printFollowed(con, f.Followed)
			}
			return err
		},
		Notice: func(context.Context, *connect.Session) error {
			con.PrintNote("following until Ctrl-C; with p2pshare daemon it continues in the background")
			return nil
		},
		Watch: func(ctx context.Context, use *connect.Session, events <-chan api.Event) error {
			return printFollowedChanges(ctx, con, use, events, printed)
		},
		Leave: func(use *connect.Session) {
			connect.NoteFolderContinues(con, use, "follow", req.Dir)
		}})
}

// printFollowedChanges prints each change of a followed directory, until the events end. printed has the last text about each
// directory.
func printFollowedChanges(ctx context.Context, con *console.Console, use *connect.Session, events <-chan api.Event, printed map[string]string) error {
	for changed := true; changed; changed = connect.AwaitFoldersChanged(events) {
		for f, err := range use.Followed(ctx) {
			if err != nil {
				return err
			}
			before, known := printed[f.Dir]
			if text := followedText(f); !known || (f.State != share.FollowUpdating && before != text) {
				printed[f.Dir] = text
				if known {
					printFollowed(con, f)
				}
			}
		}
	}
	return nil
}

func listFollowed(ctx context.Context, con *console.Console, use *connect.Session) error {
	none := true
	for f, err := range use.Followed(ctx) {
		if err != nil {
			return err
		}
		none = false
		if con.JSON {
			con.BufferJSON(f)
		} else {
			con.PrintRows(followedText(f))
			printFilesHere(con, f)
		}
	}
	if none {
		con.PrintNote("no folder is followed; p2pshare follow PUBLISHER/NAME DIR begins")
	}
	return nil
}

// printFollowed prints the state of a followed directory, as text or as JSON.
func printFollowed(con *console.Console, f share.Followed) (asText bool) {
	if con.JSON {
		con.EmitJSON(&control.FollowedDir{Followed: f})
		return false
	}
	con.PrintRows(followedText(f))
	printFilesHere(con, f)
	for _, p := range f.Problems {
		con.PrintNote("%s: %s", p.Path, p.Why)
	}
	return true
}

// printFilesHere names the files that are not as the publisher has them, and says what the user can do.
func printFilesHere(con *console.Console, f share.Followed) {
	if f.LinkCopies > 0 {
		con.PrintRows(fmt.Sprintf("         symbolic links that were saved as copies: %d", f.LinkCopies))
	}
	for _, found := range control.ExamineFollowedFiles(f) {
		switch {
		case finding.FollowCopies.Is(found) && f.Copies > 1:
			con.PrintRows("         the publisher's versions are beside files that you edited; " + found.Remedy)
			for _, path := range f.CopyPaths {
				con.PrintRows("           " + path)
			}
			if more := int(f.Copies) - len(f.CopyPaths); more > 0 {
				con.PrintRows(fmt.Sprintf("           and %d more", more))
			}
		case finding.FollowFilesKept.Is(found):
			for _, line := range human.FileListLines("kept", "kept", f.KeptPaths, f.Kept) {
				con.PrintRows("         " + line)
			}
			con.PrintRows("         do: " + control.FollowedKeptRemedy)
		case found.Remedy != "":
			con.PrintRows("         " + found.Message + "; " + found.Remedy)
		default:
			con.PrintRows("         " + found.Message)
		}
	}
}

// describeFilesHere counts the files that are not as the publisher has them, as in "2 missing, 1 edited here". It may be empty.
func describeFilesHere(f share.Followed) string {
	var parts []string
	add := func(n int64, state string) {
		if n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", n, state))
		}
	}
	add(f.Missing, "missing")
	add(f.Damaged, "damaged")
	add(f.Edited, "edited")
	if parts == nil {
		return ""
	}
	return strings.Join(parts, ", ") + " here"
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
	switch here := describeFilesHere(f); {
	case here == "":
	case f.State != share.FollowCurrent || f.Problem != "":
		state = here + "; " + state
	case f.Missing+f.Damaged > 0:
		state = here
	default:
		state += ", except for " + here
	}
	return fmt.Sprintf("follows  %s/%s → %s  %s; %s", from, share.Escape(string(f.Name)), share.Escape(f.Dir),
		human.ContentSize(share.KindDir, f.Size, f.Files), state)
}
