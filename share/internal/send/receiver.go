package send

import (
	"fmt"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// ResolveReceiver returns the peer that may get files under a typed name; see share.Library.ResolveReceiver.
func (of *Office) ResolveReceiver(text string) (peer.ID, error) {
	if p, ok := of.findContactOrID(text); ok {
		return p, nil
	}

	meant, err := of.Book.RecallDevice(text)
	if err != nil {
		return "", err
	}
	if meant == "" {
		return of.findAndRememberDevice(text)
	}

	online := of.findOnlineDevices(text)
	if len(online) > 0 && !slices.Contains(online, meant) {
		return "", &report.NamesakeError{Name: names.TrimTypedAlias(text), Meant: meant, Others: online}
	}
	return meant, nil
}

func (of *Office) findAndRememberDevice(text string) (peer.ID, error) {
	p, err := of.FindDevice(text)
	if err != nil {
		return "", err
	}
	if err := of.Book.RememberDevice(text, p); err != nil {
		return "", err
	}
	return p, nil
}

// FindDevice returns the peer that has a typed name now; see share.Library.FindDevice.
func (of *Office) FindDevice(text string) (peer.ID, error) {
	if p, ok := of.findContactOrID(text); ok { // before a stranger, who can choose any name
		return p, nil
	}

	found := of.findOnlineDevices(text)
	if len(found) == 0 {
		found = of.Desk.PeersWithAlias(text)
	}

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

// findOnlineDevices returns the online devices with this name or short ID.
func (of *Office) findOnlineDevices(text string) (found []peer.ID) {
	for _, n := range of.Words.ListDevices() {
		isNamed := names.IsTypedAlias(text, n.Alias) || names.IsTypedAlias(text, names.Escape(n.Alias))
		if isNamed || names.IsShortPeer(text, n.ID) {
			found = append(found, n.ID)
		}
	}
	return found
}
