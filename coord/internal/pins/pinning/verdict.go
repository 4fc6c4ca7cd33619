package pinning

import (
	"fmt"
	"time"

	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	sharereport "github.com/p2pshare/p2pshare/share/report"
)

// Facts describe a pin and its original, which is the user's file or folder. A new reason to keep the original is a field
// here, a Reason, and a case in findReason and in explain.
type Facts struct {
	Path     string // of the original; empty: the request has named none
	IsSealed bool
	IsFile   bool
	Replaces bool // the request may replace a version, so its next run may replace this one

	Permanence Permanence

	Verified, Wanted int                  // numbers of replicas, according to the group
	Proved           *report.Proved       // nil: the members were not asked for proofs, because they are still copying
	HasNoHolder      bool                 // the group has planned no member for a replica
	HasSettled       bool                 // the wait has ended with fewer replicas than wanted, because no member can store more
	Remedy           sharereport.Sentence // what the user can do about missing replicas; may be empty
	Expires          time.Time            // zero: never

	WasEdited       bool // the original has changed since it was pinned
	IsUncompared    bool // the original could not be read again, so it may have changed or have further files
	HasOpenDatabase bool // the replicas have the rows that a database had when it was pinned
	LacksFiles      bool // the original has files that are in no replica
	CannotRestore   bool // the recovery phrase may not read the group
}

// JudgeOriginal decides whether the user can delete the original of a pin.
func JudgeOriginal(f Facts) report.Verdict {
	v := report.Verdict{Reason: f.findReason()}
	hasRemedy := len(f.Remedy) > 0
	if hasRemedy && v.Reason == report.ReasonNoHolder {
		v.Advice = append(v.Advice, v.Sentences.Add(sharereport.Sentencef("no member can keep a copy: %s", f.Remedy)))
		return v
	}
	if hasRemedy && f.Verified < f.Wanted {
		v.Advice = append(v.Advice, v.Sentences.Add(sharereport.Sentencef("fewer copies than wanted: %s", f.Remedy)))
	}
	if f.Proved == nil {
		v.Advice = append(v.Advice, f.explainBeforeProofs(v.Reason))
		return v
	}
	meaning, advice := f.explain(v.Reason)
	v.Message = fmt.Sprintf("%d of %d%s", f.Verified, f.Wanted, meaning)
	if advice != "" {
		v.Advice = append(v.Advice, advice)
	}
	return v
}

// IsInPlace reports whether one of the proved replicas is a file of the user.
func (f Facts) IsInPlace() bool { return f.Proved != nil && f.Proved.InPlace > 0 }

// IsOnlyHere reports whether this device has the only proved replica.
func (f Facts) IsOnlyHere() bool { return f.Proved != nil && isOnlyHere(*f.Proved) }

func isOnlyHere(p report.Proved) bool { return p.Copies > 0 && p.Elsewhere == 0 }

// findReason returns the first reason that applies. Reasons that last come before those that end with time, so that no advice
// to wait promises too much.
func (f Facts) findReason() report.Reason {
	switch {
	case f.WasEdited:
		return report.ReasonEdited
	case f.IsInPlace():
		return report.ReasonInPlace
	case f.IsOnlyHere():
		return report.ReasonOnlyHere
	case f.HasNoHolder && f.Proved == nil:
		return report.ReasonNoHolder
	case f.LacksFiles:
		return report.ReasonLacksFiles
	case f.CannotRestore:
		return report.ReasonUnrestorable
	case !f.Expires.IsZero():
		return report.ReasonExpires
	case f.Proved == nil:
		return report.ReasonCopying
	case f.Proved.Elsewhere == 0 || f.Proved.Copies < min(f.Verified, f.Wanted):
		return report.ReasonUnproved
	case f.IsUncompared || f.HasOpenDatabase:
		return report.ReasonUncompared
	case f.HasSettled:
		return report.ReasonTooFew
	case f.Replaces || f.Permanence != StaysAsFirst:
		return report.ReasonReplaceable
	}
	return report.ReasonSafe
}

// explain returns the text that follows "2 of 3", and what the user should do.
func (f Facts) explain(r report.Reason) (meaning, advice string) {
	path := share.Escape(f.Path)
	switch r {
	case report.ReasonSafe:
		if path == "" {
			return " are verified", ""
		}
		return " are verified: you can delete " + path, ""
	case report.ReasonReplaceable:
		if path == "" {
			return " are verified", ""
		}
		return " are verified: they match " + path, f.Permanence.explain()
	case report.ReasonEdited:
		flags := "--replace"
		if f.IsSealed { // without the flag, members could read the new version
			flags = "--sealed --replace"
		}
		return " are verified, of the earlier version", path + " was changed meanwhile: keep it, and pin it again with " + flags
	case report.ReasonInPlace:
		return " are verified; one of them is your own file: keep it", ""
	case report.ReasonOnlyHere:
		return " are verified, but none on another device: keep your file", ""
	case report.ReasonLacksFiles:
		if f.IsFile {
			return " are verified, but not of the file as it is now: keep it", ""
		}
		return " are verified, but they lack some files: keep your folder", ""
	case report.ReasonUnrestorable:
		return " are verified, but your recovery phrase can't restore them yet: keep the original", ""
	case report.ReasonExpires:
		return " are verified, but they expire on " + f.formatExpiry(), ""
	case report.ReasonUnproved:
		return ", but not all members could prove theirs: keep your file; p2pshare pin --wait waits for them", ""
	case report.ReasonUncompared:
		if f.HasOpenDatabase {
			return " are verified, but a database was open, and may have newer rows: keep " + path, ""
		}
		return " are verified, but " + path + " could not be compared with them: keep it, if you still have it", ""
	case report.ReasonTooFew:
		if f.Replaces {
			return " are verified: keep your file", ""
		}
		return " are verified: keep your file, unless so few are enough for you", ""
	}
	return ": keep your file", ""
}

func (p Permanence) explain() (advice string) {
	switch p {
	case IsLater:
		return "only the first version of a name stays for sure: keep your file, or rename it and pin it again"
	case Unconfirmed:
		return "only the first version of a name stays for sure, and a member does not answer whether this is the first: keep your file"
	case HasOnlyOldPeers:
		return "the other members with a copy need an update of p2pshare, and may delete it early: keep your file until one is updated"
	}
	return ""
}

// explainBeforeProofs returns the advice for a user who has not waited for the replicas.
func (f Facts) explainBeforeProofs(r report.Reason) string {
	switch r {
	case report.ReasonNoHolder:
		return "no member can keep a copy: p2pshare pins shows why"
	case report.ReasonLacksFiles:
		if f.IsFile {
			return "the copies will not have the file as it is now: keep it"
		}
		return "the copies will lack some files: keep your folder"
	case report.ReasonExpires:
		return "the copies expire on " + f.formatExpiry() + "; p2pshare pins shows their progress"
	case report.ReasonCopying:
		const progress = "p2pshare pins shows the progress, and p2pshare pin --wait waits for it"
		if f.Replaces {
			return "the members are copying this version: " + progress
		}
		return "keep your file until they have it: " + progress
	}
	return "keep your file"
}

func (f Facts) formatExpiry() string { return f.Expires.Local().Format("2006-01-02 15:04") }
