package syncing

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/syncfiles"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/share"
)

// isVersionName reports whether a text has the form of share.FileVersion.Name.
func isVersionName(text string) bool {
	is, _ := regexp.MatchString(`^\d{4}-\d\d-\d\d-[[:xdigit:]]{8}$`, text) // the pattern is valid
	return is
}

// listVersions returns none for a directory.
func (a *action) listVersions(ctx context.Context) (versions []share.FileVersion) {
	if a.con.JSON || console.IsDir(a.path) {
		return nil
	}
	for v, err := range listAtPath[share.FileVersion](ctx, a, syncfiles.PathVersions) {
		if err == nil {
			versions = append(versions, v)
		}
	}
	return versions
}

// printVersions prints the versions of a file, unless it has only its current one.
func (a *action) printVersions(ctx context.Context) {
	versions := a.listVersions(ctx)
	con := a.con
	earlier := slices.IndexFunc(versions, func(v share.FileVersion) bool { return !v.Current })
	if earlier < 0 {
		return
	}
	fmt.Fprintln(con.Out, "versions")
	var rows [][]string
	for _, v := range versions {
		remark := ""
		if v.Current {
			remark = "  (current)"
		} else if v.Unconfirmed {
			remark = "  (perhaps on a device that could not be asked)"
		}
		rows = append(rows, []string{"    " + v.Name, human.MomentText(v.Time, time.Now()), cmp.Or(v.By, "?"), human.Size(v.Size) + remark})
	}
	printTable(con, []human.Column{{Header: "    VERSION"}, {Header: "TIME"}, {Header: "BY"}, {Header: "SIZE", IsProse: true}}, rows)
	con.Out.Flush()
	con.PrintNote("p2pshare sync --undo %s %s restores that version", versions[earlier].Name, con.FolderArgument(a.path))
}

// noteSkippedVersions follows the undo of a step, which may have had several saves of a file.
func (a *action) noteSkippedVersions(ctx context.Context) {
	if later := slices.IndexFunc(a.listVersions(ctx), func(v share.FileVersion) bool { return v.Current }); later > 1 {
		a.con.PrintNote("the file has %d later versions; p2pshare sync --history %s lists them", later, a.con.FolderArgument(a.path))
	}
}

func (a *action) printNearest(o *syncfiles.SyncOutcome) {
	for _, v := range o.Nearest {
		a.con.PrintOnStderr("nearest   the version of %s (%s): p2pshare sync --undo %s %s",
			human.MomentText(v.Time, time.Now()), human.Size(v.Size), v.Name, a.con.FolderArgument(filepath.Join(o.Dir, string(v.Path))))
	}
}
