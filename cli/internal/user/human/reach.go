package human

import (
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/share"
)

// ViaBootstrap is the reach of a peer whose bootstrap peer has no known public address.
const ViaBootstrap = "on this network and through your bootstrap peer"

// Reach returns from where others can reach this peer, and the obstacles.
func Reach(where share.LinkReach, obstacles []api.Obstacle) string {
	if mostHomes, others := takeObstacle(obstacles, api.KeyMostHomes); mostHomes != nil {
		return QualifiedReach("from most homes", where, others)
	}
	if where == share.LinkAnywhere {
		return QualifiedReach("from anywhere", where, obstacles)
	}
	return QualifiedReach("on this network", where, obstacles)
}

// QualifiedReach is like Reach, with the text plain for a peer without obstacles.
func QualifiedReach(plain string, where share.LinkReach, obstacles []api.Obstacle) string {
	viaBootstrap, obstacles := takeObstacle(obstacles, api.KeyViaBootstrap)
	closed, obstacles := takeObstacle(obstacles, api.KeyClosed)
	cutOff := slices.ContainsFunc(obstacles, func(o api.Obstacle) bool { return o.Local })
	goesFar := where == share.LinkAnywhere || viaBootstrap != nil

	switch {
	case viaBootstrap != nil && cutOff:
		plain = "through your bootstrap peer"
	case viaBootstrap != nil:
		plain = ViaBootstrap
	}
	if closed != nil {
		plain += ", " + closed.Message
	}

	switch {
	case len(obstacles) == 0:
		return plain
	case obstacles[0].Key == api.KeyOnlyLoopback && !goesFar:
		plain = "on this device only"
	case !cutOff:
		plain += " only"
	case goesFar:
		plain += ", but probably not on this network"
	default:
		plain = "probably only this computer"
	}

	var why []string
	for _, o := range obstacles {
		why = append(why, o.Message)
	}
	return plain + ": " + strings.Join(why, "; ")
}

// IsUnhindered reports whether the text of Reach names no obstacle.
func IsUnhindered(obstacles []api.Obstacle) bool {
	_, others := takeObstacle(obstacles, api.KeyViaBootstrap)
	return len(others) == 0
}

// takeObstacle returns the obstacle with a key, or nil, and the other ones.
func takeObstacle(all []api.Obstacle, key string) (taken *api.Obstacle, others []api.Obstacle) {
	i := slices.IndexFunc(all, func(o api.Obstacle) bool { return o.Key == key })
	if i < 0 {
		return nil, all
	}
	return &all[i], slices.Delete(slices.Clone(all), i, i+1)
}
