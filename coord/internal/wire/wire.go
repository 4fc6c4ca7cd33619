// Package wire defines what members of a group and their clients send each other: the opening of a stream,
// requests and answers as one JSON line each, and the errors in answers.
//
// Its callers decide who may open a stream, and execute the requests.
//
// Start reading with Request and Answer in this file. open.go opens streams, and errors.go has the errors.
package wire

import (
	"bufio"
	"encoding/json"
	"errors"
	"io"
	"runtime"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
)

const (
	RaftProtocol  protocol.ID = "/p2pshare/raft/1"
	GroupProtocol protocol.ID = "/p2pshare/group/1"
)

// Limits of Raft streams, for all groups together. Raft keeps up to five streams to a member (pool,
// heartbeats, pipeline, snapshot), and an interrupted connection may leave as many old streams. libp2p itself
// allows 64 for each peer and protocol.
const (
	RaftStreamsPerPeer = 60
	RaftStreams        = 2048
)

// Limits and timeouts of /p2pshare/group/1.
const (
	LineMax        = 1 << 20  // bytes of an answer
	RequestMax     = 64 << 10 // bytes of a request; twice as much as a request with the longest names needs
	RequestsMax    = 64       // concurrent requests on one stream
	PagesAtOnce    = 4        // concurrent requests on one stream that may return lists
	GroupStreams   = 1024
	GroupPerPeer   = 16
	RequestWait    = 10 * time.Second // time limit for executing one request
	ForwardWait    = 5 * time.Second  // time limit for the leader's answer to a forwarded request
	lineWait       = 20 * time.Second // time limit for sending one line
	GroupIdle      = 10 * time.Minute // time after which a stream without requests is closed
	PageMax        = 500              // pins, members or changes in an answer
	StatusPollWait = 2 * time.Second  // time limit for asking another member for its status
	PollWait       = 2 * time.Second  // like StatusPollWait, for requests of a user who waits for the result
	PollsMax       = 64               // members asked at the same time
	ReportMax      = 800              // IDs in a report, about 70 bytes each
	AccusationMax  = 64               // accusations in a report
	CommitEvery    = time.Second      // minimum time between two commits of reports
)

// Limits for peers without a role that claim an invitation. Any peer can send such claims.
const (
	JoinMax    = 8 << 10 // bytes of a request
	JoinersMax = 64      // concurrent streams; more are refused
	// OpeningsMax is the maximum number of streams from unknown peers that are being opened at the same time.
	// Further ones are reset. Opening a stream can take up to OpeningWait, so without this limit, no streams
	// might be left for members.
	OpeningsMax = 256
	JoinerWait  = 30 * time.Second // maximum lifetime of the stream of a peer that has only an invitation
)

// Op is the operation of a request. New ones are added at the end.
type Op string

const (
	OpResolve Op = "resolve" // returns the binding of a name
	OpPin     Op = "pin"
	OpUnpin   Op = "unpin"
	OpPins    Op = "pins"   // lists pins after an ID, with their names
	OpStatus  Op = "status" // returns the member's status, and the group's status as the member sees it
	OpMembers Op = "members"
	OpInvite  Op = "invite"
	OpJoin    Op = "join"
	OpRemove  Op = "remove"
	OpLeave   Op = "leave"
	OpGrant   Op = "grant"
	OpRevoke  Op = "revoke"
	OpLog     Op = "log"     // lists changes after a log index
	OpUpdate  Op = "update"  // changes the member's own addresses, capacity or zone
	OpRejoin  Op = "rejoin"  // a member that lost its log asks the leader to remove its vote
	OpReport  Op = "report"  // a member reports its replicas to the leader
	OpSet     Op = "set"     // changes the group's settings
	OpHolding Op = "holding" // returns the member's own replicas of some content, and its versions of a name
	OpDiscard Op = "discard" // makes the member delete its replicas of unpinned content without delay
	OpVote    Op = "vote"    // lets a member vote
	OpUnvote  Op = "unvote"  // takes a member's vote, and its right to get one
)

// ReadMode selects how current an answer must be.
type ReadMode string

const (
	ReadFresh ReadMode = ""      // linearizable
	ReadStale ReadMode = "stale" // the answering member's own state, and how old it is
)

