package fault

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"syscall"
	"testing"

	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

func TestErrorsBecomeTheirCodes(t *testing.T) {
	tests := []struct {
		err  error
		want Code
	}{
		{share.ErrBadName, Usage},
		{share.ErrBadWhat, Usage},
		{share.ErrBadPeer, Usage},
		{content.ErrInvalidID, Usage},
		{share.ErrNotFound, NotFound},
		{share.ErrNotFollowed, NotFound},
		{share.ErrNotSynced, NotFound},
		{share.ErrNotShared, NotFound},
		{&share.AmbiguousError{}, Ambiguous},
		{&share.CorruptError{Reason: "it does not match"}, Integrity},
		{content.ErrCorrupt, Integrity},
		{share.ErrUnreachable, Unreachable},
		{node.ErrRelayOnly, Unreachable},
		{node.ErrElsewhere, Unreachable},
		{fmt.Errorf("%w: %w", node.ErrElsewhere, node.ErrNoAnswer), NoAnswer},
		{node.ErrNotPeer, Unreachable},
		{fmt.Errorf("%w: %w", share.ErrUnreachable, node.ErrNoAnswer), NoAnswer},
		{fmt.Errorf("%w: %w", share.ErrMustKnow, share.ErrUnreachable), Unreachable},
		{&share.AmbiguousError{Conflict: "x"}, Ambiguous},
		{share.ErrNotInBook, NotFound},
		{share.ErrBadPetname, Usage},
		{share.ErrPetnameTaken, Refused},
		// A provider that doesn't answer in time must not look like an expired --timeout.
		{fmt.Errorf("%w: %w", share.ErrUnreachable, context.DeadlineExceeded), Unreachable},
		{context.DeadlineExceeded, Unreachable},
		{node.ErrSilent.Mark(os.ErrDeadlineExceeded), Unreachable},
		{node.ErrBroken.Mark(io.ErrUnexpectedEOF), Unreachable},
		{node.ErrGoodbye.Mark(io.ErrUnexpectedEOF), Unreachable},
		{ErrOutOfTime, Timeout},
		{errors.Join(coord.ErrUnsure, context.DeadlineExceeded), Timeout},
		{share.ErrRefused, Refused},
		{share.ErrExists, Refused},
		{share.ErrNoSpace, NoSpace},
		{&os.PathError{Op: "write", Path: "x", Err: syscall.ENOSPC}, NoSpace},
		{&os.PathError{Op: "sync", Path: "x", Err: syscall.EIO}, Failed},
		{context.Canceled, Interrupted},
		{share.ErrModified, Failed},
		{share.ErrNotShareable, Failed},
		{&node.HomeLockedError{Dir: "/x", PID: 7}, Failed},
		{fs.ErrNotExist, Failed},
		{fs.ErrPermission, Failed},
		{ErrGone, Failed},
		{errors.New("anything else"), Failed},
		{Errorf(NoQuorum, "made here"), NoQuorum},
	}
	for _, tt := range tests {
		for _, err := range []error{tt.err, fmt.Errorf("doing something: %w", tt.err)} {
			got := Of(err)
			if got.Code != tt.want || got.Reason != tt.want.Reason() || got.Message == "" {
				t.Errorf("Of(%v) = %+v, want code %d, reason %q and a message", err, got, tt.want, tt.want.Reason())
			}
		}
	}
	if got := Of(nil); got != nil {
		t.Errorf("Of(nil) = %v, want nil", got)
	}
}

func TestOneLine(t *testing.T) {
	for text, want := range map[string]string{
		"plain":                        "plain",
		"a\nb":                         "a; b",
		"all failed:\n  * one\n":       "all failed:; * one",
		"open /tmp/\x1b[31m: no":       `open /tmp/\x1b[31m: no`,
		`"a\\b": escaped before`:       `"a\\b": escaped before`,
		"right\u202eleft":              `right\u202eleft`,
		"caf\u00e9 \u65e5\u672c\u8a9e": "caf\u00e9 \u65e5\u672c\u8a9e",
	} {
		if got := OneLine(text); got != want {
			t.Errorf("OneLine(%q) = %q, want %q", text, got, want)
		}
		if got := OneLine(OneLine(text)); got != want {
			t.Errorf("OneLine twice of %q = %q, want %q", text, got, want)
		}
	}
}

func TestCodesHaveWords(t *testing.T) {
	want := "done failed usage not_found ambiguous no_quorum integrity unreachable timeout refused no_space no_answer partial interrupted"
	got := ""
	for i, c := range Codes {
		if i > 0 {
			got += " "
		}
		got += c.Code.Reason()
	}
	if got != want {
		t.Errorf("reasons are %q, want %q", got, want)
	}
	if got := Code(77).Reason(); got != "failed" {
		t.Errorf("Code(77).Reason() = %q, want failed", got)
	}
}

// TestCausesHaveKinds checks that each error in causes also has a kind for the web interface, except for
// errors that only commands can return.
func TestCausesHaveKinds(t *testing.T) {
	commandsOnly := []error{coord.ErrHasLeader, coord.ErrAhead, coord.ErrBackup, coord.ErrExists, coord.ErrInvalid, share.ErrRefused, node.ErrListen, node.ErrHomeLocked, node.ErrHomeUnusable, share.ErrCatalogDamaged, ErrGone}
	for _, cause := range causes {
		if kind := Of(cause.err).Kind; (kind == "") != slices.Contains(commandsOnly, cause.err) {
			t.Errorf("%v is of the kind %q", cause.err, kind)
		}
	}
}
