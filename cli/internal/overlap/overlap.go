// Package overlap asks the peer which shared directories lie around the paths of a command, before the command asks its user about
// those paths. The question itself is in package console.
package overlap

import (
	"context"

	"github.com/p2pshare/p2pshare/cli/internal/config"
	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/console"
	"github.com/p2pshare/p2pshare/share"
)

// NewLister returns a value for share.NamedPaths.ListShared. If no peer runs, it opens the data directory, and closes it again.
func NewLister(con *console.Console, s *config.Settings) func(context.Context, []string) ([]share.SharedDir, error) {
	return func(ctx context.Context, dirs []string) (found []share.SharedDir, err error) {
		if client, err := con.Connect(ctx, s.Home); err == nil { // connect.Run would print the notes that the command gets later
			found, err = client.SharedDirs(ctx, dirs)
			client.Close()
			if !connect.IsDaemonStopped(err) {
				return found, err
			}
		}

		err = connect.Run(ctx, con, s, connect.NeedHome, func(ctx context.Context, use *connect.Session) error {
			found, err = use.SharedDirs(ctx, dirs)
			return err
		})
		return found, err
	}
}
