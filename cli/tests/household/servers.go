package household

import (
	"fmt"
	"time"
)

// addServer adds a member that stores copies, and pins nothing.
func (f *family) addServer(role string) *device {
	d := f.addDevice(fmt.Sprint("server", len(f.devices)), f.home)
	f.wake(d)
	f.readID(d)
	f.arrange(d, append(f.inviteAs(role), "--capacity", roomy)...)
	return d
}

// replaceServer adds a new server, lets the old one hand over its copies, and throws it away. The successor of the NAS also
// gets its vote and its role. flags are those of the command that leaves.
func (f *family) replaceServer(old *device, flags ...string) (next *device) {
	if old == f.nas {
		next = f.addServer("voter")
		f.arrange(old, "group", "grant", next.id, "admin")
		f.nas = next
	} else {
		next = f.addServer("storage")
	}
	f.story.tell("%s replaces %s", next.name, old.name)
	f.story.Counts["replaced servers"]++
	time.Sleep(settleTime)
	f.arrange(old, append([]string{"group", "leave", "--drain"}, flags...)...)
	time.Sleep(settleTime)
	f.loseDevice(old)
	return next
}
