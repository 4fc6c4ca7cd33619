package pinning

import (
	"cmp"
	"context"
	"iter"
	"time"

	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/seal"
)

// The structs of this file have twins in package coord, which documents their exported fields.

// Order is a request to pin something. Its twin is PinOrder.
type Order struct {
	PathOptions
	Target      Target
	Sealed      *SealedOrder // nil: the members can read the target
	Brief       bool
	MayMeanPath bool
	Except      content.ID

	Repetition Repetition

	// These fields are set if this peer pins the new state of changed files.
	renewedName  share.Name
	renewedIndex report.Expect // log index of the version that is renewed
	busy         []share.Path  // files that keep changing

	renewedOriginal share.Original // has the choice of hidden files
}

// seenIndex returns the argument seen of PinName.
func (o Order) seenIndex() report.Expect {
	if o.Sealed != nil {
		return o.Sealed.Seen
	}
	return cmp.Or(o.renewedIndex, report.ExpectAny)
}

// PathOptions are the user's choices for a pin. Their twin is PinPathOptions.
type PathOptions struct {
	Name share.Name

	Replicas int
	Expires  time.Time
	Hidden   bool
	Adopt    bool

	Replace    bool
	AllowEmpty bool

	Wait     bool
	Copies   int
	Progress func(report.PinProgress)
}

// Target is a path, or else a content. Its twin is PinTarget.
type Target struct {
	Path       string
	Name       share.Name
	Content    PinOptions
	IsInGroup  bool
	IsUnlisted bool
}

// SealedOrder describes the user's file or directory, if the target is its encrypted form.
type SealedOrder struct {
	Path          string
	Head          seal.Head
	Files         iter.Seq[share.Entry]
	Earlier       content.ID
	EarlierFiles  iter.Seq[share.Entry]
	Omitted       []string
	Seen          report.Expect
	LeftOut       int64
	CannotRestore bool
	Look          func(context.Context) (share.SealingResult, error)
	LacksPacks    func(context.Context) bool
}

// PinOptions describe one write of a pin to the group's list.
type PinOptions struct {
	Name     share.Name
	ID       content.ID
	Kind     report.Kind
	Size     int64
	Replicas int
	Expires  time.Time
	Source   *report.Source
	Expect   report.Expect
	Original share.Original
}