// Request is one line to a member. The comments list the operations that use a field.
type Request struct {
	Tag uint64 `json:"tag"` // chosen by the client, unique among its open requests
	Op  Op     `json:"op"`

	// For writes. A write with the same Client and Seq is executed only once.
	Client pinset.Client `json:"client,omitzero"`
	Seq    uint64        `json:"seq,omitempty"`

	// Origin is the peer that made the request, if a voter forwards it to the leader.
	Origin pinset.Peer `json:"origin,omitempty"`

	Read ReadMode `json:"read,omitempty"`

	Name   string      `json:"name,omitempty"`
	Lookup string      `json:"lookup,omitempty"` // see share.LookupForm
	ID     *content.ID `json:"id,omitempty"`

	Kind     pinset.Kind    `json:"kind,omitempty"`
	Size     int64          `json:"size,omitempty"`
	Replicas int64          `json:"replicas,omitempty"`
	Expires  int64          `json:"expires,omitempty"` // Unix milliseconds
	Source   *pinset.Source `json:"source,omitempty"`
	Expect   pinset.Expect  `json:"expect,omitempty"`

	After uint64 `json:"after,omitempty"` // for "log": return only the changes after this log index; for "discard" and "holding": log index at which the content was last unpinned or pinned
	Limit int    `json:"limit,omitempty"` // for "pins", "members" and "log": maximum number of entries in the answer; 0 means PageMax
	// Before is for "holding" with a name: return only the versions before this log index. See Answer.Before.
	Before uint64 `json:"before,omitempty"`

	Peer  pinset.Peer      `json:"peer,omitempty"`   // for "remove", "grant", "revoke", "vote" and "unvote"; for "members": return only the members after this one
	Role  pinset.Roles     `json:"role,omitempty"`   // grant, revoke
	Admit pinset.Admission `json:"admit,omitempty"`  // invite
	TTL   int64            `json:"ttl_ms,omitempty"` // for "invite": time until the invitation expires; for "pin": remaining time until Expires, according to the client's clock

	Token     *pinset.Key       `json:"token,omitempty"` // invite, join
	Nonce     Nonce             `json:"nonce,omitzero"`  // join
	Signature *pinset.Signature `json:"signature,omitempty"`
	Capacity  int64             `json:"capacity,omitempty"` // join, update
	Zone      string            `json:"zone,omitempty"`
	Addrs     []string          `json:"addrs,omitempty"`
	NoStore   bool              `json:"no_store,omitempty"`

	Committed uint64 `json:"committed,omitempty"` // rejoin
	// KeepMajority is for "leave", "remove" and "unvote": refuse if too few voters would be online.
	KeepMajority bool `json:"keep_majority,omitempty"`

	IDs     []content.ID `json:"ids,omitempty"`     // for "pins": return only these pins; for "holding" and "discard": the content
	Later   []content.ID `json:"later,omitempty"`   // for "discard" with a name: versions that go after a day
	Explain bool         `json:"explain,omitempty"` // for "pins": include Pin.Reserve
	Weakest bool         `json:"weakest,omitempty"` // for "pins": return those with the fewest replicas
	Offers  bool         `json:"offers,omitempty"`  // for "holding" with a name: the sender has earlier versions that the member should copy
	Report  *Report      `json:"report,omitempty"`
	// Change is for the operation update. If it is nil, Addrs has the member's new addresses.
	Change *MemberChange `json:"change,omitempty"`
	Grace  int64         `json:"grace_ms,omitempty"` // set
}

// MemberChange changes a member's own entry. Fields that are nil stay the same.
type MemberChange struct {
	Capacity *int64  `json:"capacity,omitempty"`
	Zone     *string `json:"zone,omitempty"`
	NoStore  *bool   `json:"no_store,omitempty"`
}

// Report tells the leader how a member's store differs from the state that the member has applied. Repeating
// a report has no effect. An empty report is a heartbeat.
type Report struct {
	Held []content.ID `json:"held,omitempty"` // verified replicas that the group's state does not list
	Gone []content.ID `json:"gone,omitempty"` // replicas that the state lists, but the member does not have
	// Spare are replicas that the plan does not need. If the leader agrees, it removes them from the state.
	// Then the member deletes them.
	Spare []content.ID `json:"spare,omitempty"`
	// Accused are replicas of other members that failed a proof.
	Accused []Accusation `json:"accused,omitempty"`
}

