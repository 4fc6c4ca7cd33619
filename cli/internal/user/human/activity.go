package human

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/share"
)

// activityVerbs has the word for each action that has succeeded.
var activityVerbs = map[share.ActivityAction]string{
	share.ActivitySend: "delivered", share.ActivityReceive: "received", share.ActivityDownload: "downloaded",
	share.ActivityUpload: "uploaded", share.ActivityFollow: "updated", share.ActivitySync: "changed",
}

var activityReasons = map[string]string{
	"no_space": "the disk was full", "exists": "another file had that name", "no_permission": "permission was denied", "integrity": "damaged data arrived",
	"cancelled":   "the sender has cancelled",
	"unreachable": "the source stopped or was offline", "not_found": "no source had it", "refused": "it was refused", "timeout": "the time ran out",
}

// Activity returns a row of the activity list for a script. If whole is true, further lines have the row's files and its complete
// message. formatPath returns a path in a form that is safe for a terminal.
func Activity(a share.Activity, whole bool, formatPath func(string) string) string {
	line := joinNonEmpty("  ", a.Time.Local().Format("2006-01-02 15:04"), fmt.Sprintf("%-10s", formatVerb(a)), formatItems(a), formatDetails(a, formatPath))
	return strings.Join(append([]string{line}, listContents(a, whole, formatPath)...), "\n    ")
}

// ActivityColumns are the columns for ActivityRows.
func ActivityColumns() []Column {
	return []Column{{Header: "TIME"}, {Header: "EVENT"}, {Header: "NAME"}, {Header: "DETAILS", IsProse: true}}
}

// ActivityRows is Activity for a table. Today's rows have no date.
func ActivityRows(a share.Activity, whole bool, formatPath func(string) string, now time.Time) [][]string {
	at := strings.TrimPrefix(a.Time.Local().Format("2006-01-02 15:04"), now.Local().Format(time.DateOnly)+" ")
	rows := [][]string{{at, formatVerb(a), formatItems(a), formatDetails(a, formatPath)}}
	for _, line := range listContents(a, whole, formatPath) {
		rows = append(rows, []string{"", "", "", line})
	}
	return rows
}

func formatVerb(a share.Activity) string {
	switch {
	case a.Outcome == share.OutcomeDone && Part(a.Tally, a.Picked) != "":
		return string(share.OutcomePartial)
	case a.Outcome == share.OutcomeDone || a.Action == share.ActivityUpload:
		return share.Escape(cmp.Or(activityVerbs[a.Action], string(a.Action)))
	}
	return share.Escape(string(a.Outcome))
}

func formatDetails(a share.Activity, formatPath func(string) string) string {
	text := ""
	if a.Text != "" {
		text = `"` + Clip(share.Escape(a.Text), noteColumnsMax) + `"`
	}
	return joinNonEmpty("  ", cmp.Or(Part(a.Tally, a.Picked), formatAmount(a)), formatOtherSide(a), formatPlace(a.Items, formatPath), cmp.Or(activityReasons[a.Reason], share.Escape(a.Cause)), text)
}

// listContents returns the files and the complete message of a row, if whole is true.
func listContents(a share.Activity, whole bool, formatPath func(string) string) (lines []string) {
	if whole && len(a.Items) > 1 {
		for _, item := range a.Items {
			lines = append(lines, joinNonEmpty("  ", Name(item.Name, item.Kind), formatPlace([]share.ActivityItem{item}, formatPath)))
		}
	}
	if whole && (strings.Contains(a.Text, "\n") || Width(share.Escape(a.Text)) > noteColumnsMax) {
		for line := range strings.Lines(a.Text) {
			lines = append(lines, "| "+share.Escape(strings.TrimRight(line, "\r\n")))
		}
	}
	return lines
}

func joinNonEmpty(separator string, parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), separator)
}

func formatItems(a share.Activity) string {
	if len(a.Items) == 0 {
		return "a message"
	}
	name := Name(cmp.Or(a.Items[0].Name, "(no name)"), a.Items[0].Kind)
	if a.Count > 1 {
		return fmt.Sprintf("%s and %d more", name, a.Count-1)
	}
	return name
}

// Part describes the outcome of a partial transfer, as in "only 7 of 8 files". It returns "" for a whole one.
func Part(t share.Tally, picked share.OfferPick) string {
	switch {
	case t.IsPartial():
		return "only " + t.String()
	case t.Of == 0 && picked.Count > 0: // an earlier release has not counted the files
		return "only some files"
	}
	return ""
}

