package pinning

import (
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/names"
)

// This file decides whether a version of a directory has its hidden files. hiddenfacts.go collects the facts.

// Repetition says how a request relates to pin --every.
type Repetition int

const (
	NotRepeated      Repetition = iota
	RepetitionBegins            // the request has --every, and its path is not repeated yet
	RepetitionGoesOn            // a person pins a path that is repeated
	RepetitionRuns              // the daemon pins the path, and no person can answer a refusal
)

// HiddenFacts is all that JudgeHidden needs to know.
type HiddenFacts struct {
	IsAskedFor bool // the request has --hidden
	IsSealed   bool
	Repetition Repetition
	Earlier    *share.Original // of this device's last version; nil: this is its first pin of the name

	IsShared       bool // the user has added the directory
	ShareHasHidden bool
	HasHomeFolder  bool // the directory is or contains one
	IsGroupOpen    bool // everyone may read the group
}

// HiddenReason says why a version has or lacks its hidden files.
type HiddenReason string

const (
	HiddenAskedFor     HiddenReason = "the user has asked for them"
	HiddenByDefault    HiddenReason = "a pin has them by default"
	HiddenNotInShare   HiddenReason = "the folder was shared without them"
	HiddenNotInEarlier HiddenReason = "the earlier versions lack them"
	HiddenInHomeFolder HiddenReason = "it is or contains a home folder"
	HiddenInOpenGroup  HiddenReason = "everyone may read the group"
)

// HiddenChoice is the answer of JudgeHidden.
type HiddenChoice struct {
	IsIncluded bool
	Rule       names.HiddenRule // is stored with the version, for the next one
	Reason     HiddenReason

	// NeedsFlag means that the pin is refused. For HiddenInOpenGroup, that holds only if the directory has hidden files now.
	NeedsFlag bool
}

// JudgeHidden decides whether a version of a directory includes hidden files.
func JudgeHidden(f HiddenFacts) HiddenChoice {
	isFirst := f.Earlier == nil
	wasAskedFor := !isFirst && f.Earlier.Hidden && f.Earlier.HiddenRule == ""
	wasOn := !isFirst && isHiddenOn(*f.Earlier)

	isSwitchedOn := f.Repetition == RepetitionBegins || f.ShareHasHidden
	followsShare := f.IsShared && f.Repetition == NotRepeated && !f.IsSealed
	mayRefuse := f.Repetition != RepetitionRuns

	switch {
	case f.IsAskedFor || wasAskedFor:
		return HiddenChoice{IsIncluded: true, Reason: HiddenAskedFor}
	case !isFirst && !wasOn && !isSwitchedOn:
		return inheritLack(*f.Earlier)
	case isFirst && followsShare && !isSwitchedOn:
		return HiddenChoice{Rule: names.HiddenUnshared, Reason: HiddenNotInShare}

	case f.IsSealed: // only its readers see them
	case f.HasHomeFolder && !wasOn:
		return HiddenChoice{Reason: HiddenInHomeFolder, NeedsFlag: mayRefuse}
	case isFirst && f.Repetition == RepetitionRuns && !isSwitchedOn: // a repetition of 0.7.0 gets its own name
		return HiddenChoice{Reason: HiddenNotInEarlier}
	case f.IsGroupOpen:
		return HiddenChoice{Rule: names.HiddenWithheld, Reason: HiddenInOpenGroup, NeedsFlag: isFirst && mayRefuse}
	}
	return HiddenChoice{IsIncluded: true, Rule: names.HiddenByDefault, Reason: HiddenByDefault}
}

// isHiddenOn reports whether the versions after o have hidden files, at least while not everyone may read the group.
func isHiddenOn(o share.Original) bool { return o.Hidden || o.HiddenRule == names.HiddenWithheld }

// inheritLack keeps the stored rule as it is, so that an unchanged directory makes no new version.
func inheritLack(earlier share.Original) HiddenChoice {
	if earlier.HiddenRule == names.HiddenUnshared {
		return HiddenChoice{Rule: earlier.HiddenRule, Reason: HiddenNotInShare}
	}
	return HiddenChoice{Reason: HiddenNotInEarlier}
}

// storeIn returns o with the choice, if it is a directory with attributes.
func (c HiddenChoice) storeIn(o PinOptions) PinOptions {
	if !o.Original.Attrs.IsZero() {
		o.Original.Hidden = c.IsIncluded
		o.Original.HiddenRule = c.Rule
	}
	return o
}

// explainHidden returns the value of Pinned.HiddenNote.
func (job *Job) explainHidden() string {
	reason := job.here.hiddenReason
	if sealed := job.order.Sealed; sealed != nil && sealed.Head.Kind == share.KindDir && !sealed.Head.Original.Hidden {
		reason = HiddenNotInEarlier
	}

	switch reason {
	case "", HiddenAskedFor, HiddenByDefault:
		return ""
	}
	return "hidden files stay out because " + string(reason) + "; --hidden includes them"
}

// explainRefusal is for a choice with NeedsFlag. example is a hidden entry of the directory at path.
func (c HiddenChoice) explainRefusal(path, example string) error {
	if c.Reason == HiddenInHomeFolder {
		return Errorf(share.ErrRefused, "%s is or contains a home folder, and all members could read the keys and passwords in its hidden files", share.Escape(path)).
			WithHint("--sealed keeps it private; if they may read them, add --hidden").OfKind(kindHomeFolder)
	}
	return Errorf(share.ErrRefused, "%s has hidden files, such as %s, and everyone may read the group", share.Escape(path), share.Escape(example)).
		WithHint("list them in a .p2pignore file, or keep it private with --sealed; if everyone may read them, add --hidden").OfKind(kindOpenGroup)
}
