package pinning

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	sharereport "github.com/p2pshare/p2pshare/share/report"
)

// This file collects the facts from which ChooseName names the pin of a path. It reads none of the user's files, and sends no
// name of a sealed pin to the group.

// NamePath returns the name and the kind of a path's pin. It refuses a readable pin under the name of a sealed one.
func (pn *Pinner) NamePath(ctx context.Context, g report.Known, req report.NameRequest) (report.NamedPin, error) {
	n := &namer{pinner: pn, group: g, client: pn.groups.Client(g.ID), req: req}
	if err := n.collectFacts(ctx); err != nil {
		return report.NamedPin{}, err
	}

	wanted, reason := ChooseName(n.facts)
	if err := n.refuseIfSealed(ctx, wanted, reason); err != nil {
		return report.NamedPin{}, err
	}
	mayYield := req.Repetition != report.KeepsName || req.YieldsToPath
	if mayYield && reason != report.NameIsAsked && wanted.Name != "" {
		if err := n.collectRival(ctx, wanted); err != nil {
			return report.NamedPin{}, err
		}
	}

	named := report.NamedPin{}
	named.PathPin, named.Reason = ChooseName(n.facts)
	named.Note = n.explainChoice(named, wanted)
	return named, nil
}

// namer answers one NameRequest.
type namer struct {
	pinner *Pinner
	group  report.Known
	client Client
	req    report.NameRequest

	kind  share.Kind
	facts Naming
	rival string // for the user; set with Naming.Rival
}

func (n *namer) collectFacts(ctx context.Context) error {
	pn := n.pinner
	asked := n.req.Asked
	if asked.Name != "" {
		var err error
		asked.Name, err = parseAskedName(string(asked.Name))
		if err != nil {
			return err
		}
	}

	n.kind = share.KindFile
	if info, err := os.Stat(n.req.Path); err == nil && info.IsDir() { // the pin reports an error
		n.kind = share.KindDir
	}

	n.facts = Naming{Asked: asked, Repetition: n.req.Repetition, YieldsToPath: n.req.YieldsToPath}
	n.facts.BaseName, _ = share.ParseName(filepath.Base(n.req.Path)) // the pin refuses an invalid name
	shared, _ := pn.records.Find(sharereport.Owner{}, pn.cfg.Library.PathOfShare(n.req.Path))
	if pn.cfg.Library.IsPublisherOf(shared) { // a download does not name the pin of its path
		n.facts.ShareName = shared.Name
	}

	if n.req.Repeated.Name != "" {
		n.facts.Pins = []report.PathPin{n.req.Repeated}
	}
	for _, origins := range pn.origins.listForPath(n.req.Path) {
		pin, exists, err := n.findPin(ctx, origins)
		if err != nil {
			return err
		}
		if exists {
			n.facts.Pins = append(n.facts.Pins, pin)
		}
	}
	return nil
}

func parseAskedName(text string) (share.Name, error) {
	name, err := share.ParseName(text)
	if err == nil && (IsSecondName(text) || IsSealed(text)) {
		err = Errorf(wire.ErrInvalid, "%q has the form of a name that p2pshare makes itself", share.Escape(text)).WithHint("choose another name")
	}
	return name, err
}

// findPin returns false if the origins are those of another group, of a second name, or of a name that is no longer pinned.
func (n *namer) findPin(ctx context.Context, o pathOrigins) (_ report.PathPin, exists bool, err error) {
	if o.Name == "" {
		o.Origins, err = n.completeOldOrigins(ctx, o)
	}
	if err != nil || !n.pinner.origins.isFileOf(o.file, n.group.ID, o.Name) || IsSecondName(string(o.Name)) {
		return report.PathPin{}, false, err
	}

	pin := report.PathPin{Name: cmp.Or(o.PlainName, o.Name), IsSealed: o.PlainName != ""}
	_, err = n.client.Resolve(ctx, string(o.Name), wire.ReadFresh)
	if errors.Is(err, wire.ErrNotFound) {
		_, exists, err = findKept(ctx, n.client, o.Name, n.pinner.self)
		return pin, exists, err
	}
	return pin, err == nil, err
}