func formatAmount(a share.Activity) string {
	switch {
	case a.Action == share.ActivitySync:
		return formatChanges(a.Changes)
	case a.FromOthers > 0 && a.Bytes == 0:
		return "none of its " + Size(a.Size)
	case a.Action == share.ActivityUpload && a.Outcome == share.OutcomeDone:
		return Size(a.Bytes)
	case a.Action == share.ActivityUpload && a.Outcome == share.OutcomePartial && a.Bytes >= a.Size: // some bytes were sent twice
		return "a part, " + Size(a.Bytes) + " sent"
	case a.Action == share.ActivityUpload && a.Outcome == share.OutcomePartial:
		return "a part, " + Size(a.Bytes) + " of " + Size(a.Size)
	case a.Action == share.ActivityUpload && len(a.Items) > 0 && a.Items[0].Kind == share.KindDir: // one file may have been sent many times
		return "one or more of its files, " + Size(a.Bytes) + " sent"
	case a.Action == share.ActivityUpload && a.Bytes < a.Size:
		return Size(a.Bytes) + " of " + Size(a.Size)
	case a.Action == share.ActivityUpload:
		return Size(a.Bytes)
	case a.Size > 0:
		return Size(a.Size)
	}
	return ""
}

func formatChanges(c share.ActivityChanges) string {
	var counts, paths []string
	words := []string{"added", "changed", "deleted", "renamed"}
	for i, n := range []int64{c.Added, c.Changed, c.Deleted, c.Renamed} {
		if n > 0 {
			counts = append(counts, fmt.Sprint(n, " ", words[i]))
		}
	}
	for _, p := range c.Paths {
		paths = append(paths, share.Escape(string(p)))
	}
	return joinNonEmpty(", such as ", strings.Join(counts, ", "), strings.Join(paths, ", "))
}

// formatOtherSide returns a text such as "from ann". It marks an alias, so that a stranger can't pose as a contact.
func formatOtherSide(a share.Activity) string {
	who := share.Escape(cmp.Or(string(a.Petname), a.Mirror))
	switch {
	case who != "":
	case a.Here:
		who = "this device"
	case a.Browser != "":
		who = "a browser at " + share.Escape(a.Browser)
	case a.Group != "":
		who = "the group " + share.Escape(a.Group)
	case a.Alias != "" && a.Peer != "":
		who = Alias(a.Alias) + " (" + share.ShortPeer(a.Peer) + ")"
	case a.Alias != "" && a.Action == share.ActivitySync:
		who = Alias(a.Alias)
	case a.Alias != "":
		who = Alias(a.Alias) + " (not verified)"
	case a.Peer != "":
		who = share.ShortPeer(a.Peer)
	case a.Action == share.ActivitySend:
		return "offered by a code"
	default:
		return ""
	}
	switch {
	case a.Others > 0:
		return fmt.Sprintf("from %s and %d more", who, a.Others)
	case a.Outcome == share.OutcomeLeft:
		return "at " + who
	case a.Action == share.ActivitySync:
		return "on " + who
	case a.Action == share.ActivitySend && a.Outcome != share.OutcomeDone && a.Outcome != share.OutcomePartial:
		return "offered to " + who
	case a.Action == share.ActivityUpload && a.Outcome == share.OutcomeDone:
		return "to " + who + ", which reports that it has all of it"
	case a.Action == share.ActivitySend || a.Action == share.ActivityUpload:
		return "to " + who + FromOthers(a.FromOthers)
	}
	return "from " + who
}

// formatPlace returns the path of a single item, or the directory that contains all saved items.
func formatPlace(items []share.ActivityItem, formatPath func(string) string) string {
	if len(items) == 1 && items[0].Target != "" {
		return "meant for " + formatPath(items[0].Target)
	}
	if len(items) == 0 || items[0].Path == "" {
		return ""
	}
	switch dir := filepath.Dir(items[0].Path); {
	case len(items) == 1 && items[0].Gone:
		return "no longer at " + formatPath(items[0].Path)
	case len(items) == 1 && items[0].Changed:
		return "changed or replaced at " + formatPath(items[0].Path)
	case len(items) == 1:
		return formatPath(items[0].Path)
	case slices.ContainsFunc(items, func(i share.ActivityItem) bool { return i.Gone || (i.Path != "" && filepath.Dir(i.Path) != dir) }):
		return ""
	default:
		return "in " + formatPath(dir)
	}
}
