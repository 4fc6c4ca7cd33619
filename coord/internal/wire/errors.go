package wire

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/share"
)

// Errors that a member returns to a client, or that a client gets if no member answers. Package coord
// describes them.
var (
	ErrNoLeader    = raftnode.ErrNoLeader
	ErrNoQuorum    = errors.New("the group has no quorum")
	ErrDiskFull    = raftnode.ErrDiskFull
	ErrStopped     = errors.New("this member is not taking part in the group at the moment")
	ErrUnreachable = errors.New("no member of the group can be reached")
	ErrUnsure      = errors.New("the group may or may not have made the change")
)

// Errors that an AnswerError can match, for requests that were refused.
var (
	ErrConflict = errors.New("something else is there")
	ErrDenied   = errors.New("denied")
	ErrNotFound = errors.New("not in the group")
	ErrToken    = errors.New("the invitation is not valid")
	ErrExists   = errors.New("it is there already")
	ErrInvalid  = errors.New("invalid request")
)

// AnswerError is a member's answer to a request that it did not execute. It matches one of the errors above.
type AnswerError struct {
	Message string // one line for people; untrusted

	// Only with ErrConflict: Current is the log index of the current binding or pin, 0 if there is none.
	// Binding is nil if the request had no name.
	Current uint64
	Binding *pinset.Binding

	Word Word
}

func (e *AnswerError) Error() string {
	if e.Message == "" {
		return e.sentinelError().Error()
	}
	return fmt.Sprintf("%v: %.300s", e.sentinelError(), share.Escape(e.Message))
}

func (e *AnswerError) sentinelError() error {
	if err, known := words[e.Word]; known {
		return err
	}
	return errInternal
}

// Errorf returns an AnswerError, which is sent to the client.
func Errorf(w Word, format string, args ...any) error {
	return &AnswerError{Message: fmt.Sprintf(format, args...), Word: w}
}

// Is lets errors.Is compare e with the error variables of this package, such as ErrConflict.
func (e *AnswerError) Is(target error) bool { return e.sentinelError() == target }

var words = map[Word]error{
	wordNoLeader: ErrNoLeader,
	wordNoQuorum: ErrNoQuorum,
	wordDiskFull: ErrDiskFull,
	WordStopped:  ErrStopped,
	wordRemoved:  record.ErrRemoved,
	wordSplit:    record.ErrSplit,
	WordConflict: ErrConflict,
	WordDenied:   ErrDenied,
	WordNotFound: ErrNotFound,
	WordUnknown:  ErrToken,
	wordUsed:     ErrToken,
	wordExpired:  ErrToken,
	wordExists:   ErrExists,
	WordInvalid:  ErrInvalid,
}

// errInternal is for WordInternal, and for error codes that this version does not know.
var errInternal = errors.New("the member had an internal error")

// Err returns the error in the answer, nil if the request was executed.
func (a Answer) Err() error {
	if a.Error == "" {
		return nil
	}
	return &AnswerError{Message: a.Message, Current: a.Current, Binding: a.Binding, Word: a.Error}
}

// ResultError returns the error of a command that was refused, otherwise nil.
func ResultError(r pinset.Result) error {
	if r.Code == pinset.OK || r.Code == 0 {
		return nil
	}
	return ResultAnswer(r).Err()
}

func ResultAnswer(r pinset.Result) Answer {
	a := Answer{Index: r.Index, Current: r.Current, Message: r.Text}
	if r.Code != pinset.OK {
		a.Error = Word(r.Code.String())
	}
	if r.Binding != nil {
		a.Binding = new(*r.Binding) // a copy, because the original belongs to the state
	}
	return a
}

func ErrorAnswer(err error) Answer {
	if elsewhere, is := errors.AsType[*NotLeaderError](err); is {
		return Answer{Error: WordNotLeader, Message: err.Error(), Leader: elsewhere.Leader, Addrs: elsewhere.Addrs}
	}
	if a, is := errors.AsType[*AnswerError](err); is {
		return Answer{Error: a.Word, Message: a.Message, Current: a.Current, Binding: a.Binding}
	}
	for _, x := range errorWords {
		if errors.Is(err, x.err) {
			return Answer{Error: x.word, Message: err.Error()}
		}
	}
	return Answer{Error: WordInternal, Message: err.Error()}
}

// errorWords maps this member's errors to the codes that are sent to other peers. The first matching entry
// counts.
var errorWords = []struct {
	err  error
	word Word
}{
	{ErrNoQuorum, wordNoQuorum},
	{ErrNoLeader, wordNoLeader},
	{raftnode.ErrNotLeader, wordNoLeader},
	{context.DeadlineExceeded, wordNoLeader},
	{context.Canceled, wordNoLeader},
	{ErrDiskFull, wordDiskFull},
	{record.ErrRemoved, wordRemoved},
	{record.ErrSplit, wordSplit},
	{ErrStopped, WordStopped},
	{pinset.ErrInvalidCommand, WordInvalid},
}

// NotLeaderError names the leader, which the client should ask instead.
type NotLeaderError struct {
	Leader pinset.Peer
	Addrs  []string
}

func (e *NotLeaderError) Error() string { return fmt.Sprintf("%s leads the group", e.Leader) }

// IsFinal reports whether err is final: the write was executed or refused.
func IsFinal(err error) bool {
	a, answered := errors.AsType[*AnswerError](err)
	return err == nil || (answered && slices.Contains(finalWords, a.Word))
}

var finalWords = []Word{
	WordConflict, WordDenied, WordNotFound, WordUnknown, wordUsed, wordExpired, wordExists, WordInvalid}

// MayBeDone reports whether a write with this answer may have been executed, or may be executed later. Older
// members do not set Undone with the error no_leader, so the result is true for them.
func MayBeDone(a Answer, err error) bool {
	if err != nil {
		return IsHandedOn(err)
	}
	return (a.Error == wordNoLeader || a.Error == WordInternal) && !a.Undone
}

func IsHandedOn(err error) bool {
	_, is := errors.AsType[raftnode.HandedOnError](err)
	return is
}

func IsAnswer(err error) bool {
	_, is := errors.AsType[*AnswerError](err)
	return is
}

// IsRefusal reports whether err means that a member does not accept this peer. It returns false if the member
// has only stopped temporarily.
func IsRefusal(err error) bool {
	r, refused := errors.AsType[*RefusedError](err)
	return refused && r.Why != RefusedStopped
}

// EpochOf returns the epoch of a member that refused this peer because this peer is still in an older epoch,
// 0 for other errors.
func EpochOf(err error) uint64 {
	if r, refused := errors.AsType[*RefusedError](err); refused && r.Why == RefusedEpoch {
		return r.Epoch
	}
	return 0
}

func Denied(format string, args ...any) error {
	return Errorf(WordDenied, format, args...)
}

// Unavailable reports whether the group could not be asked or could not decide at the moment. Then the caller
// can use local data instead.
func Unavailable(err error) bool {
	return errors.Is(err, ErrNoQuorum) || errors.Is(err, ErrNoLeader) || errors.Is(err, ErrUnreachable) ||
		errors.Is(err, context.DeadlineExceeded)
}

func Unsure(err error) error { return errors.Join(ErrUnsure, err) }
