package names

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
)

// ShortPeer returns a shortened peer ID for output where space is short.
func ShortPeer(p peer.ID) string {
	s := p.String()
	return s[:min(12, len(s))] + "…"
}

// IsShortPeer reports whether text is what ShortPeer returns for p, with or without the dots.
func IsShortPeer(text string, p peer.ID) bool {
	return strings.TrimRight(text, ".…")+"…" == ShortPeer(p)
}

// ErrBadPeer matches the errors of ParsePeer and ParsePeers.
var ErrBadPeer = errors.New("invalid device address")

// ParsePeer reads a peer address in one of the forms that users type:
//
//	/ip4/192.0.2.7/tcp/4001/p2p/12D3Koo…   a multiaddr that ends in /p2p/PEERID
//	192.0.2.7:4001, [2001:db8::7]:4001     an address and a TCP port
//	host.example:4001                      a host name and a TCP port
//
// The last two forms leave the ID empty. share.Library's Get, Find and Entries and node.Node's Learn connect
// to the peer to get its ID.
func ParsePeer(s string) (peer.AddrInfo, error) {
	p, reason := parsePeer(s)
	if reason != "" {
		return peer.AddrInfo{}, fmt.Errorf("%w: %s", ErrBadPeer, reason)
	}
	return p, nil
}

// ParsePeers parses several peer addresses and merges those with the same ID. Its error quotes the invalid
// address.
func ParsePeers(texts []string) ([]peer.AddrInfo, error) {
	var peers []peer.AddrInfo
	for _, s := range texts {
		p, err := ParsePeer(s)
		if err != nil {
			return nil, fmt.Errorf("device %q: %w", Escape(s), err)
		}
		peers = addOrMergePeer(peers, p)
	}
	return peers, nil
}

func addOrMergePeer(peers []peer.AddrInfo, p peer.AddrInfo) []peer.AddrInfo {
	for i := range peers {
		if peers[i].ID == p.ID && p.ID != "" {
			peers[i].Addrs = append(peers[i].Addrs, p.Addrs...)
			return peers
		}
	}
	return append(peers, p)
}

func parsePeer(s string) (p peer.AddrInfo, reason string) {
	if addr := cleanPastedText(s); strings.HasPrefix(addr, "/") {
		return parseMultiaddr(addr)
	}
	if inner, ok := cutQuotes(s); ok {
		s = inner
	}
	s = strings.TrimSpace(s)
	host, port, err := net.SplitHostPort(s)
	if err != nil {
		return p, whyHostPortInvalid(s)
	}
	number, err := strconv.ParseUint(port, 10, 16)
	if err != nil || number == 0 {
		return p, "the port must be a number from 1 to 65535"
	}
	at, reason := convertHostToMultiaddr(host)
	if reason != "" {
		return p, reason
	}
	addr, err := ma.NewMultiaddr(at + "/tcp/" + strconv.FormatUint(number, 10))
	if err != nil {
		return p, notAHost
	}
	return peer.AddrInfo{Addrs: []ma.Multiaddr{addr}}, ""
}

const notAHost = "neither an IP address nor a host name"

func whyHostPortInvalid(s string) string {
	colon := strings.LastIndexByte(s, ':')
	if colon < 0 || strings.HasSuffix(s, "]") {
		return "the port is missing, for example 192.0.2.7:4001"
	}
	for _, host := range []string{s, s[:colon]} {
		if _, err := netip.ParseAddr(host); err == nil {
			return "an IPv6 address needs brackets, for example [2001:db8::7]:4001"
		}
	}
	return notAHost
}

func parseMultiaddr(s string) (peer.AddrInfo, string) {
	a, err := ma.NewMultiaddr(s)
	if err != nil {
		return peer.AddrInfo{}, "not a multiaddr like /ip4/192.0.2.7/tcp/4001/p2p/12D3Koo…"
	}
	p, err := peer.AddrInfoFromP2pAddr(a)
	if err != nil {
		return peer.AddrInfo{}, "the /p2p/ID part is missing"
	}
	return *p, ""
}

// convertHostToMultiaddr converts a host into the first part of a multiaddr.
func convertHostToMultiaddr(host string) (prefix, reason string) {
	ip, err := netip.ParseAddr(host)
	if err != nil {
		if !isHostName(host) {
			return "", notAHost
		}
		return "/dns/" + strings.TrimSuffix(host, "."), ""
	}
	ip = ip.Unmap()
	switch {
	case ip.IsUnspecified() || ip.IsMulticast():
		return "", "it is not the address of a single device"
	case ip.Is4():
		return "/ip4/" + ip.String(), ""
	case ip.IsLinkLocalUnicast() || ip.Zone() != "":
		return "", "link-local IPv6 addresses are not supported"
	}
	return "/ip6/" + ip.String(), ""
}

