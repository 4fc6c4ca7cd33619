package send

import (
	"fmt"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// ResolveReceiver returns the peer that a user means by a text; see share.Library.ResolveReceiver.
func (of *Office) ResolveReceiver(text string) (peer.ID, error) {
	if p, ok := of.findContactOrID(text); ok { // before a stranger, who can choose any name
		return p, nil
	}

	found := of.findDevices(text)
	shown := names.EscapeCut(text, names.WhatShownMax)
	switch len(found) {
	case 1:
		return found[0], nil
	case 0:
		return "", report.Explainf(report.ErrNotFound, "\"%s\" is neither a contact, nor a device that is online, nor a device ID", shown)
	}

	var all []string
	for _, p := range found {
		all = append(all, p.String())
	}
	return "", names.BadWho(fmt.Errorf("%d devices call themselves \"%s\": name one by its ID (%s)", len(found), shown, strings.Join(all, ", ")))
}

// findContactOrID returns the peer that has this text as its petname or ID.
func (of *Office) findContactOrID(text string) (peer.ID, bool) {
	if p, err := of.Book.ParsePublisher(text); err == nil {
		return p, true
	}

	trust, _ := of.Book.All() // without it, there are no contacts
	for _, contact := range trust.Friends {
		if names.IsTypedAlias(text, string(contact.Name)) {
			return contact.Peer, true
		}
	}
	return "", false
}

// findDevices returns the online devices with this name or short ID, or else those of earlier offers.
func (of *Office) findDevices(text string) (found []peer.ID) {
	for _, n := range of.Words.ListDevices() {
		isNamed := names.IsTypedAlias(text, n.Alias) || names.IsTypedAlias(text, names.Escape(n.Alias))
		if isNamed || names.IsShortPeer(text, n.ID) {
			found = append(found, n.ID)
		}
	}
	if len(found) == 0 {
		return of.Desk.PeersWithAlias(text)
	}
	return found
}
