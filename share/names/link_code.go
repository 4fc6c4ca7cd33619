package names

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
)

// Bytes of a link's code. cli/manual/protocols-discovery.md describes the format.
const (
	linkHeader  = 0xC0
	linkIsDir   = 1
	linkHasName = 2

	otherIdentity = 0x80

	entryTCP   = 1
	entryQUIC  = 2
	entryIPv6  = 4
	entryOther = 8
	entryRelay = 16
)

// linkSumLen is the length of the checksum at the end of a link's code, in bytes.
const linkSumLen = 2

func (k Link) encodeLinkCode(withName bool) string {
	b := append([]byte{linkHeader}, k.ID[:]...)
	if k.Kind == KindDir {
		b[0] |= linkIsDir
	}
	if withName && k.Name != "" {
		b[0] |= linkHasName
		b = append(binary.AppendUvarint(b, uint64(len(k.Name))), k.Name...)
	}
	for _, p := range k.Peers {
		b = appendPeer(b, p, true)
	}
	return encodeLinkWithChecksum(b)
}

// appendPeer encodes a peer. The parameter relays permits addresses through relays. It is false for a peer
// that is itself a relay, because relay entries can't be nested.
func appendPeer(b []byte, p peer.AddrInfo, relays bool) []byte {
	var entries [][]byte
	for addrs := p.Addrs; len(addrs) > 0 && len(entries) < linkAddrsMax; {
		entry, used := encodeAddrEntry(addrs, relays)
		entries = append(entries, entry)
		addrs = addrs[used:]
	}
	count := byte(len(entries))
	if key, err := p.ID.ExtractPublicKey(); err == nil && key.Type() == crypto.Ed25519 {
		raw, _ := key.Raw() // never fails for an Ed25519 key
		b = append(append(b, count), raw...)
	} else {
		b = append(append(b, count|otherIdentity, byte(len(p.ID))), p.ID...)
	}
	return append(b, slices.Concat(entries...)...)
}

// encodeAddrEntry encodes the first address, and further ones if they fit into the same entry.
func encodeAddrEntry(addrs []ma.Multiaddr, relays bool) (entry []byte, used int) {
	if relay, _, ok := splitRelayAddr(addrs[0]); ok && relays {
		at := peer.AddrInfo{ID: relay}
		for _, a := range addrs {
			id, direct, ok := splitRelayAddr(a)
			if !ok || id != relay {
				break
			}
			at.Addrs = append(at.Addrs, direct)
		}
		return appendPeer([]byte{entryRelay}, at, false), len(at.Addrs)
	}
	way, at := encodePlainAddr(addrs[0])
	if way == 0 {
		raw := addrs[0].Bytes()
		return append(binary.AppendUvarint([]byte{entryOther}, uint64(len(raw))), raw...), 1
	}
	used = 1
	if len(addrs) > 1 && way&entryTCP != 0 {
		if next, same := encodePlainAddr(addrs[1]); next&entryQUIC != 0 && bytes.Equal(same, at) {
			way |= next
			used = 2
		}
	}
	return append([]byte{way}, at...), used
}

// encodePlainAddr encodes an address that consists of an IP address and a TCP or QUIC port. For any other address, entryType is
// 0.
func encodePlainAddr(a ma.Multiaddr) (entryType byte, ipAndPort []byte) {
	switch {
	case len(a) == 2 && a[1].Code() == ma.P_TCP:
		entryType = entryTCP
	case len(a) == 3 && a[1].Code() == ma.P_UDP && a[2].Code() == ma.P_QUIC_V1:
		entryType = entryQUIC
	default:
		return 0, nil
	}
	switch a[0].Code() {
	case ma.P_IP6:
		entryType |= entryIPv6
	case ma.P_IP4:
	default:
		return 0, nil
	}
	return entryType, slices.Concat(a[0].RawValue(), a[1].RawValue())
}

func splitRelayAddr(a ma.Multiaddr) (relay peer.ID, direct ma.Multiaddr, ok bool) {
	last := len(a) - 1
	if last < 2 || a[last].Code() != ma.P_CIRCUIT || a[last-1].Code() != ma.P_P2P {
		return "", nil, false
	}
	relay, err := peer.IDFromBytes(a[last-1].RawValue())
	return relay, a[:last-1], err == nil
}

var (
	errCutLink   = fmt.Errorf("%w: it is incomplete: copy it again", ErrBadWhat)
	errNewerLink = fmt.Errorf("%w: it was created by a newer version of p2pshare", ErrBadWhat)
)

// decodeAndVerifyLink decodes a link's code, and verifies and removes its checksum. The result has at least sizeMin
// bytes.
func decodeAndVerifyLink(code string, sizeMin int) ([]byte, error) {
	b, err := base64.RawURLEncoding.DecodeString(code)
	if err != nil || len(b) < sizeMin+linkSumLen {
		return nil, errCutLink
	}
	b, wantSum := b[:len(b)-linkSumLen], b[len(b)-linkSumLen:]
	if sum := sha256.Sum256(b); !bytes.Equal(sum[:linkSumLen], wantSum) {
		return nil, errCutLink
	}
	return b, nil
}

