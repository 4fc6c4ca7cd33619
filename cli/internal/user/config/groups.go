package config

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

// saveAndListGroups is like Save for the settings of a data directory. If the network key changes, it returns the groups with
// their other members, because a group works only between devices with the same key.
func saveAndListGroups(home string, values map[string]any) ([]coord.Roster, error) {
	last := readSavedNetwork(home)
	if err := Save(filepath.Join(home, FileName), values); err != nil || readSavedNetwork(home) == last {
		return nil, err
	}
	return listGroupsWithOthers(home), nil
}

// ListAffectedGroups returns the groups whose other members also need this network key. Call it before the values are saved.
func (j *Join) ListAffectedGroups(home string) []coord.Roster {
	if j.Key.IsZero() || networkOf(j.Key) == readSavedNetwork(home) {
		return nil
	}
	return listGroupsWithOthers(home)
}

func listGroupsWithOthers(home string) (groups []coord.Roster) {
	all := coord.ReadRosters(home)
	if len(all) == 0 {
		return nil
	}

	var self peer.ID // if it is unknown, this device is listed with the others
	if key, err := node.LoadIdentity(home); err == nil {
		self, _ = peer.IDFromPrivateKey(key)
	}

	for _, g := range all {
		g.Members = slices.DeleteFunc(g.Members, func(p peer.ID) bool { return p == self })
		if len(g.Members) > 0 {
			groups = append(groups, g)
		}
	}
	return groups
}

// warnAboutGroups names the members that need the saved network key. This device can't know which of them have it already.
func warnAboutGroups(con *console.Console, home string, groups []coord.Roster) {
	need := "the line with this key is also needed on"
	if readSavedNetwork(home) == "" {
		need = "p2pshare config unset network_key is also needed on"
	}

	for _, g := range groups {
		devices := con.Devices()
		var names []string
		for _, p := range g.Members {
			names = append(names, devices.PetnameOrName(p))
		}
		con.PrintWarning("group %q works only between devices with the same network key, or with none: %s %s", share.Escape(g.Name), need, strings.Join(names, ", "))
	}
}
