package control

import (
	"context"
	"encoding/json"
	"path/filepath"
	"slices"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/health"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

// homesName is the file in the data directory that lists the user's home directories, as a JSON array. The last one is the
// present one. An earlier one stays in the list until all its shares were found at their new paths.
const homesName = health.HomesFile

// homesMax is the maximum number of earlier home directories.
const homesMax = 4

// repointSharesToUserHome updates the paths of the shares if the user's home directory has another path than in an
// earlier run, as on a new computer. It moves no files. Files that the user has not copied yet are looked for
// again at the next start.
func repointSharesToUserHome(ctx context.Context, cfg Config) {
	if cfg.UserHome == "" {
		return
	}
	path := filepath.Join(cfg.Home, homesName)
	present := filepath.Clean(cfg.UserHome)
	saved, _ := osfile.LoadJSON[[]string](path, api.BodyMax) // after an error, the user has to add missing shares again
	var keep []string
	for _, earlier := range saved[max(0, len(saved)-homesMax):] {
		if earlier == present {
			continue
		}
		if absent, err := cfg.Library.MoveShares(ctx, earlier, present); absent > 0 || err != nil {
			keep = append(keep, earlier)
		}
	}
	keep = append(keep, present)
	if slices.Equal(keep, saved) {
		return
	}
	data, _ := json.Marshal(keep) // can't fail: these are strings
	if err := osfile.WriteFile(path, data); err != nil {
		cfg.Log.Debug("saving the home directory failed", "err", err)
	}
}
