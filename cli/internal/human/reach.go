package human

import (
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/share"
)

// Reach returns from where others can reach this peer, and the obstacles.
func Reach(where share.LinkReach, obstacles []api.Obstacle) string {
	if i := slices.IndexFunc(obstacles, func(o api.Obstacle) bool { return o.Key == api.KeyMostHomes }); i >= 0 {
		return QualifiedReach("from most homes", where, slices.Delete(slices.Clone(obstacles), i, i+1))
	}
	if where == share.LinkAnywhere {
		return QualifiedReach("from anywhere", where, obstacles)
	}
	return QualifiedReach("on this network", where, obstacles)
}

// QualifiedReach is like Reach, with the text plain for a peer without obstacles.
func QualifiedReach(plain string, where share.LinkReach, obstacles []api.Obstacle) string {
	if i := slices.IndexFunc(obstacles, func(o api.Obstacle) bool { return o.Key == api.KeyClosed }); i >= 0 {
		return QualifiedReach(plain+", "+obstacles[i].Message, where, slices.Delete(slices.Clone(obstacles), i, i+1))
	}
	var why []string
	for _, o := range obstacles {
		why = append(why, o.Message)
	}
	cutOff := slices.ContainsFunc(obstacles, func(o api.Obstacle) bool { return o.Local })
	switch {
	case len(why) == 0:
		return plain
	case obstacles[0].Key == api.KeyOnlyLoopback && where != share.LinkAnywhere:
		plain = "on this device only"
	case !cutOff:
		plain += " only"
	case where == share.LinkAnywhere:
		plain += ", but probably not on this network"
	default:
		plain = "probably only this computer"
	}
	return plain + ": " + strings.Join(why, "; ")
}
