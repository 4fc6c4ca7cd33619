package wire

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/strictjson"
	sharereport "github.com/p2pshare/p2pshare/share/report"
)

// Limits and timeouts for opening a stream.
const (
	openingMax   = 4 << 10
	admissionMax = 1 << 20 // maximum size in bytes of an Admission with record.EpochsMax records
	OpeningWait  = 5 * time.Second
	WhyMax       = 40  // maximum length of Admission.Error; more is ignored
	MessageMax   = 400 // maximum length of Admission.Message; more is ignored, because the message is logged
)

// Opening is the first line that a client or member sends on a stream.
type Opening struct {
	Group record.GroupID `json:"group"`
	Epoch uint64         `json:"epoch"`
	// Record is the digest of the record that began the epoch. Only members send it, from the second epoch
	// on.
	Record pinset.Digest `json:"record,omitzero"`
	Join   bool          `json:"join,omitempty"` // the peer has an invitation, and wants to become a member
}

type Refusal string

// The values of Refusal. "This member" is the one that refuses. New ones are added at the end.
const (
	RefusedGroup    Refusal = "group"    // this member is not in the group
	RefusedEpoch    Refusal = "epoch"    // the other peer's epoch is over
	RefusedStranger Refusal = "stranger" // the other peer is not a member and has no role
	RefusedRemoved  Refusal = "removed"  // the other peer was removed from the group
	RefusedStopped  Refusal = "stopped"  // this member does not take part in the group at the moment
	RefusedBehind   Refusal = "behind"   // this member does not know the other peer's epoch yet
	RefusedSplit    Refusal = "split"    // both peers are in an epoch with the same number, but different recoveries began these epochs
	RefusedLearner  Refusal = "learner"  // the other peer opened a Raft stream, but is not a voter and will not be one
)

// Admission is the answer to an Opening.
type Admission struct {
	OK    bool   `json:"ok,omitempty"`
	Epoch uint64 `json:"epoch,omitempty"` // epoch of the peer that answers
	Nonce Nonce  `json:"nonce,omitzero"`  // only with OK; a peer that joins signs it

	Error   Refusal     `json:"error,omitempty"`
	Message string      `json:"message,omitempty"`
	By      pinset.Peer `json:"by,omitempty"`    // the peer that removed the sender of the Opening
	Index   uint64      `json:"index,omitempty"` // log index of the removal
	// Records are the records that began the second and later epochs. They are sent to present and former
	// members that are in a different epoch.
	Records []node.Envelope `json:"records,omitempty"`
	// Led reports whether the peer that answers has a leader.
	Led LeaderContact `json:"led,omitempty"`
	// Changed is the log index of the last change to the group that the peer that answers knows. It is sent only
	// while that peer has no leader, so that a backup does not replace a newer log.
	Changed uint64 `json:"changed,omitempty"`

	Joins bool `json:"-"` // the other peer has only an invitation, and counts towards JoinersMax
}

// LeaderContact reports whether a member has contact with a leader.
type LeaderContact string

// The values of LeaderContact. New ones are added at the end.
const (
	LedYes    LeaderContact = "yes"
	LedNo     LeaderContact = "no"
	LedUnsure LeaderContact = "unsure" // there was a leader a few seconds ago, or the member has just started
)

// Nonce is 16 random bytes that are used once.
type Nonce [16]byte

func (n Nonce) MarshalText() ([]byte, error) { return hex.AppendEncode(nil, n[:]), nil }

func (n *Nonce) UnmarshalText(text []byte) error {
	raw, err := hex.DecodeString(string(text))
	if err != nil || len(raw) != len(n) {
		return fmt.Errorf("%.40q is not a nonce of 32 hexadecimal digits", text)
	}
	*n = Nonce(raw)
	return nil
}