// isHostName reports whether s has the form of a DNS name. A mistyped IP address such as 192.0.2 is not a
// host name.
//
// Source: RFC 1123 section 2.1. The underscore is allowed because some networks use it.
func isHostName(s string) bool {
	s = strings.TrimSuffix(s, ".")
	labels := strings.Split(s, ".")
	for _, label := range labels {
		if label == "" || len(label) > 63 || strings.Trim(label, hostCharacters) != "" || strings.Trim(label, "-") != label {
			return false
		}
	}
	return len(s) <= 253 && strings.Trim(labels[len(labels)-1], "0123456789") != ""
}

// ParsePublisher reads a peer ID or a petname.
func ParsePublisher(s string) (peer.ID, Petname, error) {
	if publisher, err := ParsePeerID(s); err == nil {
		return publisher, "", nil
	}
	petname, err := ParsePetname(s)
	if err != nil {
		return "", "", fmt.Errorf("\"%s\" is neither a device ID nor a contact", EscapeCut(s, WhatShownMax))
	}
	return "", petname, nil
}

// peerTextMax is more than the length of any peer ID as text, which is at most 337 characters (a CID in
// multibase base2). Longer texts are rejected without decoding, because decoding base58 takes quadratic time.
const peerTextMax = 512

// ParsePeerID reads a peer ID as people type and paste it, for example in quotes or with a full stop. It rejects a
// shortened one. Its error does not quote s.
func ParsePeerID(s string) (peer.ID, error) {
	p, err := DecodePeerID(s)
	if err != nil {
		if p, err := DecodePeerID(cleanPastedText(s)); err == nil {
			return p, nil
		}
	}
	return p, err
}

// DecodePeerID is like ParsePeerID, but for texts that programs have written: it accepts only the ID itself.
func DecodePeerID(s string) (peer.ID, error) {
	if len(s) > peerTextMax {
		return "", errors.New("too long")
	}
	p, err := peer.Decode(s)
	if err == nil && len(p) < peerIDMin {
		err = errors.New("too short: it may be a shortened ID from a command's output")
	}
	return p, err
}

// peerIDMin is the minimum length of a peer ID in bytes: the length of a SHA-256 multihash. It is checked
// because a shortened ID may decode without an error.
const peerIDMin = 34

// Petname is the user's own name for a publisher. It is a Name without '#' and '@' that can't be read as a
// peer ID or content ID. Petnames with the same lookup form are treated as equal.
type Petname string

// ErrBadPetname matches the errors of ParsePetname.
var ErrBadPetname = errors.New("invalid name for a contact")

func ParsePetname(s string) (Petname, error) {
	n, err := ParseName(s)
	if err != nil {
		bad, _ := errors.AsType[*NameError](err)
		return "", fmt.Errorf("%w \"%s\": it %s", ErrBadPetname, EscapeCut(s, 80), bad.Reason)
	}
	_, peerErr := ParsePeerID(string(n))
	switch {
	case strings.ContainsAny(string(n), "#@"):
		return "", fmt.Errorf("%w %q: it contains '#' or '@'", ErrBadPetname, Escape(s))
	case peerErr == nil || LooksLikeID(string(n)) || strings.Contains(string(n), ":"):
		return "", fmt.Errorf("%w %q: it looks like an ID", ErrBadPetname, Escape(s))
	}
	return Petname(n), nil
}

// IsTypedAlias reports whether text is the name of a device as people type or paste it: in any case, with any kind of
// apostrophe, and with spaces or quotes around it.
func IsTypedAlias(text, alias string) bool {
	text = straightenApostrophes(strings.TrimSpace(text))
	alias = straightenApostrophes(strings.TrimSpace(alias))
	inner, _ := cutQuotes(text)
	return alias != "" && (strings.EqualFold(text, alias) || strings.EqualFold(inner, alias))
}

// TrimTypedAlias returns the name of a device without the spaces and quotes that IsTypedAlias ignores, and with straight
// apostrophes.
func TrimTypedAlias(text string) string {
	text = straightenApostrophes(strings.TrimSpace(text))
	if inner, isQuoted := cutQuotes(text); isQuoted {
		return inner
	}
	return text
}

func straightenApostrophes(s string) string {
	return strings.Map(func(r rune) rune {
		if strings.ContainsRune("’‘´`ʼ", r) {
			return '\''
		}
		return r
	}, s)
}
