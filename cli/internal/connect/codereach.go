package connect

import (
	"context"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/offers"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share"
)

// A command waits at most postingMax until the Mainline DHT has confirmed its code, and checks that every postingEvery.
const (
	postingMax   = 20 * time.Second
	postingEvery = 500 * time.Millisecond
)

// AwaitCodeReach returns where a new code works once the daemon has posted it in the Mainline DHT. It is for commands that end
// after they have printed the code, and so can't correct the line "reach". If the daemon does not use that network, its first
// answer is returned at once.
func AwaitCodeReach(ctx context.Context, con *console.Console, client *control.Client, first offers.Reach) (share.LinkReach, []api.Obstacle) {
	usesMainline := slices.Contains(first.Flags, "--internet")
	if !usesMainline || first.Reach != share.LinkNetwork {
		return first.Reach, first.Obstacles
	}
	status := awaitPosting(ctx, func() (control.Status, error) { return client.Status(ctx) })
	if status == nil {
		return first.Reach, first.Obstacles
	}
	if isPosting(status) {
		con.PrintNote("the public networks have not confirmed the code yet; the daemon keeps trying")
	}
	return status.Reach, status.Obstacles
}

// awaitPosting returns the last status that it could read, or nil. An error only ends the wait, because the code is made already.
func awaitPosting(ctx context.Context, readStatus func() (control.Status, error)) (last *control.Status) {
	ctx, cancel := context.WithTimeout(ctx, postingMax)
	defer cancel()
	for {
		status, err := readStatus()
		if err != nil {
			return last
		}
		last = &status
		if !isPosting(last) || chans.Await(ctx, time.After(postingEvery)) != nil {
			return last
		}
	}
}

// isPosting reports whether a peer's codes may soon work on other networks without any action of the user.
func isPosting(status *control.Status) bool {
	isLasting := func(o api.Obstacle) bool { return o.Key == api.KeyOnlyLoopback || (!o.Local && o.Remedy != "") }
	return status.Mainline && status.Reach == share.LinkNetwork && !slices.ContainsFunc(status.Obstacles, isLasting)
}