// RefusedError is returned when a member does not admit this peer.
type RefusedError struct {
	Why     Refusal
	Message string  // for people; untrusted
	Peer    peer.ID // the member that refused
	Epoch   uint64  // epoch of the member that refused, 0 if unknown

	// Only with RefusedRemoved: the peer that removed the refused peer from the group, and the log index of
	// the removal.
	By    pinset.Peer
	Index uint64

	Records []node.Envelope // see Admission
	Led     LeaderContact   // see Admission
	Changed uint64          // see Admission
}

func (e *RefusedError) Error() string {
	return e.Sentence().String()
}

// Sentence returns the text of e with its values.
func (e *RefusedError) Sentence() sharereport.Sentence {
	return sharereport.Sentencef("%s refuses this peer (%.20q): %.200q", e.Peer, string(e.Why), e.Message)
}

// Is makes errors.Is(err, ErrDenied) true if asking another member would not help.
func (e *RefusedError) Is(target error) bool {
	return target == ErrDenied && (e.Why == RefusedStranger || e.Why == RefusedRemoved)
}

// DialGroup opens a stream of a group protocol to a member, sends the Opening and reads the answer. The error
// is a *RefusedError if the member does not admit this peer.
func DialGroup(ctx context.Context, n Opener, to peer.AddrInfo, proto protocol.ID, o Opening) (network.Stream, Admission, error) {
	ctx, cancel := context.WithTimeout(ctx, OpeningWait)
	defer cancel()
	var a Admission
	s, err := n.OpenAtOnce(ctx, to, proto)
	if err != nil {
		return nil, a, err
	}
	// The time limit is only for the opening, not for the later use of the stream.
	stop := context.AfterFunc(ctx, func() { s.Reset() })
	err = errors.Join(s.SetDeadline(time.Now().Add(OpeningWait)), writeLine(s, o))
	if err == nil {
		err = readOpeningLine(s, admissionMax, &a)
	}
	if err == nil && !a.OK {
		err = &RefusedError{Why: a.Error[:min(len(a.Error), WhyMax)], Message: a.Message[:min(len(a.Message), MessageMax)], Peer: to.ID, Epoch: a.Epoch, By: a.By, Index: a.Index,
			Records: a.Records, Led: a.Led, Changed: a.Changed}
	}
	if !stop() && err == nil {
		err = ctx.Err()
	}
	if err == nil {
		err = s.SetDeadline(time.Time{})
	}
	if err != nil {
		s.Reset()
		return nil, a, sharereport.Errorf("open %s to %s: %w", proto, to.ID, err)
	}
	return s, a, nil
}

// Opener opens streams. *node.Node implements it.
type Opener interface {
	OpenAtOnce(context.Context, peer.AddrInfo, protocol.ID) (network.Stream, error)
}

// Admit reads the Opening of an incoming stream, and answers it with the result of decide. The error is for
// the log, because the other peer has received the answer.
func Admit(s network.Stream, decide func(Opening) Admission) (Opening, Admission, error) {
	var o Opening
	if err := s.SetDeadline(time.Now().Add(OpeningWait)); err != nil {
		return o, Admission{}, err
	}
	if err := readOpeningLine(s, openingMax, &o); err != nil {
		return o, Admission{}, err
	}
	a := decide(o)
	if err := writeLine(s, a); err != nil {
		return o, a, err
	}
	if !a.OK {
		// Wait until the other peer has read the answer and closed the stream.
		s.CloseWrite()
		io.CopyN(io.Discard, s, 1)
		return o, a, fmt.Errorf("refused: %s: %s", a.Error, a.Message)
	}
	return o, a, s.SetDeadline(time.Time{})
}

// readOpeningLine reads one line of at most max bytes. It reads byte by byte, because the rest of the stream is
// for another reader.
func readOpeningLine(r io.Reader, max int, v any) error {
	var line []byte
	var b [1]byte
	for {
		if _, err := io.ReadFull(r, b[:]); err != nil {
			return err
		}
		if b[0] == '\n' {
			return strictjson.Decode(line, v)
		}
		line = append(line, b[0])
		if len(line) > max {
			return errors.New("the opening line is too long")
		}
	}
}
