package api

import (
	"context"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/share"
)

// ParseWhat parses the name, ID or link of a request. If literal is true, the text is a name even if it looks
// like an ID or link. ParseWhat refuses the texts that CheckSearchable refuses.
func ParseWhat(what string, literal bool) (share.What, error) {
	if literal {
		return share.ParseLiteral(what)
	}
	if err := CheckSearchable(what); err != nil {
		return share.What{}, err
	}
	return share.ParseWhat(what)
}

// SplitOffPath splits PATH from the end of DEVICE/NAME/PATH or @GROUP/NAME/PATH. It returns any other text unchanged.
func SplitOffPath(text string) (what, inside string) {
	parts := strings.SplitN(text, "/", 3)
	if _, err := share.ParseWhat(text); err == nil || len(parts) < 3 { // links have slashes, too
		return text, ""
	}
	what = parts[0] + "/" + parts[1]
	w, err := share.ParseWhat(what)
	hasOwner := w.Group != "" || w.Publisher != "" || w.Petname != ""
	if err != nil || !hasOwner || !w.ID.IsZero() || CheckSearchable(text) != nil {
		return text, ""
	}
	return what, strings.TrimSuffix(parts[2], "/")
}

// CheckSearchable refuses a code, an invitation and the link of a group. A search publishes the hash of the text, which
// would reveal a code.
func CheckSearchable(text string) error {
	if _, _, refusal := FindGroupWord(text); refusal != nil {
		return refusal
	}
	if share.LooksLikeCode(text) {
		return ErrCode
	}
	return nil
}

var ErrCode = fault.Errorf(fault.Usage, "that looks like a code of p2pshare send, which is not searched for as a name").WithKey("error.is_code", nil).
	WithHint("p2pshare get CODE takes it, and POST /api/v1/receive; a name that looks like one is got with --literal")

// FindGroupWord returns the invitation or group link in text, the subcommand of p2pshare group that takes it, and the
// error for other commands. The error is nil if there is none.
func FindGroupWord(text string) (word, command string, refusal *fault.Error) {
	const json = "eyJ" // the base64 of {" follows both prefixes, and tells them from names
	if word := share.PastedWord(text, "p2pshare-invite-"+json); strings.HasPrefix(word, "p2pshare-invite-"+json) {
		return word, "join", fault.Errorf(fault.Usage, "that is an invitation to a group, and not a file").WithKey("error.is_invitation", nil).
			WithHint("give it to p2pshare group join")
	}
	if word := share.PastedWord(text, "p2pshare-group-"+json); strings.HasPrefix(word, "p2pshare-group-"+json) {
		return word, "follow", fault.Errorf(fault.Usage, "that is the link of a group, and not a file").WithKey("error.is_group_link", nil).
			WithHint("give it to p2pshare group follow")
	}
	return "", "", nil
}

// HintForPath returns the hint for a request dir/inside, if dir is not a known publisher.
func HintForPath(dir, inside string) string {
	return "no device or shared folder " + fault.QuoteForShell(dir) + " was found that could have " + fault.QuoteForShell(inside) +
		"\np2pshare lan shows the devices here, and p2pshare trust DEVICE --as CONTACT saves one as a contact, for CONTACT/NAME"
}

// Expanded is a request in which a short ID or the name of a device was replaced. Neither proves anything.
type Expanded struct {
	What      share.What
	Publisher peer.ID // the publisher of the listed share; empty: unknown
	// Doubt tells the user what was assumed, and is safe for a terminal. It is empty if nothing was replaced.
	Doubt string
}

// ExpandFunc replaces the abbreviations that lists print. The peers are asked besides those on the local network.
type ExpandFunc func(ctx context.Context, what share.What, peers []peer.AddrInfo) (Expanded, error)
