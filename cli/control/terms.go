package control

import (
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/control/offers"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/share"
)

// AddTerms is the part of a request that says what ends a new share, and what it takes over from an earlier one.
type AddTerms struct {
	Until time.Time `json:"until,omitzero"` // time at which the share is removed; left out: never
	// the share stops when the request POST /stay with this command ends; left out: it lasts
	Command string `json:"command,omitempty" older:"omit"`
	// for a path that is shared already, with restrictions that this request lacks: "keep" keeps them, and "refuse" answers
	// with an error of the kind drops_restrictions; left out: they are dropped with a warning
	IfRestricted string `json:"if_restricted,omitempty" older:"omit"`
	// absolute path of an earlier share; the new one ends when that would, and stays in the same closed network
	Continues string `json:"continues,omitempty"`
}

// The values of AddTerms.IfRestricted, and the kind of the refusal.
const (
	KeepRestrictions      = "keep"
	RefuseIfRestricted    = "refuse"
	KindDropsRestrictions = "drops_restrictions"
)

func checkCommand(id string) error {
	isOther := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	if len(id) > 64 || strings.ContainsFunc(id, isOther) {
		return fault.Errorf(fault.Usage, "command must have at most 64 letters and digits")
	}
	return nil
}

func (t AddTerms) check() error {
	if !slices.Contains([]string{"", KeepRestrictions, RefuseIfRestricted}, t.IfRestricted) {
		return fault.Errorf(fault.Usage, "if_restricted must be keep or refuse")
	}
	if t.term().HasExpired(time.Now()) {
		return fault.Errorf(fault.Usage, "the share would have expired already").WithHint("choose a later end")
	}
	return checkCommand(t.Command)
}

func (t AddTerms) term() share.Term {
	term := share.Term{Until: t.Until.UTC()}
	if t.Command != "" {
		term.Commands = []string{t.Command}
	}
	return term
}

// checkedTerms are the terms of one request, with what is looked up once for all of its paths.
type checkedTerms struct {
	AddTerms
	findMoved func(path string) (share.Share, bool) // nil without IfRestricted
}

func (s *Server) checkTerms(t AddTerms) (checkedTerms, error) {
	checked := checkedTerms{AddTerms: t}
	if t.IfRestricted != "" {
		checked.findMoved = s.cfg.Library.FindMovedShares()
	}
	return checked, t.check()
}

// applyTerms completes the options with which a path is added.
func (s *Server) applyTerms(t checkedTerms, path string, o share.AddOptions) (share.AddOptions, error) {
	o.Term = t.term()
	if earlier, ok := s.findShareAt(t.Continues); ok {
		o.Term, o.HeldBack = earlier.Term, earlier.HeldBack
	}
	kept, dropped := s.findDroppedRestrictions(t, path, o)
	if len(dropped) > 0 && t.IfRestricted == RefuseIfRestricted {
		return o, fault.Errorf(fault.Refused, "so far it is shared %s", strings.Join(dropped, ", ")).OfKind(KindDropsRestrictions)
	}
	return kept, nil
}

func (s *Server) findShareAt(path string) (share.Share, bool) {
	if !filepath.IsAbs(path) {
		return share.Share{}, false
	}
	found, err := s.cfg.Library.Lookup(path)
	if err != nil || len(found) == 0 {
		return share.Share{}, false
	}
	return found[0], true
}

// findDroppedRestrictions describes the restrictions of the share at path that o lacks, and returns o with them. It finds
// none if the request does not care.
func (s *Server) findDroppedRestrictions(t checkedTerms, path string, o share.AddOptions) (kept share.AddOptions, dropped []string) {
	if t.IfRestricted == "" {
		return o, nil
	}
	library := s.cfg.Library
	old, ok := s.findShareAt(path)
	if !ok {
		old, ok = t.findMoved(path)
	}
	isForUsersPurpose := !library.Kept(old.Scope) && !old.Scope.ByID // send and pin make shares for their own use
	if !ok || !isForUsersPurpose || old.Term.HasExpired(time.Now()) {
		return o, nil
	}
	if o.Scope.Wider(old.Scope) {
		trust, _ := library.Trust() // without it, people are named by their IDs
		dropped = append(dropped, "with "+old.Scope.WhoNamed(trust.Who))
		o.Scope = narrowScope(o.Scope, old.Scope)
	}
	if old.HeldBack != o.HeldBack {
		dropped = append(dropped, "only in another closed network")
		o.HeldBack = old.HeldBack
	}
	if until := old.Term.Until; !until.IsZero() && o.Term.Until.IsZero() {
		dropped = append(dropped, "until "+offers.Clock(until, time.Now()))
		o.Term.Until = until
	}
	how, _ := library.AddOptionsOf(old.Path) // a download has none
	if slices.ContainsFunc(how.Exclude, func(pattern string) bool { return !slices.Contains(o.Exclude, pattern) }) {
		dropped = append(dropped, "without "+share.Escape(strings.Join(how.Exclude, " and ")))
		o.Exclude = slices.Concat(o.Exclude, how.Exclude)
	}
	return o, dropped
}

// narrowScope returns asked with the restrictions of old. If the two have no person in common, those of old stay.
func narrowScope(asked, old share.Scope) share.Scope {
	old.LANOnly, old.Unlisted = old.LANOnly || asked.LANOnly, old.Unlisted || asked.Unlisted
	common := slices.DeleteFunc(asked.People(), func(p peer.ID) bool { return !old.Includes(p) })
	return old.LimitTo(common...)
}

// recordReach must be called before the user of a command is told how far its shares reach.
func (s *Server) recordReach(command string, reach share.LinkReach) {
	if reach != share.LinkAnywhere {
		return
	}
	if err := s.cfg.Library.RecordFarReach(command); err != nil {
		s.cfg.Log.Warn("a daemon will resume these shares only on the local network", "err", err)
	}
}
