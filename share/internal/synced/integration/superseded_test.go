package integration

import (
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
)

func TestNoDeviceWaitsForACarriedFileThatWasReplaced(t *testing.T) {
	t.Parallel()
	testset.Long(t, "needs three devices")
	for name, c := range map[string]struct {
		replace func(ann, bob *device)
		left    tree
	}{
		"overwritten while off": {left: tree{"trip/private/plan": "second"}, replace: func(_, bob *device) {
			bob.write(tree{"trip/private/plan": "second"})
			bob.start()
		}},
		"deleted while apart": {replace: func(ann, bob *device) {
			ann.stop()
			bob.remove("trip/private/plan")
			bob.start()
			bob.awaitStatus("the deletion", func(s share.Synced) bool { return s.Files == int64(len(filler))+2 })

			ann.start()
			must(bob.t, bob.Node.Connect(bob.t.Context(), ann.AddrInfo())) // both have new ports
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			before := with(filler, tree{"trip/a": "public", "trip/private/plan": "first", "trip/private/map": "map"})
			all := startFolder(t, before, "bob", "ann", "nas")
			bob, ann, nas := all[0], all[1], all[2]
			nas.stop()
			bob.stop()

			ann.exclude("trip/private")
			ann.rename("trip", "rome")
			ann.awaitStatus("the rename", func(s share.Synced) bool { return len(s.ExcludeMoved) > 0 })
			ann.write(tree{"note": "later"})
			ann.awaitStatus("the note", func(s share.Synced) bool { return s.Files == int64(len(filler))+2 })

			c.replace(ann, bob)
			bob.awaitText("rome/private/map", "map")
			bob.awaitState(share.FollowCurrent)
			if s := bob.settle(time.Time{}); s.State != share.FollowCurrent || s.Lost > 0 {
				t.Errorf("SettleSync = %+v, want bob up to date without a loss", s)
			}
			for local, text := range c.left {
				bob.awaitText(local, text)
			}
		})
	}
}

func TestWithdrawnFileReachesAFreerAndANewDeviceWhenTheRuleEnds(t *testing.T) {
	t.Parallel()
	testset.Long(t, "needs three devices")
	ann, bob := startPair(t, photos)
	bob.free("2025", share.ChooseOptions{})
	ann.exclude("/2025/rome")
	cat := newDevice(t, "cat", nil)
	cat.join(ann, share.SyncOptions{})
	cat.awaitText("2025/oslo/b", "fjord")
	for _, d := range []*device{cat, bob} {
		d.awaitStatus("all other files", func(s share.Synced) bool {
			return s.State == share.FollowCurrent && s.Files+s.Elsewhere == int64(len(photos))-1 && s.Lost+s.Withheld == 0
		})
	}

	for _, c := range []struct {
		on      *device
		leaving string
	}{{ann, ""}, {cat, "ann"}, {cat, "bob"}, {cat, ""}} {
		c.on.settle(time.Time{})
		if n, err := c.on.Lib.CountSoleFiles(t.Context(), c.on.dir, c.leaving); n != 0 || err != nil {
			t.Errorf("if %q leaves %s, %d files are at risk (%v), want none", c.leaving, c.on.dir, n, err)
		}
	}

	bob.fetch(".")
	ann.exclude("")
	awaitFiles(t, photos, ann, bob, cat)
}

func TestLeavingKeepsTheLastCopyOfAnExcludedFile(t *testing.T) {
	t.Parallel()
	for name, leave := range map[string]func(ann, bob *device) error{
		"stop": func(ann, _ *device) error {
			_, err := ann.Lib.StopSync(ann.t.Context(), ann.dir)
			return err
		},
		"remove": func(_, bob *device) error {
			_, err := bob.Lib.RemoveFromSync(bob.t.Context(), bob.dir, "ann")
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ann, bob := startPair(t, photos)
			bob.free("2025/rome", share.ChooseOptions{})
			ann.exclude("/2025/rome")
			bob.awaitStatus("the withdrawal", func(s share.Synced) bool { return s.Elsewhere == 0 && s.Devices[0].Online })

			must(t, leave(ann, bob))
			await(t, func() string {
				if folders := ann.Lib.Syncing(); len(folders) > 0 && folders[0].State != share.FollowWaiting {
					return "ann still syncs the folder"
				}
				return ""
			})
			ann.stop()
			ann.awaitText("2025/rome/a", "forum")
		})
	}
}
