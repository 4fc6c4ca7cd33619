package members

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// FindDevice returns the device of a folder that has this name or peer ID.
func FindDevice(folder report.Synced, which string) (report.SyncedDevice, error) {
	var found []report.SyncedDevice
	var all []string
	for _, d := range folder.Devices {
		all = append(all, fmt.Sprintf("%s (%s)", d.Name, d.Peer))
		if strings.EqualFold(d.Name, which) || d.Peer.String() == which {
			found = append(found, d)
		}
	}
	switch listed := cmp.Or(strings.Join(all, ", "), "none"); {
	case len(found) == 0:
		return report.SyncedDevice{}, report.Explainf(report.ErrNotFound, "%s has no device \"%s\"; it has %s", names.Escape(folder.Dir), names.EscapeCut(which, names.WhatShownMax), listed)
	case len(found) > 1:
		return report.SyncedDevice{}, names.BadWho(fmt.Errorf("%d devices are called \"%s\": name one by its ID: %s", len(found), found[0].Name, tellApart(found)))
	}
	return found[0], nil
}

// tellApart lists devices of the same name. The one that has been absent for the longest time comes first, because it is usually
// an earlier installation.
func tellApart(devices []report.SyncedDevice) string {
	slices.SortFunc(devices, func(a, b report.SyncedDevice) int { return a.Seen.Compare(b.Seen) })
	var texts []string
	for _, d := range devices {
		state := "last here " + d.Seen.Local().Format(time.DateTime)
		if d.Online {
			state = "online now"
		} else if d.Seen.IsZero() {
			state = "never seen here"
		}
		texts = append(texts, fmt.Sprintf("%s (%s)", d.Peer, state))
	}
	return strings.Join(texts, ", ")
}
