package sending

import (
	"fmt"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/share"
)

func offerText(o share.Offer) string {
	what, amount := offerNamesAndSize(o)
	return what + amount
}

// offerNamesAndSize returns the names in an offer, and the number of further names with the total size.
func offerNamesAndSize(o share.Offer) (what, amount string) {
	if o.Receive {
		return "files that others send", ""
	}
	if isStoredForOther(o) {
		return "encrypted files", ", " + human.Size(o.Size)
	}
	if len(o.Items) == 0 {
		return "a text", ""
	}
	var named []string
	for _, item := range o.Items[:min(len(o.Items), itemsNamed)] {
		named = append(named, human.Name(item.Name, item.Kind))
	}
	if more := o.Count - itemsNamed; more > 0 {
		amount = fmt.Sprintf(" and %d more", more)
	}
	if o.Size > 0 || !slices.ContainsFunc(o.Items, func(item share.OfferItem) bool { return item.Kind == share.KindDir }) { // otherwise the size may be unknown
		amount += ", " + human.Size(o.Size-o.LinkedSize)
		if o.Count > 1 {
			amount += " in all"
		}
		if asCopies := human.Size(o.Size); asCopies != human.Size(o.Size-o.LinkedSize) { // the receiver agrees to that much
			amount += " (" + asCopies + " if symbolic links become copies)"
		}
	}
	return strings.Join(named, ", "), amount
}

const itemsNamed = 3

// isStoredForOther reports whether another peer has left an offer here, which this peer can't read.
func isStoredForOther(o share.Offer) bool { return o.Sealed && len(o.Items) == 0 && o.Text == "" }

// senderDisplayName returns the name of the sender of an offer to this peer. For a sealed offer the sender's peer ID is
// unknown, so the result has the sender's alias and the peer that stores the offer.
func senderDisplayName(devices human.Devices, o share.Offer) string {
	if o.Sealed {
		sender := "somebody"
		if o.Alias != "" {
			sender = devices.Peer("", o.Alias)
		}
		return sender + " (by way of " + devices.Peer(o.Holder, "") + ")"
	}
	return devices.PeerWithID(o.From, o.Alias)
}

// printReceivedText prints a received text, if there is one. It also does so with -q, because the text is the
// requested data.
func printReceivedText(con *console.Console, text string) {
	if text != "" && !con.JSON {
		fmt.Fprintln(con.Out, escapeIfTerminal(con.IO.Out, text))
		con.Out.Flush()
	}
}

// escapeIfTerminal returns a received text for printing on w. On a terminal it escapes control characters, but keeps
// line breaks and backslashes.
func escapeIfTerminal(w any, text string) string {
	if !console.IsTerminal(w) {
		return text
	}
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		parts := strings.Split(line, `\`)
		for i, part := range parts {
			parts[i] = share.Escape(part)
		}
		lines[i] = strings.Join(parts, `\`)
	}
	return strings.Join(lines, "\n")
}
