package cli

import (
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/control"
	"github.com/p2pshare/p2pshare/cli/control/offers"
	"github.com/p2pshare/p2pshare/share"
)

// printInvitation prints a folder with its new code.
func (a *app) printInvitation(d *control.SyncedDir) {
	if a.quiet && !a.json { // the code is the requested data, so -q prints it as well
		fmt.Fprintln(a.out, d.Code)
		a.out.Flush()
		return
	}
	text := folderSizeText(d)
	if d.State != share.FollowCurrent || len(d.Devices) > 0 {
		text = syncStateText(d, false)
	}
	a.printSynced(d, text)
	a.printOwnRules(d)
	a.printInfo("\n    %s\n", shortCode(d.Code))
	a.printInfo("join      %s", joinCommandText(d))
	a.printInfo("until     %s; the code works once", offers.Clock(d.Expires, time.Now()))
}

// joinCommandText returns the command with which another device joins a folder.
func joinCommandText(d *control.SyncedDir) string {
	command := commandWithFlags(d.Flags, "sync", shortCode(d.Code))
	if name := string(d.Name); quoteForShell(name) == name {
		return command + " ~/" + name
	}
	return command + " " + quoteForShell("~/"+string(d.Name)) // p2pshare expands ~ itself
}

func (a *app) printJoined(d *control.SyncedDir) {
	var names []string
	for _, device := range d.Devices {
		names = append(names, device.Name)
	}
	kept := ""
	if d.Copies > 0 {
		kept = "; where files were different, both versions are kept"
	}
	a.printInfo("joined    %s with %s%s", a.tildePathText(d.Dir), strings.Join(names, ", "), kept)
	a.printSynced(d, syncStateText(d, false))
	a.printOwnRules(d)
}

// printSynced prints the path of a folder and the given text, and below them its question, conflict copies and problems.
func (a *app) printSynced(d *control.SyncedDir, text string) {
	a.printResult(d, "%s", strings.Join(append([]string{"syncs     " + a.tildePathText(d.Dir) + "  " + text}, a.attentionLines(d)...), "\n"))
}

// tildePathText returns a path for printing, with ~ for the user's home directory.
func (a *app) tildePathText(dir string) string {
	if rest, err := filepath.Rel(a.userHome(), dir); err == nil && filepath.IsLocal(rest) && rest != "." {
		dir = "~/" + filepath.ToSlash(rest)
	}
	return share.Escape(dir)
}

// folderArgument returns a path as an argument of a command that the user can copy.
func (a *app) folderArgument(dir string) string {
	if rest, ok := strings.CutPrefix(a.tildePathText(dir), "~/"); ok && quoteForShell(rest) == rest {
		return "~/" + rest
	}
	return quoteForShell(dir)
}

func folderSizeText(d *control.SyncedDir) string {
	return plural(int(d.Files), "file") + ", " + sizeText(d.Size)
}

// syncStateText returns the state of a folder and of its devices in one line. If detailed is true, the line also has the
// parts that change all the time: which devices lack changes, and when offline devices were last seen.
func syncStateText(d *control.SyncedDir, detailed bool) string {
	state := map[share.FollowState]string{share.FollowCurrent: "up to date", share.FollowUpdating: "updating",
		share.FollowWaiting: "waits: " + d.Problem, share.FollowAsking: "asks: " + d.Problem}[d.State]
	if d.State == share.FollowUpdating && d.Total > 0 {
		state += fmt.Sprintf(", %s of %s", sizeText(d.Done), sizeText(d.Total))
	}
	var with, others []string
	for _, device := range d.Devices {
		switch {
		case device.Problem != "":
			others = append(others, device.Name+": "+device.Problem)
		case device.Online && (device.Current || !detailed), d.IsIdle():
			with = append(with, device.Name)
		case device.Online:
			others = append(others, device.Name+" lacks changes")
		case !detailed:
			others = append(others, device.Name+" is offline")
		case device.Seen.IsZero():
			others = append(others, device.Name+" has not been here yet")
		default:
			others = append(others, device.Name+" was last here "+agoText(time.Since(device.Seen)))
		}
	}
	parts := []string{state, folderSizeText(d)}
	if len(with) > 0 {
		parts = append(parts, "with "+strings.Join(with, ", "))
	}
	if len(d.Devices) == 0 {
		parts = append(parts, "no other device")
	}
	return strings.Join(append(parts, others...), "; ")
}

func agoText(d time.Duration) string {
	switch {
	case d >= 48*time.Hour:
		return plural(int(d.Hours()/24), "day") + " ago"
	case d >= 2*time.Hour:
		return plural(int(d.Hours()), "hour") + " ago"
	case d >= time.Minute:
		return plural(int(d.Minutes()), "minute") + " ago"
	}
	return "a moment ago"
}

// attentionLines returns the indented lines about what the user has to decide or to repair.
func (a *app) attentionLines(d *control.SyncedDir) (lines []string) {
	add := func(format string, args ...any) { lines = append(lines, "    "+fmt.Sprintf(format, args...)) }
	if dir := a.folderArgument(d.Dir); d.State == share.FollowAsking {
		add("nothing is synced until the files are back, or you answer:")
		add("p2pshare sync --restore %s  gets them back from the other devices", dir)
		add("p2pshare sync --accept %s   deletes or replaces them on all devices", dir)
	}
	for _, p := range d.CopyPaths {
		add("conflict copy: %s", share.Escape(string(p)))
	}
	if more := d.Copies - int64(len(d.CopyPaths)); more > 0 {
		add("conflict copies: %d more", more)
	}
	for _, p := range d.Problems {
		add("not synced: %s: %s", p.Path, p.Why)
	}
	if more := d.ProblemCount - int64(len(d.Problems)); more > 0 {
		add("not synced: %d more", more)
	}
	if d.AlsoSyncedBy != "" {
		add("warning: %s also syncs this folder; let only one program do that", d.AlsoSyncedBy)
	}
	return lines
}

// syncSetupLines returns the indented lines about the excluded files and the open code of a folder.
func syncSetupLines(d *control.SyncedDir) (lines []string) {
	lines = ownRulesLines(d)
	if d.Code != "" {
		lines = append(lines, fmt.Sprintf("    code: %s, until %s", shortCode(d.Code), offers.Clock(d.Expires, time.Now())))
	}
	return lines
}
