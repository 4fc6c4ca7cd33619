package wire

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/p2pshare/p2pshare/share/content"
)

// SwarmProtocol lets a source tell a download where to get each chunk group; see package swarm. The download sends a
// ShareRef as a line of JSON, and then both sides send SwarmMessages. The stream carries no content and no address.
const SwarmProtocol protocol.ID = "/p2pshare/swarm/1"

// Limits of the swarm protocol.
const (
	WantsMax   = 4096             // chunk groups that one download wants at a time
	HoldersMax = 16               // holders of one download at a time
	SwarmIdle  = 60 * time.Second // the longest silence of a download
)

// Holder is the number that a source has given to a peer of a swarm.
type Holder uint8

// TheSource stands for the source itself.
const TheSource Holder = 0

// GroupKey stands for a chunk group of some content. Equal keys of different groups cost only a failed request.
type GroupKey uint64

// KeyOfGroup returns the key of the chunk group with this index.
func KeyOfGroup(id content.ID, index int64) GroupKey {
	return GroupKey(binary.BigEndian.Uint64(id[:]) + uint64(index))
}

// SwarmKind is the type of a SwarmMessage. The numbers are part of the protocol, and unknown ones are ignored.
type SwarmKind byte

// Messages of a download.
const (
	SwarmWant   SwarmKind = 0x01 // it needs Key, which has Count bytes
	SwarmGot    SwarmKind = 0x02 // Key has arrived from Holder
	SwarmFailed SwarmKind = 0x03 // Holder has not sent Key
	SwarmUnwant SwarmKind = 0x04 // it no longer needs Key
	SwarmHave   SwarmKind = 0x05 // it serves Key
	SwarmFar    SwarmKind = 0x06 // Holder takes Count requests at a time; 0: it can't be reached
	SwarmNear   SwarmKind = 0x07 // the same for a holder on the local network
	SwarmOthers SwarmKind = 0x08 // it has got another Count bytes from other peers than the source
)

// Messages of a source.
const (
	SwarmMeet SwarmKind = 0x81 // Holder stands for Peer from now on
	SwarmPart SwarmKind = 0x82 // Holder is no longer needed
	SwarmAsk  SwarmKind = 0x83 // request Key from Holder, and cancel an earlier request for it
	SwarmSkip SwarmKind = 0x84 // the download has reported that it has Key, so it gets no SwarmAsk for it
)

// SwarmMessage has 14 bytes: Kind, Holder, Key and Count. In a SwarmMeet, Count is the length of Peer, which follows.
type SwarmMessage struct {
	Kind   SwarmKind
	Holder Holder
	Count  uint32
	Key    GroupKey
	Peer   peer.ID
}

const (
	swarmMessageLen = 1 + 1 + 8 + 4
	peerIDMax       = 64
)

// Append appends the encoded message to b.
func (m SwarmMessage) Append(b []byte) []byte {
	b = append(b, byte(m.Kind), byte(m.Holder))
	b = binary.BigEndian.AppendUint64(b, uint64(m.Key))
	if m.Kind != SwarmMeet {
		return binary.BigEndian.AppendUint32(b, m.Count)
	}
	b = binary.BigEndian.AppendUint32(b, uint32(len(m.Peer)))
	return append(b, m.Peer...)
}

// ReadShareRef reads the first line of a swarm or progress stream. It must fit into the buffer of r.
func ReadShareRef(r *bufio.Reader) (ShareRef, error) { return readJSONLine[ShareRef](r) }

// ReadSwarmMessages waits for a message, and returns it with those that have arrived behind it.
func ReadSwarmMessages(r *bufio.Reader) (batch []SwarmMessage, _ error) {
	for {
		m, err := readSwarmMessage(r)
		if err != nil {
			return nil, err
		}
		batch = append(batch, m)
		if r.Buffered() < swarmMessageLen || len(batch) == WantsMax {
			return batch, nil
		}
	}
}

func readSwarmMessage(r *bufio.Reader) (SwarmMessage, error) {
	b, err := r.Peek(swarmMessageLen)
	if err != nil {
		return SwarmMessage{}, err
	}
	m := SwarmMessage{Kind: SwarmKind(b[0]), Holder: Holder(b[1])}
	m.Key = GroupKey(binary.BigEndian.Uint64(b[2:]))
	m.Count = binary.BigEndian.Uint32(b[10:])
	r.Discard(swarmMessageLen) // it can't fail after Peek
	if m.Count > content.GroupSize || (m.Kind == SwarmMeet && m.Count > peerIDMax) {
		return m, fmt.Errorf("%w: count %d in message %#x", ErrMalformed, m.Count, byte(m.Kind))
	}
	if m.Kind != SwarmMeet {
		return m, nil
	}
	id := make([]byte, m.Count)
	if _, err := io.ReadFull(r, id); err != nil {
		return m, err
	}
	m.Count = 0
	m.Peer, err = peer.IDFromBytes(id)
	if err != nil {
		return m, fmt.Errorf("%w: invalid peer ID", ErrMalformed)
	}
	return m, nil
}
