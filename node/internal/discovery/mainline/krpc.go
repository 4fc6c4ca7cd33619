package mainline

import (
	"crypto/subtle"
	"encoding/binary"
	"hash/crc32"
	"net/netip"

	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
)

const (
	idLen   = 20
	addrLen = 6
	// closest is how many nodes store an item, and how many one answer may name.
	closest = 8
)

// node is a node of the DHT.
type node struct {
	id   string // idLen bytes
	addr netip.AddrPort
}

// answer is a checked response to one of the queries.
type answer struct {
	from   node
	seenAs netip.AddrPort // the asker's outside address (BEP 42); may be invalid
	nodes  []node
	peers  []netip.AddrPort // see witness.go
	token  string           // allows a put
	item   item
}

// item is a mutable item of BEP 44. Its signature is not checked yet.
type item struct {
	seq              int64
	value, signature string
}

const tokenMax = 64

func encodeQuery(transaction, method string, args dict) []byte {
	return encode(nil, dict{"t": transaction, "y": "q", "q": method, "a": args, "ro": int64(1)})
}

func parseAnswer(message dict, from netip.AddrPort) (a answer, ok bool) {
	r := field[dict](message, "r")
	a = answer{
		from:   node{field[string](r, "id"), from},
		seenAs: parseAddr(field[string](message, "ip")),
		nodes:  parseNodes(field[string](r, "nodes"), 2*closest),
		peers:  parsePeers(field[[]any](r, "values")),
		token:  field[string](r, "token"),
		item:   item{field[int64](r, "seq"), field[string](r, "v"), field[string](r, "sig")},
	}
	return a, field[string](message, "y") == "r" && len(a.from.id) == idLen && len(a.token) <= tokenMax
}

// parseAddr returns an invalid address unless compact is a public one.
func parseAddr(compact string) netip.AddrPort {
	if len(compact) != addrLen {
		return netip.AddrPort{}
	}
	b := []byte(compact)
	addr := netip.AddrPortFrom(netip.AddrFrom4([4]byte(b)), binary.BigEndian.Uint16(b[4:]))
	if !mayContact(addr) {
		return netip.AddrPort{}
	}
	return addr
}

// mayContact keeps a stranger's answer from directing packets into the user's own network.
func mayContact(addr netip.AddrPort) bool {
	return addr.Addr().Is4() && netaddr.IsPublic(addr.Addr()) && addr.Port() != 0
}

func parseNodes(compact string, most int) (nodes []node) {
	for ; len(compact) >= idLen+addrLen && len(nodes) < most; compact = compact[idLen+addrLen:] {
		if addr := parseAddr(compact[idLen:][:addrLen]); addr.IsValid() {
			nodes = append(nodes, node{compact[:idLen], addr})
		}
	}
	return nodes
}

func encodeAddr(addr netip.AddrPort) string {
	return string(binary.BigEndian.AppendUint16(addr.Addr().AsSlice(), addr.Port()))
}

func encodeNodes(nodes []node) (compact string) {
	for _, n := range nodes {
		compact += n.id + encodeAddr(n.addr)
	}
	return compact
}

// hasFittingID reports whether the node's ID derives from its address (BEP 42), so that it has not chosen its place.
func (n node) hasFittingID() bool {
	masked := binary.BigEndian.Uint32(n.addr.Addr().AsSlice())&0x030f3fff | uint32(n.id[idLen-1])<<29
	sum := crc32.Checksum(binary.BigEndian.AppendUint32(nil, masked), crc32.MakeTable(crc32.Castagnoli))
	return sum>>11 == binary.BigEndian.Uint32([]byte(n.id))>>11
}

// distanceTo returns the XOR distance, as bytes that compare like the number.
func (n node) distanceTo(target string) string {
	distance := []byte(n.id)
	subtle.XORBytes(distance, distance, []byte(target))
	return string(distance)
}
