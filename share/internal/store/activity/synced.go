package activity

import (
	"fmt"
	"path/filepath"
	"slices"

	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// examplesMax is the maximum length of ActivityChanges.Paths.
const examplesMax = 3

// SummarizeSteps returns the rows for the history of a synced folder, which are never stored. Each device has one row for each
// day, so that a busy folder does not flood the list.
func (l *List) SummarizeSteps(h report.SyncHistory) (rows []report.Activity) {
	indexes := map[string]int{}
	for _, step := range h.Steps {
		if step.Added+step.Changed+step.Deleted+step.Renamed == 0 || !l.Covers(step.Ended) {
			continue
		}
		a := newRow(report.ActivitySync, nil, h.Dir, step.By, fmt.Sprint(step.Here), formatDay(step.Ended))
		if l.wasRemovedAfter(a.ID, step.Ended) {
			continue
		}
		if _, known := indexes[a.ID]; !known {
			a.Time = step.Ended.UTC()
			a.Alias = step.By
			a.Here = step.Here
			a.Items = []report.ActivityItem{{Name: filepath.Base(h.Dir), Kind: names.KindDir, Path: h.Dir}}
			indexes[a.ID] = len(rows)
			rows = append(rows, a)
		}
		if l.Covers(step.Began) && !l.wasRemovedAfter(a.ID, step.Began) { // otherwise its counts and names include changes that the user wants to hide
			addStep(&rows[indexes[a.ID]].Changes, step)
		}
	}
	return rows
}

func addStep(c *report.ActivityChanges, step report.SyncStep) {
	c.Added += step.Added
	c.Changed += step.Changed
	c.Deleted += step.Deleted
	c.Renamed += step.Renamed
	for _, change := range step.First {
		if len(c.Paths) < examplesMax && !slices.Contains(c.Paths, change.Path) {
			c.Paths = append(c.Paths, change.Path)
		}
	}
}
