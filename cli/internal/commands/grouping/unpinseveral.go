package grouping

import (
	"cmp"
	"context"
	"net/url"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// This file has unpin with several arguments. The command itself checks that all exist, because the API can't
// try a removal. The daemon still decides what each argument removes.

// unpinTarget is an argument that exists.
type unpinTarget struct {
	what    string
	version pinVersionKey // zero unless the argument is NAME#ID
}

// pinVersionKey is the same for all spellings of a version.
type pinVersionKey struct {
	name pinnedName
	id   content.ID
}

func unpinSeveral(ctx context.Context, con *console.Console, use *connect.Session, req groups.PinRequest, whats []string) error {
	targets, err := findUnpinTargets(ctx, con, use, req, whats)
	if err != nil {
		return err
	}

	for _, what := range orderRemovals(targets) {
		req.What = what
		switch err := unpinAndPrint(ctx, con, use, req); {
		case err == nil:
		case isNotFound(err): // an earlier argument has meant the same pin
			con.PrintNote("%s is already unpinned", share.Escape(what))
		default:
			if fatal := reportUnlessFatal(ctx, con, what, err); fatal != nil {
				return markUnknownIfDaemonStopped(fatal, "p2pshare pins")
			}
		}
	}
	return nil
}

// orderRemovals returns each target once, and the versions before the names. A request for a version that was just unpinned,
// alone or with its name, would delete it at once instead of after a day.
func orderRemovals(targets []unpinTarget) []string {
	var versions, names []string
	isListed := map[pinVersionKey]bool{}
	for _, t := range targets {
		switch {
		case t.version.id.IsZero():
			if !slices.Contains(names, t.what) {
				names = append(names, t.what)
			}
		case !isListed[t.version]:
			isListed[t.version] = true
			versions = append(versions, t.what)
		}
	}
	return append(versions, names...)
}

// findUnpinTargets prints an error for each argument that it can't find, and then fails.
func findUnpinTargets(ctx context.Context, con *console.Console, use *connect.Session, req groups.PinRequest, whats []string) (targets []unpinTarget, _ error) {
	find := func(ctx context.Context, what string) (pinVersionKey, error) {
		req := req
		req.What = what
		return findPinned(ctx, use, req)
	}
	collect := func(what string, version pinVersionKey, err error) error {
		if err != nil {
			return reportUnlessFatal(ctx, con, what, err)
		}
		targets = append(targets, unpinTarget{what, version})
		return nil
	}

	if _, err := connect.RunConcurrently(ctx, whats, find, collect); err != nil {
		return nil, err
	}
	if len(targets) == len(whats) {
		return targets, nil
	}

	e := fault.Errorf(con.ExitCode, "nothing was unpinned")
	if con.ExitCode == fault.NotFound {
		e = e.WithHint("a name with spaces needs quotes: %s", formatUnpinCommand(req, strings.Join(whats, " ")))
	}
	return nil, e
}

func formatUnpinCommand(req groups.PinRequest, what string) string {
	line := "p2pshare unpin " + fault.QuoteForShell(what)
	if req.Group != "" {
		line += " --group " + fault.QuoteForShell(req.Group)
	}
	return line
}

// findPinned returns an error unless the group has what a request names. It accepts the forms of DELETE /pins.
func findPinned(ctx context.Context, use *connect.Session, req groups.PinRequest) (version pinVersionKey, _ error) {
	what, err := api.ParseWhat(req.What, req.Literal || share.LooksLikeCode(req.What))
	if err != nil {
		return version, err
	}
	group := cmp.Or(req.Group, what.Group)
	if what.Group != "" && what.Group != group {
		return version, fault.Errorf(fault.Usage, "%q is not a name in %s", share.Escape(req.What), share.Escape(group))
	}

	if !what.ID.IsZero() {
		return version, findPinnedID(ctx, use, group, req.What, func(p groups.PinLine) bool {
			return p.ID == what.ID || (p.Sealed != nil && p.Sealed.ID == what.ID)
		})
	}

	wholeName := what.Name
	if what.Prefix != "" {
		wholeName = share.Name(req.What)
	}
	if what, _ := what.AsVersion(); what.Prefix != "" { // first, so that the members do not learn a sealed name
		version, err = findPinnedVersion(ctx, use, group, what)
		if err != nil || !version.id.IsZero() {
			return version, err
		}
	}

	err = findPinnedName(ctx, use, group, wholeName)
	prefix := strings.ToLower(req.What)
	if isNotFound(err) && !req.Literal && share.IsShortID(prefix) {
		err = findPinnedID(ctx, use, group, req.What, func(p groups.PinLine) bool { return strings.HasPrefix(p.ID.Hex(), prefix) })
	}
	return version, err
}

// findPinnedVersion returns the zero key if there is no such version.
func findPinnedVersion(ctx context.Context, use *connect.Session, group string, what share.What) (pinVersionKey, error) {
	all, err := use.PinVersions(ctx, group, what.Name)
	if err != nil && !isNotFound(err) {
		return pinVersionKey{}, err
	}

	for _, v := range all.Versions {
		isSealedMatch := v.Sealed != nil && strings.HasPrefix(v.Sealed.ID.Hex(), what.Prefix)
		if isSealedMatch || strings.HasPrefix(v.ID.Hex(), what.Prefix) {
			return pinVersionKey{pinnedName{all.Group, share.Name(all.Name).Lookup()}, v.ID}, nil
		}
	}
	return pinVersionKey{}, nil
}

func findPinnedName(ctx context.Context, use *connect.Session, group string, name share.Name) error {
	all, err := use.PinVersions(ctx, group, name)
	if err != nil {
		return err
	}

	isCurrent := func(v groups.PinVersion) bool { return v.Current }
	if !slices.ContainsFunc(all.Versions, isCurrent) { // the versions of an unpinned name stay for a day
		return explainNotPinned(string(name))
	}
	return nil
}

func findPinnedID(ctx context.Context, use *connect.Session, group, typed string, matches func(groups.PinLine) bool) error {
	for p, err := range use.Pins(ctx, url.Values{"group": {group}, "fresh": {"true"}}) {
		if err != nil || matches(p) {
			return err
		}
	}
	return explainNotPinned(typed)
}

func explainNotPinned(what string) error {
	return fault.Errorf(fault.NotFound, "%q is not pinned", share.Escape(what)).WithHint("p2pshare pins lists what is pinned")
}

func isNotFound(err error) bool { return err != nil && fault.Of(err).Code == fault.NotFound }
