package running

import (
	"os"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/share"
)

// UninstallCommand returns the command p2pshare uninstall.
func UninstallCommand(con *console.Console) *cobra.Command {
	return &cobra.Command{
		Use:   "uninstall",
		Short: "Show how to remove p2pshare from this computer",
		Long: `It prints the steps with the paths of this computer. It removes nothing itself,
because the data directory may have the only key to files in a group.`,
		Example: "  p2pshare uninstall",
		Args:    console.ExpectArgs("", 0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			home, err := config.FindHome(con, cmd)
			if err != nil {
				return err
			}
			program, err := os.Executable()
			if err != nil {
				return err
			}
			if con.JSON {
				con.EmitJSON(map[string]string{"home": home, "program": program})
				return nil
			}
			con.Printf(uninstallSteps, share.Escape(home), share.Escape(program))
			return nil
		},
	}
}

const uninstallSteps = `Nothing was removed yet. To remove p2pshare:

1. If you are in a group, download the encrypted files that you still need.
   Then hand over your copies: p2pshare group leave --drain
2. Remove it from the menus: p2pshare ui --menus=off
3. If it starts with the computer, switch that off in the web interface's
   Settings. For a service of systemd: p2pshare service uninstall
4. End it: p2pshare stop
5. Delete the data directory, with your identity and the copies for groups:
   %s
6. Remove the package p2pshare if you have installed one, or delete the program:
   %s

Your shared, downloaded and synced files stay. Synced and followed folders keep
old versions in the hidden folder .p2pshare-old, which you can delete.
More: p2pshare help install
`
