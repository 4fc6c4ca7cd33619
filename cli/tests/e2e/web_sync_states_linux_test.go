package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
)

// TestPageShowsStatesOfSyncedFolders gives the list of synced folders a report of each kind, in each language.
func TestPageShowsStatesOfSyncedFolders(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser")
	blocked := func(state share.FollowState, key string, values share.Values) control.SyncedDir {
		return control.SyncedDir{Synced: share.Synced{State: state, Problem: "untranslated"}, ProblemKey: key, ProblemValues: values}
	}
	current := func(f share.Synced) control.SyncedDir {
		f.State = share.FollowCurrent
		return control.SyncedDir{Synced: f}
	}
	cause := func(n int, key string) share.Values {
		return share.Values{"n": n, "file": "notes.db", "why": "untranslated", "why_key": key}
	}
	lostAndAsking := blocked(share.FollowAsking, "sync.restored", share.Values{"n": 7})
	lostAndAsking.Lost = 1
	lostAndAsking.LostPaths = []share.Path{"film.mp4"}
	cases := []struct {
		name         string
		folder       control.SyncedDir
		green        bool
		want, absent []string
	}{
		{"quiet", current(share.Synced{OldSize: 120e6, ScanEvery: 40, Devices: []share.SyncedDevice{{Name: "ann", Online: true, Current: true}}}), true,
			[]string{"Old versions: {} in .p2pshare-old", "Checked every {} s"}, []string{"needs your attention"}},
		{"alone", current(share.Synced{}), false, []string{"no other device", "Add a device"}, []string{"up to date"}},
		{"unsent", current(share.Synced{Unconfirmed: true, Devices: []share.SyncedDevice{{Name: "ann", Lacks: true}}}), false,
			[]string{"not yet confirmed", "Saved here, but no other device*", "lacks changes"}, []string{"up to date"}},
		{"links", current(share.Synced{Devices: []share.SyncedDevice{{Name: "ann", Online: true, Current: true, Links: 2}}}), true,
			[]string{"up to date", "{} ~ on {} ~ not synced"}, nil},
		{"held", blocked(share.FollowWaiting, "sync.held", cause(3, "entry.in_use")), false,
			[]string{"waits", "notes.db", "A program is using it.*"}, []string{"continues automatically"}},
		{"large", blocked(share.FollowWaiting, "sync.not_saved", cause(1, "entry.too_large")), false, []string{"It does not fit on this disk.*"}, nil},
		{"closed", blocked(share.FollowWaiting, "sync.held", cause(1, "no_permission")), false, []string{"You are not allowed to read or change it.*"}, nil},
		{"lists", current(share.Synced{Kept: 3, KeptPaths: []string{".p2pshare-old/yours/" + strings.Repeat("long", 20) + ".txt"},
			Lost: 1, LostPaths: []share.Path{hostileName}}), false, []string{"needs your attention", "Kept files", "Lost versions", "Clear this list"}, nil},
		{"others", current(share.Synced{Devices: []share.SyncedDevice{{Name: "ann", Online: true, Current: true, Waits: true}}}), false,
			[]string{"has changes that wait"}, []string{"has everything"}},
		{"refusing", current(share.Synced{Devices: []share.SyncedDevice{{Name: "ann", Online: true, Failure: "no_permission"}}}), false,
			[]string{"needs your attention", "can’t take changes: it may not write to its folder"}, nil},
		{"resting", control.SyncedDir{Synced: share.Synced{State: share.FollowWaiting, Problem: "untranslated", Paused: true}}, false,
			[]string{"Paused until you resume.", "Resume"}, []string{"needs your attention", "Add a device"}},
		{"excluding", current(share.Synced{Devices: []share.SyncedDevice{{Name: "ann", Online: true, Current: true, MayExclude: true}}}), true,
			[]string{"has all that it does not leave out"}, []string{"has everything"}},
		{"parts", current(share.Synced{Files: 1, Elsewhere: 2, Devices: []share.SyncedDevice{{Name: "ann", Online: true, Current: true, Partial: true}}}), true,
			[]string{"keeps only a part", "{} ({}) elsewhere"}, []string{"has everything"}},
		{"away", current(share.Synced{Devices: []share.SyncedDevice{{Name: "ann", Paused: true}}}), true, []string{"has paused this folder"}, []string{"offline"}},
		{"backup", lostAndAsking, false, []string{"Get the newer files", "Use the backup everywhere", "Clear this list"}, []string{"Delete them everywhere"}},
		{"emptied", blocked(share.FollowAsking, "sync.most_vanished", share.Values{"n": 4, "of": 6}), false,
			[]string{"Do the same everywhere"}, []string{"This folder is not synced until you decide.*"}},
		{"unmounted", blocked(share.FollowAsking, "sync.disk_missing", share.Values{"n": 6, "of": 6}), false,
			[]string{"This folder is not synced until you decide.*", "Delete them everywhere"}, []string{"If you have moved the folder*"}},
		{"moved", blocked(share.FollowAsking, "sync.folder_vanished", nil), false, []string{"If you have moved the folder*"}, nil},
	}
	b := lab.StartChromium(t)
	p := lab.NewPeer(t)
	first := newOwner(t, b, habit{"en", appearances[0]}, p, "laptop").user
	for _, h := range []habit{first.habit, {"de", narrow}, {"fr", appearances[1]}, {"es", appearances[0]}} {
		u := first
		if h != first.habit {
			u = newUser(b, h, p.RunPlain(t, "ui", "--no-browser").Events[0].Text("url"))
			u.seesMatch(`^` + u.translate("running") + `$`)
		}
		u.pressAll("Sharing", "Synced")
		for _, c := range cases {
			c.folder.Dir = "/home/ann/" + c.name
			c.folder.Problems = []share.Problem{}
			c.folder.Devices = append([]share.SyncedDevice{}, c.folder.Devices...)
			folder, err := json.Marshal(c.folder)
			if err != nil {
				t.Fatal(err)
			}
			var shown struct { // read in one step, because an event of the daemon may empty the list
				Text  string
				Green bool
			}
			lab.NoError(t, u.turn().Eval(`import('/ui/synced.js').then(list => {
				list.update({ dirs: [`+string(folder)+`] })
				document.querySelector('#synced-list [aria-expanded=false]')?.click()
				return { text: document.getElementById('synced-list').innerText, green: !!document.querySelector('#synced-list .tag.ok') }
			})`, &shown))
			check := func(texts []string, want bool) {
				for _, text := range texts {
					if got := regexp.MustCompile(u.translate(text)).MatchString(shown.Text); got != want {
						t.Errorf("%s in %s shows %q: %v, want %v:\n%s", c.name, h.language, text, got, want, shown.Text)
					}
				}
			}
			check(c.want, true)
			check(append(c.absent, "untranslated", "undefined"), false)
			if shown.Green != c.green {
				t.Errorf("%s is green: %v, want %v", c.name, shown.Green, c.green)
			}
			if *everyLook || c.name == "lists" || c.name == "backup" {
				u.check("sync-" + c.name)
			}
		}
	}
	b.CheckNoProblems()
}

