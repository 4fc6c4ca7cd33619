package sharing

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/names"
)

// lacksContactName reports whether a request of trust saves a contact, and the user has typed no name for it.
func lacksContactName(req control.NamesRequest, isContact bool) bool {
	switch {
	case req.Petname != "" || req.Name != "":
		return false
	case req.Accept != nil:
		return *req.Accept && !isContact
	}
	return true
}

// chooseContactName returns the name for trust without --as. A contact keeps its name, and another device gets the one that
// it gives itself. accepts adds --accept to the command in the error.
func chooseContactName(ctx context.Context, con *console.Console, use *connect.Session, p peer.ID, accepts bool) (string, error) {
	devices := con.Devices()
	if name := devices.Petname(p); name != "" {
		return string(name), nil
	}
	alias := cmp.Or(devices.Aliases[p], findAliasInInbox(ctx, use, p))
	obstacle := findNameObstacle(alias, p, devices, listGroupNames(ctx, use))
	if obstacle == "" {
		return alias, nil
	}
	command := "p2pshare trust " + p.String()
	if accepts {
		command += " --accept"
	}
	return "", fault.Errorf(fault.Usage, "%s; choose a name: %s --as NAME", obstacle, command)
}

// findAliasInInbox returns the name in the newest offer of p, or "". A sender on another network has no other known name.
func findAliasInInbox(ctx context.Context, use *connect.Session, p peer.ID) (alias string) {
	for o, err := range use.Inbox(ctx, false) {
		if err == nil && o.From == p && !o.Sealed { // a sealed offer has the name of its maker, and the ID of its holder
			alias = o.Alias
		}
	}
	return alias
}

// listGroupNames ignores errors, because @GROUP means the group even beside a contact of that name.
func listGroupNames(ctx context.Context, use *connect.Session) (all []string) {
	if use.Own != nil { // a peer that is offline does not answer requests about groups
		for _, g := range use.Own.Coord.Known() {
			all = append(all, g.Name)
		}
		return all
	}
	for g, err := range use.Groups(ctx, "") {
		if err == nil {
			all = append(all, g.Group)
		}
	}
	return all
}

// findNameObstacle returns why the alias of p can't become its name as a contact, or "". Any device can choose any alias, and
// a contact wins over other meanings of a word. So the alias must not mean anything else yet.
func findNameObstacle(alias string, p peer.ID, devices human.Devices, groups []string) string {
	var contacts, others []string
	for _, contact := range devices.Friends {
		contacts = append(contacts, string(contact.Name))
	}
	for other, name := range devices.Aliases {
		if other != p && other != devices.Self {
			others = append(others, name)
		}
	}
	claim := "that device calls itself " + human.QuoteAlias(alias)
	switch {
	case alias == "":
		return "the name of that device is not known here"
	case !isPlainName(alias):
		return claim + ", which can't be the name of a contact"
	case resemblesAny(alias, contacts):
		return claim + ", like one of your contacts"
	case resemblesAny(alias, groups):
		return claim + ", like one of your groups"
	case resemblesAny(alias, others):
		return claim + ", like another device that was seen here"
	}
	return ""
}

// isPlainName reports whether an alias is a valid petname that screens show unchanged, and that commands read as one name.
func isPlainName(alias string) bool {
	_, badPetname := share.ParsePetname(alias)
	_, noAddress := netip.ParseAddr(alias)
	isShortID := strings.HasPrefix(strings.ToLower(alias), "12d3koow")
	isOtherWord := noAddress == nil || isShortID || share.LooksLikeCode(alias)
	hasSyntax := strings.HasPrefix(alias, "-") || strings.HasPrefix(alias, "~") || strings.ContainsAny(alias, `",`)
	return badPetname == nil && human.Alias(alias) == alias && !isOtherWord && !hasSyntax
}

// resemblesAny reports whether alias is typed like one of the taken names, or looks like one.
func resemblesAny(alias string, taken []string) bool {
	var lookalikes share.Lookalikes
	for _, name := range taken {
		lookalikes.Add(name)
	}
	isSame := func(name string) bool {
		return names.IsTypedAlias(alias, name) || share.Name(alias).Lookup() == share.Name(name).Lookup()
	}
	return slices.ContainsFunc(taken, isSame) || lookalikes.Like(alias) != ""
}
