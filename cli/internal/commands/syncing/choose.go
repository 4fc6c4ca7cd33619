package syncing

import (
	"context"
	"fmt"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/control/syncfiles"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
)

func (a *action) printEntries(ctx context.Context) error {
	var rows [][]string
	for e, err := range listAtPath[share.SyncEntry](ctx, a, syncfiles.PathEntries) {
		switch name := share.Escape(path.Base(string(e.Path))); {
		case err != nil:
			return err
		case a.con.JSON:
			a.con.BufferJSON(e)
		case e.IsDir:
			rows = append(rows, []string{name + "/", amountText(e.Files, e.Size), placeText(e)})
		default:
			rows = append(rows, []string{name, human.Size(e.Size), placeText(e)})
		}
	}
	printTable(a.con, []human.Column{{Header: "NAME"}, {Header: "SIZE", IsNumber: true}, {Header: "WHERE"}}, rows)
	a.noteIfOutdated(ctx)
	return nil
}

func amountText(files, size int64) string {
	return human.Plural(int(files), "file") + ", " + human.Size(size)
}

func placeText(e share.SyncEntry) string {
	switch {
	case e.Here == 0 && e.Chosen != "all":
		return "elsewhere"
	case e.Here == e.Files && e.Chosen == "all":
		return "here"
	case e.Here == 0:
		return "not here"
	}
	return fmt.Sprintf("%d here", e.Here)
}

func (a *action) fetchFiles(ctx context.Context) error {
	o, err := a.sendRequest(ctx, syncfiles.PathFetch, syncfiles.FetchRequest{Path: a.path})
	if err == nil {
		a.printOutcome(ctx, o, "fetched   "+amountText(o.Files, o.Size))
	}
	return err
}

func (a *action) freeFiles(ctx context.Context) error {
	if now := time.Now(); a.older > 0 {
		a.con.PrintInfo("older     than %s", human.PastText(now.Add(-a.older), now))
	}
	o, err := a.sendRequest(ctx, syncfiles.PathFree, syncfiles.FreeRequest{Path: a.path, Only: relativeTo(a.path, a.only), Older: a.older.Seconds()})
	if err != nil {
		return err
	}
	lines := []string{"freed     " + amountText(o.Freed, o.FreedSize)}
	if o.Freed > 0 {
		lines[0] += "; verified on " + strings.Join(o.Holders, ", ")
		lines = append(lines, "get back  p2pshare sync --fetch "+a.con.FolderArgument(a.path))
	}
	if o.InGit > 0 {
		lines = append(lines, "kept      "+human.Plural(int(o.InGit), "file")+" in git repositories, which need all of their files")
	}
	if o.Files > 0 {
		lines = append(lines, "fetched   "+amountText(o.Files, o.Size))
	}
	a.printOutcome(ctx, o, lines...)
	return nil
}

// relativeTo makes the absolute ones among some paths relative to dir.
func relativeTo(dir string, paths []string) (relative []string) {
	for _, p := range paths {
		if filepath.IsAbs(p) {
			p = cutFolder(dir, console.CleanPath(p))
		}
		relative = append(relative, p)
	}
	return relative
}

// cutFolder returns an absolute path relative to dir if it is inside, otherwise unchanged.
func cutFolder(dir, path string) string {
	real, _ := filepath.EvalSymlinks(dir) // a path with ".." may have lost its links; a new folder has only its typed form
	for _, outer := range []string{dir, real} {
		if inside, err := filepath.Rel(outer, path); err == nil && filepath.IsLocal(inside) {
			return inside
		}
	}
	return path
}

// warnOfUnknownChoices names the paths in --only that a joined folder does not have.
func warnOfUnknownChoices(ctx context.Context, con *console.Console, use *connect.Session, dir string, only []string) {
	for _, local := range only {
		for _, err := range listAtPath[share.SyncEntry](ctx, &action{use: use, path: filepath.Join(dir, local)}, syncfiles.PathEntries) {
			if e := fault.Of(err); e != nil && e.Key == report.KeySyncNoSuchEntry {
				con.PrintWarning("%v; p2pshare sync --list %s shows what --fetch can get", err, con.FolderArgument(dir))
			}
		}
	}
}

// leaveOrAsk sends a request by which a device leaves a folder. If the others may lack some of its files, the user has to agree,
// by an answer or by --yes.
func leaveOrAsk(ctx context.Context, con *console.Console, req control.SyncRequest, yes bool,
	send func(context.Context, control.SyncRequest) (*control.SyncedDir, error)) (*control.SyncedDir, error) {
	d, err := send(ctx, req)
	e := fault.Of(err)
	if e == nil || e.Values[control.ValueSoleFiles] == nil {
		return d, err
	}

	if !yes && !con.IsInteractive() {
		return nil, err
	}
	if !yes {
		const remedy = "To keep them in the folder, first run p2pshare sync --fetch with the path of the folder on a device that stays."
		if err := askToContinue(ctx, con, e.Message+".\n"+remedy+" Continue without them?"); err != nil {
			return nil, err
		}
	}

	req.Yes = true
	return send(ctx, req)
}