func TestPageSaysThatAnotherDeviceIsFull(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser")
	l := lab.NewNetwork(t)
	ns := l.LAN(1)[0]
	ann := newOwner(t, lab.StartChromiumIn(t, ns), habit{"en", laptop}, lab.NewLANPeer(t, ns), "ann-laptop")
	nas := lab.NewLANPeer(t, ns)
	disk := filepath.Join(nas.Dir, "disk")
	l.Run("mount", "--mkdir", "-t", "tmpfs", "-o", "size=16m", "tmpfs", disk)
	t.Cleanup(func() { l.Run("umount", "--lazy", disk) })
	nas.Serve(t, "daemon", "--alias", "nas")

	ann.write(t, 1000, "notes", "a.txt")
	ann.pressAll("Sharing", "Synced", "Sync a folder…", "Home folder", "notes")
	ann.sees("There is no other folder in it.")
	ann.press("Choose “{}”")
	nas.Must(t, "sync", ann.seesMatch(`^\d{4,6}(-[a-z]+){3}$`), filepath.Join(disk, "notes"))
	ann.sees("up to date")

	film := ann.write(t, 20*lab.MiB, "notes", "film.mp4")
	ann.seesMatch(`disk is full`)
	ann.check("sync-full")
	ann.misses("up to date")
	ann.b.Await("the cause as a warning", `[...document.querySelectorAll('#synced-list p.warn')].some(e => e.checkVisibility() && /nas.* disk is full/.test(e.innerText))`)

	lab.NoError(t, os.Remove(film))
	ann.sees("up to date")
	ann.misses("needs your attention")
}
