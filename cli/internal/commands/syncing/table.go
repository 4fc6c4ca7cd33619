package syncing

import (
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
)

// printTable prints rows. Scripts get them aligned, but without headers and unbroken.
func printTable(con *console.Console, columns []human.Column, rows [][]string) {
	if con.IsBrief() {
		con.PrintTable(columns, rows)
		return
	}
	table := tabwriter.NewWriter(con.Out, 0, 0, 2, ' ', 0)
	for _, row := range rows {
		fmt.Fprintln(table, strings.Join(row, "\t"))
	}
	table.Flush()
}

// listFolderRows returns the rows of a folder in the table of all synced folders.
func listFolderRows(con *console.Console, d *control.SyncedDir) [][]string {
	rows := [][]string{{con.TildePath(d.Dir), syncStateText(markFalseContacts(con, d), true)}}
	for _, text := range slices.Concat(attentionLines(con, d), syncSetupLines(d)) {
		for line := range strings.SplitSeq(text, "\n") {
			rows = append(rows, []string{"", strings.TrimPrefix(line, "    ")})
		}
	}
	return rows
}