// completeOldOrigins finds the names for origins that release 0.7.0 has stored. It has only hashed the name in the group, and
// has sealed each path under its last component.
func (n *namer) completeOldOrigins(ctx context.Context, o pathOrigins) (Origins, error) {
	var ids []content.ID
	for _, v := range o.Versions {
		ids = append(ids, v.ID)
	}
	pins, err := n.client.PinsOf(ctx, ids, wire.ReadFresh)

	base, _ := share.ParseName(filepath.Base(o.path))                      // it has been pinned, so it is valid
	sealed, _ := n.nameInGroup(report.PathPin{Name: base, IsSealed: true}) // empty without a recovery phrase
	names := []share.Name{base, n.facts.ShareName, sealed}
	for _, p := range pins {
		for _, text := range p.Names {
			second, _ := ParseSecondName(text)
			names = append(names, cmp.Or(second.base, share.Name(text)))
		}
	}

	for _, name := range names {
		if n.pinner.origins.isFileOf(o.file, n.group.ID, name) {
			o.Name = name
		}
	}
	if IsSealed(string(o.Name)) && o.Name != base {
		o.PlainName = base
	}
	return o.Origins, err
}

// nameInGroup returns the name of a pin as the members see it.
func (n *namer) nameInGroup(pin report.PathPin) (share.Name, error) {
	switch {
	case !pin.IsSealed:
		return pin.Name, nil
	case n.pinner.cfg.Sealed == nil:
		return "", errCannotSeal(pin.Name, n.group)
	}
	return n.pinner.cfg.Sealed.PinName(n.kind, pin.Name)
}

func errCannotSeal(name share.Name, g report.Known) error {
	return Errorf(share.ErrRefused, "%s is encrypted in %s, and this program can't encrypt its next version", share.Escape(string(name)), share.Escape(g.Name))
}

// refuseIfSealed also looks at the last component of a new path, because a sealed folder may have been moved there.
func (n *namer) refuseIfSealed(ctx context.Context, pin report.PathPin, reason report.NameReason) error {
	if pin.IsSealed {
		return nil
	}

	err := n.pinner.RefuseIfNameSealed(ctx, n.group, string(pin.Name))
	if err == nil && reason == report.NameIsDefault && pin.Name != n.facts.BaseName {
		err = n.pinner.RefuseIfNameSealed(ctx, n.group, n.req.Path)
	}
	return err
}

// collectRival adds the facts about the name that a repetition wants.
func (n *namer) collectRival(ctx context.Context, wanted report.PathPin) error {
	name, err := n.nameInGroup(wanted)
	if err != nil {
		return err
	}
	if err := n.findRival(ctx, name); err != nil || n.facts.Rival == NoRival {
		return err
	}

	n.facts.FreeName, err = n.findFreeName(ctx, wanted)
	return err
}