func decodeLinkCode(code string) (w What, err error) {
	b, err := decodeAndVerifyLink(code, 1+len(w.ID))
	if err != nil {
		return w, err
	}
	header := b[0]
	if header&^(linkIsDir|linkHasName) != linkHeader {
		return w, errNewerLink
	}
	w.Kind = KindFile
	if header&linkIsDir != 0 {
		w.Kind = KindDir
	}
	in := linkReader{rest: b[1:]}
	copy(w.ID[:], in.readBytes(len(w.ID)))
	if header&linkHasName != 0 {
		w.Name, err = ParseName(string(in.readBytes(in.readLength())))
		if err != nil {
			return What{}, err
		}
	}
	w.Peers, err = readPeers(&in)
	if err != nil {
		return What{}, err
	}
	return w, nil
}

// readPeers reads the peers at the end of a link's code.
func readPeers(in *linkReader) (peers []peer.AddrInfo, err error) {
	for len(in.rest) > 0 && in.err == nil {
		peers = addOrMergePeer(peers, in.readPeer(true))
	}
	if in.err != nil {
		return nil, in.err
	}
	return peers, nil
}

// linkReader decodes the code of a link, which is untrusted input.
type linkReader struct {
	rest  []byte
	addrs int   // number of addresses read so far
	err   error // the first error
}

func (r *linkReader) fail() {
	if r.err == nil {
		r.err = fmt.Errorf("%w: it is damaged", ErrBadWhat)
	}
	r.rest = nil
}

// readBytes returns the next n bytes, or n zeros after a failure.
func (r *linkReader) readBytes(n int) []byte {
	if n > len(r.rest) {
		r.fail()
		return make([]byte, min(n, linkMax))
	}
	taken := r.rest[:n]
	r.rest = r.rest[n:]
	return taken
}

func (r *linkReader) readLength() int {
	n, size := binary.Uvarint(r.rest)
	if size <= 0 || n > linkMax {
		r.fail()
		return 0
	}
	r.rest = r.rest[size:]
	return int(n)
}

// readPeer reads a peer and its addresses. The argument relays is false if the peer in the link is itself a
// relay, because a relay can't have addresses through another relay.
func (r *linkReader) readPeer(relays bool) (p peer.AddrInfo) {
	count := r.readBytes(1)[0]
	var err error
	if count&otherIdentity != 0 {
		p.ID, err = peer.IDFromBytes(r.readBytes(int(r.readBytes(1)[0])))
	} else if key, keyErr := crypto.UnmarshalEd25519PublicKey(r.readBytes(ed25519.PublicKeySize)); keyErr == nil {
		p.ID, err = peer.IDFromPublicKey(key)
	}
	if err != nil || p.ID == "" {
		r.fail()
	}
	for range count &^ otherIdentity {
		p.Addrs = append(p.Addrs, r.readAddrEntry(relays)...)
		if r.err != nil {
			break
		}
	}
	return p
}

func (r *linkReader) readAddrEntry(relays bool) (addrs []ma.Multiaddr) {
	kind := r.readBytes(1)[0]
	switch {
	case kind == entryRelay && relays:
		relay := r.readPeer(false)
		circuit, err := ma.NewMultiaddr("/p2p/" + relay.ID.String() + "/p2p-circuit")
		if err != nil { // the ID has another hash than those of addresses
			r.fail()
			return nil
		}
		for _, a := range relay.Addrs {
			addrs = append(addrs, a.Encapsulate(circuit))
		}
		return addrs
	case kind == entryOther:
		a, err := ma.NewMultiaddrBytes(bytes.Clone(r.readBytes(r.readLength())))
		if err != nil {
			r.fail()
			return nil
		}
		addrs = append(addrs, a)
	case kind&(entryTCP|entryQUIC) != 0 && kind&^(entryTCP|entryQUIC|entryIPv6) == 0:
		family := "ip4"
		size := 4
		if kind&entryIPv6 != 0 {
			family = "ip6"
			size = 16
		}
		ip, _ := netip.AddrFromSlice(r.readBytes(size))
		port := binary.BigEndian.Uint16(r.readBytes(2))
		if kind&entryTCP != 0 {
			addrs = append(addrs, ma.StringCast(fmt.Sprintf("/%s/%s/tcp/%d", family, ip, port)))
		}
		if kind&entryQUIC != 0 {
			addrs = append(addrs, ma.StringCast(fmt.Sprintf("/%s/%s/udp/%d/quic-v1", family, ip, port)))
		}
	default:
		r.fail()
	}
	r.addrs += len(addrs)
	if r.addrs > linkAddrsMax {
		r.fail()
	}
	return addrs
}
