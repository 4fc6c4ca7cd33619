package syncing

import (
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/share"
)

func newTestConsole() (con *console.Console, out, err *strings.Builder) {
	out, err = new(strings.Builder), new(strings.Builder)
	return console.New(console.IO{Out: out, Err: err, Env: func(string) string { return "" }}), out, err
}

const heldText = "notes.db can't be sent yet: a program is using it; close that program"

// blockedFolder returns a folder that waits or asks, with the problem of this key.
func blockedFolder(state share.FollowState, key, problem string) share.Synced {
	return share.Synced{Dir: "work", State: state, Problem: problem, Err: fault.Errorf(fault.Failed, "%s", problem).WithKey(key, nil)}
}

func TestSyncShowsWhatAFolderNeeds(t *testing.T) {
	asking := func(key string) share.Synced { return blockedFolder(share.FollowAsking, key, "why") }
	lostAndAsking := asking("sync.restored")
	lostAndAsking.Lost = 1
	lostAndAsking.LostPaths = []share.Path{"film.mp4"}
	for name, c := range map[string]struct {
		folder       share.Synced
		want, absent []string
	}{
		"held": {blockedFolder(share.FollowWaiting, "sync.held", heldText), []string{"waits: " + heldText + "; 0 files"}, []string{"up to date", "do:"}},
		"a problem without a remedy": {blockedFolder(share.FollowWaiting, "sync.waits_for", "1 file must come from nas"),
			[]string{"\n    do: switch on a device"}, nil},
		"other devices": {share.Synced{State: share.FollowCurrent, Devices: []share.SyncedDevice{
			{Name: "ann", Online: true, Current: true, Waits: true}, {Name: "nas", Online: true, Waits: true, Asks: true}}},
			[]string{"up to date; 0 files, 0 B; with ann; ann has changes that wait; nas asks"}, nil},
		"unconfirmed": {share.Synced{State: share.FollowCurrent, Unconfirmed: true, Devices: []share.SyncedDevice{{Name: "bob", Lacks: true, Paused: true}}},
			[]string{"saved here, but not yet confirmed by another device; 0 files, 0 B; bob is paused"}, []string{"up to date", "lacks"}},
		"unconfirmed conflict": {share.Synced{State: share.FollowCurrent, Unconfirmed: true, Copies: 1, Devices: []share.SyncedDevice{{Name: "bob"}}},
			[]string{"not yet confirmed by another device, and with 1 conflict"}, []string{"up to date", "lacks"}},
		"links elsewhere": {share.Synced{State: share.FollowCurrent, Devices: []share.SyncedDevice{{Name: "ann", Links: 2}, {Name: "nas"}}},
			[]string{"up to date", "\n    not synced: 2 symbolic links on ann"}, []string{"on nas"}},
		"vanished folder": {asking("sync.folder_vanished"), []string{"nothing is synced", "p2pshare sync NEWPATH"}, nil},
		"missing disk":    {asking("sync.disk_missing"), []string{"nothing is synced", "--accept DIR   deletes them"}, []string{"NEWPATH"}},
		"vanished files":  {asking("sync.most_vanished"), []string{"--restore DIR  gets them back"}, []string{"nothing is synced"}},
		"backup": {asking("sync.restored"),
			[]string{"--restore DIR  gets the newer files back", "--accept DIR   makes the other devices like the backup"}, []string{"nothing is synced"}},
		"unknown question": {asking("sync.new"), []string{"--accept DIR   makes the other devices like this one"}, nil},
		"lists": {share.Synced{Dir: "work", State: share.FollowCurrent, Kept: 3, KeptPaths: []string{".p2pshare-old/yours/a.txt"},
			Lost: 1, LostPaths: []share.Path{"b\x1b.txt"}, OldSize: 120 << 20, ScanEvery: 40},
			[]string{"\n    kept: .p2pshare-old/yours/a.txt\n    kept: 2 more\n    do: ", "\n    newest version lost: b", "--dismiss DIR takes them off",
				"\n    old versions: 120 MiB in .p2pshare-old\n    checked every 40 s"}, []string{"\x1b"}},
		"lost files during a question": {lostAndAsking, []string{"newest version lost: film.mp4", "--dismiss DIR takes them off"}, nil},
	} {
		con, _, _ := newTestConsole()
		d := control.NewSyncedDir(c.folder)
		got := strings.Join(slices.Concat([]string{syncStateText(d, true)}, attentionLines(con, d), syncSetupLines(d)), "\n")
		got = strings.ReplaceAll(got, con.FolderArgument("work"), "DIR")
		isShown := func(part string) bool { return strings.Contains(got, part) }
		if slices.ContainsFunc(c.want, func(part string) bool { return !isShown(part) }) || slices.ContainsFunc(c.absent, isShown) {
			t.Errorf("%s:\n%s\nwant %q, and not %q", name, got, c.want, c.absent)
		}
	}
}