// Accusation says that a peer failed to prove its replica of some content.
type Accusation struct {
	Peer pinset.Peer `json:"peer"`
	ID   content.ID  `json:"id"`
}

// Word is an error code in an answer. New ones are added at the end.
type Word string

const (
	WordNotLeader Word = "not_leader" // Answer.Leader names the leader
	wordNoLeader  Word = "no_leader"  // an election is in progress: retry
	wordNoQuorum  Word = "no_quorum"  // no leader for several seconds
	wordDiskFull  Word = "disk_full"
	WordStopped   Word = "stopped" // the member does not take part in the group at the moment
	WordInternal  Word = "internal"
	wordRemoved   Word = "removed" // the member itself was removed from the group
	wordSplit     Word = "split"

	// The same codes as in pinset.Code.
	WordConflict Word = "conflict"
	WordDenied   Word = "denied"
	WordNotFound Word = "not_found"
	WordUnknown  Word = "token_unknown"
	wordUsed     Word = "token_used"
	wordExpired  Word = "token_expired"
	wordExists   Word = "exists"
	WordInvalid  Word = "invalid"
)

// Answer is one line from a member.
type Answer struct {
	Tag uint64 `json:"tag"`

	Error   Word   `json:"error,omitempty"`
	Message string `json:"message,omitempty"`
	// Undone is for writes that failed with no_leader or internal. It means that the write was not executed
	// and will not be. If it is false, the write may still be executed.
	Undone bool `json:"undone,omitempty"`

	// Only with not_leader: the leader and its addresses.
	Leader pinset.Peer `json:"leader,omitempty"`
	Addrs  []string    `json:"addrs,omitempty"`

	Index uint64 `json:"index,omitempty"`  // log index of a write, or of the state that was read
	Term  uint64 `json:"term,omitempty"`   // for writes: term of the log entry at Index
	Age   int64  `json:"age_ms,omitempty"` // for stale reads: see Freshness
	Stale bool   `json:"stale,omitempty"`

	Current uint64           `json:"current,omitempty"` // for conflicts: see pinset.Result
	Binding *pinset.Binding  `json:"binding,omitempty"`
	Pin     *report.Pin      `json:"pin,omitempty"`
	Pins    []report.Pin     `json:"pins,omitempty"`
	Members []report.Member  `json:"members,omitempty"`
	Changes []pinset.Change  `json:"changes,omitempty"`
	Status  *report.Status   `json:"status,omitempty"`
	Holding []report.Holding `json:"holding,omitempty"` // in the order of the request's IDs

	// The next fields are for "holding" with a name.
	Versions     []report.Version   `json:"versions,omitempty"`      // those of which the member has a complete replica
	Declined     []content.ID       `json:"declined,omitempty"`      // versions that it does not copy, usually for lack of room
	Deleted      []content.ID       `json:"deleted,omitempty"`       // those of them that it has deleted on request
	FirstDeleted bool               `json:"first_deleted,omitempty"` // a person has deleted the first version
	Displaced    []report.Displaced `json:"displaced,omitempty"`     // versions that make room for the current one
	MakingRoom   bool               `json:"making_room,omitempty"`   // it is about to choose them
	// Each member sets KeepsVersions, and one with a store also sets the other two; see IsOutdated.
	KeepsVersions  bool `json:"keeps_versions,omitempty"`
	CopiesVersions bool `json:"copies_versions,omitempty"`
	KeepsFirst     bool `json:"keeps_first,omitempty"`
	// DamagedVersions are apart from Versions, so that no peer takes them for copies.
	DamagedVersions []report.Version `json:"damaged_versions,omitempty"`
	// Before is set if versions were left out. They are in the answer to a request with this value.
	Before uint64 `json:"before,omitempty"`
	// Unpins has the last unpin of each device after which the name was pinned again.
	Unpins []report.Binding `json:"unpins,omitempty"`

	Record *node.Envelope      `json:"record,omitempty"` // for joins: the founding record
	Epochs []record.KnownEpoch `json:"epochs,omitempty"` // for joins: the records of later epochs
	// Introduction is a signed record.Introduction: for joins that of the new member, for "status" that of the one who answers.
	Introduction *node.Envelope `json:"introduction,omitempty"`

	More bool `json:"more,omitempty"` // the list continues
}