func (n *namer) findRival(ctx context.Context, name share.Name) error {
	if n.isRepeatedEarlier(name) {
		n.facts.Rival = RivalPath
		n.facts.IsRivalEarlier = true
		n.rival = "another path that this device repeats"
		return nil
	}

	b, err := n.client.Resolve(ctx, string(name), wire.ReadFresh)
	if errors.Is(err, wire.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	members, err := n.client.Members(ctx, wire.ReadFresh)
	if err != nil {
		return err
	}

	self := n.pinner.self
	pinners := slices.Concat([]report.Peer{b.By}, ListPinners(readPinnersHistory(ctx, n.client, b.Name, b.ID), b.ID))
	pinners = slices.DeleteFunc(pinners, func(p report.Peer) bool {
		return p != self && !slices.ContainsFunc(members, func(m report.Member) bool { return m.Peer == p })
	})
	origin := n.pinner.origins.read(ownedKey{n.group.ID, name.Lookup()}).PathOf(b.ID)
	wentBackToOwn := origin != "" && !slices.Contains(pinners, self)

	switch {
	case len(pinners) > 0 && pinners[len(pinners)-1] != self && !wentBackToOwn:
		first := pinners[len(pinners)-1]
		n.facts.Rival = RivalMember
		n.facts.IsRivalEarlier = n.facts.Repetition == report.UnsettledRepetition && n.hasPinnedEarlier(ctx, name, first)
		n.rival = cmp.Or(share.Escape(n.pinner.aliasOf(first)), n.pinner.peerDisplayName(first).String())
	case origin != "" && !share.IsSamePlace(origin, n.req.Path):
		n.facts.Rival = RivalPath
		n.rival = "another path, " + share.Escape(origin)
	}
	return nil
}

func (n *namer) isRepeatedEarlier(name share.Name) bool {
	return slices.ContainsFunc(n.req.Earlier, func(other share.Name) bool { return other.Lookup() == name.Lookup() })
}

// hasPinnedEarlier reports whether a member has pinned a name before this device did. Members keep the first version of a name,
// so both devices get the same answer.
func (n *namer) hasPinnedEarlier(ctx context.Context, name share.Name, member report.Peer) bool {
	history := n.client.History(string(name))
	versions, err := n.client.Versions(ctx, name)
	if err != nil || len(history) == 0 {
		return false // the next run asks again
	}

	var first report.Peer
	for _, b := range extendHistory(history, versions) {
		if b.ID.IsZero() { // the name was unpinned
			break
		}
		if b.By == member || b.By == n.pinner.self {
			first = b.By
		}
	}
	return first == member
}

// findFreeName returns the first proposal that is unused, or that this path has got before.
func (n *namer) findFreeName(ctx context.Context, taken report.PathPin) (share.Name, error) {
	pn := n.pinner
	for attempt := 1; ; attempt++ {
		pin := report.PathPin{Name: ProposeOwnName(taken.Name, n.kind == share.KindDir, pn.aliasOf(pn.self), attempt), IsSealed: taken.IsSealed}
		name, err := n.nameInGroup(pin)
		if err != nil {
			return "", err
		}
		if n.isRepeatedEarlier(name) || n.refuseIfSealed(ctx, pin, report.NameIsOwn) != nil {
			continue
		}

		b, err := n.client.Resolve(ctx, string(name), wire.ReadFresh)
		if errors.Is(err, wire.ErrNotFound) {
			return pin.Name, nil
		}
		if err != nil {
			return "", err
		}

		origin := pn.origins.read(ownedKey{n.group.ID, name.Lookup()}).PathOf(b.ID)
		if origin != "" && share.IsSamePlace(origin, n.req.Path) {
			return pin.Name, nil
		}
	}
}

// explainChoice returns the note for the user. wanted is the pin that the path would have got without a rival.
func (n *namer) explainChoice(named report.NamedPin, wanted report.PathPin) string {
	quote := n.pinner.cfg.Quote
	name := share.Escape(string(named.Name))
	isRenamed := func(p report.PathPin) bool { return p.Name.Lookup() != named.Name.Lookup() }

	switch {
	case named.Reason == report.NameIsOwn:
		taken := share.Escape(string(wanted.Name))
		return fmt.Sprintf("%s belongs to %s, so this one is pinned as %s; to continue %s instead: p2pshare pin %s --name %s --replace --group %s",
			taken, n.rival, name, taken, quote(n.req.Path), quote(string(wanted.Name)), quote(n.group.Name))
	case named.Reason == report.NameIsAsked && len(n.facts.Pins) > 0 && isRenamed(n.facts.Pins[0]):
		return fmt.Sprintf("the earlier versions of this path stay under the name %s, until you unpin that", share.Escape(string(n.facts.Pins[0].Name)))
	case named.IsSealed && !n.req.Asked.IsSealed:
		return "it is encrypted, like the earlier versions of this path"
	case named.Reason == report.NameIsKept && isRenamed(report.PathPin{Name: cmp.Or(n.facts.ShareName, n.facts.BaseName)}):
		return fmt.Sprintf("this path keeps the name %s; --name changes that", name)
	}
	return ""
}
