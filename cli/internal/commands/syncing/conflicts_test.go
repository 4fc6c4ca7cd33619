package syncing

import (
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/syncfiles"
	"github.com/p2pshare/p2pshare/share"
)

func TestHintNamesTheDevicesThatKeepAccepts(t *testing.T) {
	for devices, want := range map[string]string{
		"bob ann":     "run p2pshare sync --keep ann notes, or p2pshare sync --keep bob notes;",
		"ann Ann nas": "run p2pshare sync --keep nas notes;",
		"newer bob":   "run p2pshare sync --keep bob notes;",
		"pc pc":       "p2pshare sync --keep this FILE",
	} {
		var c syncfiles.ComparedConflict
		for device := range strings.FieldsSeq(devices) {
			c.Versions = append(c.Versions, share.SyncVersion{By: device})
		}
		if got := explainHowToKeep([]syncfiles.ComparedConflict{c, c}, "notes"); !strings.Contains(got, want) {
			t.Errorf("the hint for versions by %s is %q, want %q in it", devices, got, want)
		}
	}
}
