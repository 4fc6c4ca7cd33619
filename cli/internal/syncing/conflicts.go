package syncing

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/cli/control/syncfiles"
	"github.com/p2pshare/p2pshare/cli/internal/human"
	"github.com/p2pshare/p2pshare/share"
)

// diffLinesShown is the number of different lines that are shown for each of several conflicts.
const diffLinesShown = 6

func (a *action) printConflicts(ctx context.Context) error {
	var all []syncfiles.ComparedConflict
	for c, err := range listAtPath[syncfiles.ComparedConflict](ctx, a, syncfiles.PathConflicts) {
		if err != nil {
			return err
		}
		all = append(all, c)
	}
	for _, c := range all {
		if a.con.JSON {
			a.con.BufferJSON(c)
		} else {
			a.printConflict(c, len(all) == 1)
		}
	}
	a.con.Out.Flush()
	if len(all) == 0 {
		a.con.PrintNote("%s has no conflict", a.con.TildePath(a.path))
	} else if !a.con.JSON {
		a.con.PrintNote("p2pshare sync --keep newer %s keeps the newer versions; in place of newer, name a device or write both; or name one file", a.con.FolderArgument(a.path))
	}
	return nil
}

func (a *action) printConflict(c syncfiles.ComparedConflict, inFull bool) {
	out := a.con.Out
	fmt.Fprintln(out, share.Escape(string(c.Path)))
	var rows [][]string
	authors := map[share.Path]string{}
	for i, v := range c.Versions {
		authors[v.Path] = cmp.Or(v.By, "?")
		if slices.ContainsFunc(c.Versions[:i], func(other share.SyncVersion) bool { return other.By == v.By }) {
			authors[v.Path] += fmt.Sprintf(" (%d)", i+1)
		}
		rows = append(rows, []string{"    " + authors[v.Path], human.MomentText(v.Time, time.Now()), human.Size(v.Size), share.Escape(path.Base(string(v.Path)))})
	}
	printTable(a.con, []human.Column{{Header: "    BY"}, {Header: "TIME"}, {Header: "SIZE", IsNumber: true}, {Header: "FILE"}}, rows)
	for _, d := range c.Differences {
		lines := slices.DeleteFunc(d.Lines, func(line string) bool { return line[0] != '-' && line[0] != '+' })
		if !inFull {
			lines = lines[:min(len(lines), diffLinesShown)]
		}
		rows = nil
		for _, line := range lines {
			author := authors[map[byte]share.Path{'-': c.Versions[0].Path, '+': d.Path}[line[0]]]
			rows = append(rows, []string{"      only " + author + ":", line[1:]})
		}
		printTable(a.con, []human.Column{{}, {IsProse: true}}, rows)
		if d.Count > len(lines) {
			fmt.Fprintf(out, "      and %s\n", human.Plural(d.Count-len(lines), "more line"))
		}
	}
	if c.InGit {
		fmt.Fprintln(out, "    it belongs to git; p2pshare help syncing says how to merge it")
	}
}

func (a *action) keepVersions(ctx context.Context) error {
	o, err := a.sendRequest(ctx, syncfiles.PathKeep, syncfiles.KeepRequest{Path: a.path, Choice: a.keep})
	if err != nil {
		return err
	}
	saved, _ := splitChanges(o.First)
	which := cmp.Or(map[string]string{share.KeepNewer: "the newer", share.KeepThis: "that"}[a.keep], share.Escape(a.keep)+"'s")
	switch {
	case o.Files == 0:
		a.printOutcome(ctx, o)
	case a.keep == share.KeepBoth:
		a.printOutcome(ctx, o, "kept      all versions; with an ordinary name now: "+filesText(o.Files, saved))
	default:
		a.printOutcome(ctx, o, fmt.Sprintf("kept      %s version of %s; any other is among the old versions", which, filesText(o.Files, saved)))
	}
	return nil
}
