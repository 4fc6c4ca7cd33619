package connect

import (
	"context"

	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/share"
)

// NewOverlapLister returns a value for share.NamedPaths.ListShared, which asks the peer for the shared directories around some paths.
// If no peer runs, it opens the data directory, and closes it again.
func NewOverlapLister(con *console.Console, s *config.Settings) func(context.Context, []string) ([]share.SharedDir, error) {
	return func(ctx context.Context, dirs []string) (found []share.SharedDir, err error) {
		if client, err := con.Connect(ctx, s.Home); err == nil { // Run would print the notes that the command gets later
			found, err = client.SharedDirs(ctx, dirs)
			client.Close()
			if !IsDaemonStopped(err) {
				return found, err
			}
		}

		err = Run(ctx, con, s, NeedHome, func(ctx context.Context, use *Session) error {
			found, err = use.SharedDirs(ctx, dirs)
			return err
		})
		return found, err
	}
}
