package running

import (
	"errors"
	"io/fs"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/share"
)

// RepairCommand returns the command p2pshare repair.
func RepairCommand(con *console.Console) *cobra.Command {
	return &cobra.Command{
		Use:   "repair",
		Short: "Make a new catalog of shares if the disk has damaged it",
		Long: `The catalog, catalog.db in the data directory, lists what this device shares. If it is
damaged, the daemon stops and says so. This command copies its readable parts into a new
one, and keeps the damaged file. It lists the files and folders that you have to
share again. Copies for groups are not lost: the daemon finds and verifies them.`,
		Args: console.ExpectArgs("", 0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, err := config.Read(con, cmd)
			if err != nil {
				return err
			}
			r, err := share.RepairCatalog(s.Home)
			if errors.Is(err, fs.ErrNotExist) {
				return fault.Errorf(fault.NotFound, "%s has no catalog, so there is nothing to repair", share.Escape(s.Home))
			}
			if err != nil {
				return err
			}
			printRepaired(con, r)
			return nil
		},
	}
}

// repairResult is the output of the command repair with --json.
type repairResult struct {
	Event  string   `json:"event"`
	Shares int64    `json:"shares"` // number of shares in the new catalog
	Lost   []string `json:"lost"`   // paths that must be shared again
	Kept   string   `json:"kept"`   // path of the earlier file

	Intact       bool `json:"intact,omitempty"`        // true: all records of the earlier file could be read
	LostFollowed bool `json:"lost_followed,omitempty"` // true: a followed directory may be missing
}

func printRepaired(con *console.Console, r share.CatalogRepaired) {
	if con.JSON {
		con.EmitJSON(repairResult{"repaired", r.Shares, append([]string{}, r.Lost...), r.Kept, r.Intact, r.LostFollowed})
		return
	}
	for _, path := range r.Lost {
		con.PrintInfo("lost  %s", share.Escape(path))
	}
	con.PrintInfo("the new catalog has %s", human.Plural(int(r.Shares), "share"))
	if r.Intact {
		con.PrintInfo("nothing was lost; you can delete the earlier one, %s", share.Escape(r.Kept))
	} else {
		con.PrintInfo("the damaged one is kept as %s", share.Escape(r.Kept))
	}
	if len(r.Lost) > 0 {
		con.PrintNote("share the lost ones again with p2pshare add PATH, and with the same flags as before")
	}
	if r.LostFollowed {
		con.PrintNote("a followed folder may be missing from the list of p2pshare follow: its files stay, and you can follow it again")
	}
	if !r.Replicas {
		con.PrintNote("copies for groups count again when the daemon has verified them")
	}
}
