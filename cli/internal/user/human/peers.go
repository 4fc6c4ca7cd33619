package human

import (
	"cmp"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
)

// Devices names peers for the user.
type Devices struct {
	share.Trust
	Aliases map[peer.ID]string // the names that devices have given themselves; untrusted text
	Self    peer.ID
	Brief   bool // a person reads the names; otherwise they have the form that scripts know
}

// HasName reports whether a peer has a petname or a known alias.
func (d Devices) HasName(p peer.ID) bool { return d.Petname(p) != "" || d.Aliases[p] != "" }

// Peer returns the petname of a peer, or else its alias, or else its short ID. The argument alias may be empty. In brief
// output an alias has quotes, so that it can't pass for a petname.
func (d Devices) Peer(p peer.ID, alias string) string {
	if d.Brief {
		alias = cmp.Or(alias, d.Aliases[p])
	}
	switch {
	case alias == "" || d.Petname(p) != "":
		return d.Who(p)
	case !d.Brief:
		return fault.OneLine(alias)
	case d.ResemblesContact(alias):
		return QuoteAlias(alias) + " (not your contact)"
	}
	return QuoteAlias(alias)
}

// ResemblesContact reports whether an alias is a petname, or looks like one.
func (d Devices) ResemblesContact(alias string) bool {
	var petnames share.Lookalikes
	for _, f := range d.Friends {
		petnames.Add(string(f.Name))
	}
	alias = strings.TrimSpace(alias)
	_, same := d.Friend(share.Petname(alias))
	return same || petnames.Like(alias) != ""
}

// PeerWithID is like Peer, and adds the start of the ID, so that the user can check which peer it is. In brief output a contact
// needs none. Without a name it returns the full ID, which is then all that the user can type.
func (d Devices) PeerWithID(p peer.ID, alias string) string {
	if alias == p.String() {
		alias = ""
	}
	name := d.Peer(p, alias)
	short := share.ShortPeer(p)
	switch {
	case d.Brief && d.Petname(p) != "":
		return name
	case name == short:
		return p.String()
	}
	return name + " (" + short + ")"
}

// Name returns the name of a peer in brief output, and otherwise its full ID.
func (d Devices) Name(p peer.ID) string {
	switch {
	case !d.Brief:
		return p.String()
	case p == d.Self:
		return "this device (" + share.ShortPeer(p) + ")"
	}
	return d.PeerWithID(p, "")
}

// PetnameOrName is like Name, but returns a petname also if the output is not brief.
func (d Devices) PetnameOrName(p peer.ID) string {
	if d.Petname(p) != "" {
		return d.Who(p)
	}
	return d.Name(p)
}

// WordBriefly returns the brief form of a sentence, with the names of its devices and with short content IDs.
func (d Devices) WordBriefly(s report.Sentence) string {
	var b strings.Builder
	for _, part := range s.Brief() {
		b.WriteString(d.wordPart(part))
	}
	return fault.OneLine(b.String())
}

func (d Devices) wordPart(part report.SentencePart) string {
	switch {
	case !part.Content.IsZero():
		return part.Content.Short()
	case part.Device == "" || !d.HasName(part.Device):
		return part.Text
	case part.Text == part.Device.String(): // the full form lets the user check which device it is
		return d.PeerWithID(part.Device, "")
	}
	return d.Peer(part.Device, "")
}

// Find returns the candidate whose alias or short ID is text, or "". It returns an error if there are several.
func (d Devices) Find(text string, candidates []peer.ID) (found peer.ID, _ error) {
	for _, p := range candidates {
		isAlias := d.Aliases[p] != "" && (strings.EqualFold(text, d.Aliases[p]) || strings.EqualFold(text, Alias(d.Aliases[p])))
		if !isAlias && strings.TrimRight(text, ".…")+"…" != share.ShortPeer(p) {
			continue
		}
		if found != "" {
			return "", fault.Errorf(fault.Usage, "%q fits several devices", text).WithHint("type a full ID, such as %s or %s", found, p)
		}
		found = p
	}
	return found, nil
}

// QuoteAlias is Alias in quotes, which the alias can't close.
func QuoteAlias(alias string) string { return `"` + strings.ReplaceAll(Alias(alias), `"`, `\"`) + `"` }

// aliasMax limits the length of a displayed alias. It is shorter than a peer ID, so that an alias can't be
// mistaken for the ID beside it.
const aliasMax = 32

// Alias returns a peer's alias for display. It collapses white space, so that an alias can't look like
// two columns.
func Alias(alias string) string {
	name := share.Escape(strings.Join(strings.Fields(alias), " "))
	if r := []rune(name); len(r) > aliasMax {
		name = string(r[:aliasMax-1]) + "…"
	}
	return cmp.Or(name, "?")
}
