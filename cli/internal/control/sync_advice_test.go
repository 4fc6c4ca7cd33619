package control

import (
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/finding"
	"github.com/p2pshare/p2pshare/share"
)

// Such a device counts as offline, but switching it on does not help.
func TestOutdatedDeviceOfAFolderIsNamed(t *testing.T) {
	var messages []string
	add := func(kind finding.Kind, values share.Values) { messages = append(messages, kind.Report(values).Message) }
	new(SyncedDir).examineDevice(share.SyncedDevice{Name: "nas", IsOutdated: true}, time.Now(), add)

	if len(messages) != 1 || !strings.HasPrefix(messages[0], "nas needs an update") {
		t.Errorf("the findings are %q, want that nas needs an update", messages)
	}
}
