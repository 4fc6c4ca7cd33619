package integration

import (
	"testing"

	"github.com/p2pshare/p2pshare/share"
)

func TestRenamedDeviceJoinsWithItsNewName(t *testing.T) {
	t.Parallel()
	ann, bob := newDevice(t, "ann", nil), newDevice(t, "bob", nil)
	bob.Node.SetAlias("robert")
	bob.join(ann, share.SyncOptions{})
	if devices := ann.status().Devices; len(devices) != 1 || devices[0].Name != "robert" {
		t.Errorf("ann syncs with %+v", devices)
	}
}