// IsOutdated reports whether this answer to "holding" with a name comes from a member that needs an update of p2pshare.
func (a Answer) IsOutdated() bool { return !a.KeepsVersions || (len(a.Versions) > 0 && !a.KeepsFirst) }

// LineWriter writes lines to a stream from several goroutines. Lines that arrive during a write are sent
// together by the next write, which saves frames, encryption records and system calls.
//
// If more than pendingMax bytes are waiting, Write blocks.
type LineWriter struct {
	stream network.Stream

	mu      sync.Mutex
	drained sync.Cond // signals that the lines in the buffer pending are being sent, so that Write can continue; uses mu
	pending []byte    // guarded by mu: complete lines
	spare   []byte    // guarded by mu: buffer to reuse for pending
	writing bool      // guarded by mu: a goroutine is sending lines, and will also send those in pending
	err     error     // guarded by mu: write error; the stream was reset
}

const pendingMax = 64 << 10

func NewLineWriter(s network.Stream) *LineWriter {
	w := &LineWriter{stream: s}
	w.drained.L = &w.mu
	return w
}

// Write queues or sends v. If sending fails later, the stream is reset, so the reader notices.
func (w *LineWriter) Write(v any) error {
	line, err := json.Marshal(v)
	if err != nil {
		w.stream.Reset()
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for w.err == nil && len(w.pending) > pendingMax {
		w.drained.Wait()
	}
	w.pending = append(append(w.pending, line...), '\n')
	if w.writing || w.err != nil {
		return w.err
	}
	w.writing = true
	w.mu.Unlock()
	runtime.Gosched() // let other goroutines add their lines first, because one commit often wakes several goroutines
	w.mu.Lock()
	w.flushAll()
	return w.err
}

// WriteLater is like Write, but never blocks, because it ignores pendingMax. It may start a goroutine, which
// it adds to tasks.
func (w *LineWriter) WriteLater(v any, tasks *sync.WaitGroup) {
	line, err := json.Marshal(v)
	w.mu.Lock()
	defer w.mu.Unlock()
	if err != nil || w.err != nil {
		w.stream.Reset()
		return
	}
	w.pending = append(append(w.pending, line...), '\n')
	if !w.writing {
		w.writing = true
		tasks.Go(func() {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.flushAll()
		})
	}
}

// flushAll writes until nothing is pending. The caller holds w.mu, which is released during writes.
func (w *LineWriter) flushAll() {
	for w.err == nil && len(w.pending) > 0 {
		w.flush()
	}
	w.writing = false
}

// flush writes the pending lines. The caller holds w.mu, which is released during the write.
func (w *LineWriter) flush() {
	out := w.pending
	w.pending = w.spare[:0]
	w.spare = nil
	w.drained.Broadcast()
	w.mu.Unlock()
	err := w.stream.SetWriteDeadline(time.Now().Add(lineWait))
	if err == nil {
		_, err = w.stream.Write(out)
	}
	w.mu.Lock()
	if cap(out) <= 2*pendingMax {
		w.spare = out
	}
	if err != nil {
		w.err = err
		w.stream.Reset() // the stream is useless now, because a part of a line may have been sent
		w.drained.Broadcast()
	}
}

func writeLine(w io.Writer, v any) error {
	line, err := json.Marshal(v)
	if err != nil {
		return err
	}
	_, err = w.Write(append(line, '\n'))
	return err
}

// ReadLine reads a line of at most max bytes. The result is valid until the next read.
func ReadLine(in *bufio.Reader, max int) ([]byte, error) {
	var line []byte
	for {
		part, err := in.ReadSlice('\n')
		if line == nil && err == nil {
			line = part
		} else {
			line = append(line, part...)
		}
		switch {
		case len(line) > max:
			return nil, errors.New("the line is too long")
		case err == nil:
			return line[:len(line)-1], nil
		case !errors.Is(err, bufio.ErrBufferFull):
			return nil, err
		}
	}
}

func (a Answer) Freshness() report.Freshness {
	return report.Freshness{Index: a.Index, Stale: a.Stale, Age: time.Duration(a.Age) * time.Millisecond}
}
