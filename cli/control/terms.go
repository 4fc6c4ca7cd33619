package control

import (
	"cmp"
	"os"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/control/internal/terms"
	"github.com/p2pshare/p2pshare/cli/control/offers"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/share"
)

// AddTerms is the part of a request that says what ends a new share, and what it takes over from an earlier one.
type AddTerms struct {
	Until time.Time `json:"until,omitzero"` // time at which the share is removed; left out: never
	// the share stops when the request POST /stay with this command ends; left out: it lasts
	Command string `json:"command,omitempty"`
	// for a path that is or was shared, with restrictions that this request lacks: "keep" keeps them, and "refuse" answers
	// with an error of the kind drops_restrictions; left out: they are dropped with a warning
	IfRestricted string `json:"if_restricted,omitempty"`
	// with keep: the people that this request names replace the earlier ones; a private download, a moved file and
	// a path in a restricted directory are shared as requested
	OnlyUnnamed bool `json:"only_unnamed,omitempty"`
	// with keep: the people that this request names get the path in addition to the earlier ones
	AddsPeople bool `json:"adds_people,omitempty"`
	// true: if the name belongs to a share of another path, answer with an error of the kind name_taken; left out: the new
	// share gets the name, with a warning
	RefuseTakenName bool `json:"refuse_taken_name,omitempty"`
	// absolute path of an earlier share; the new one ends when that would, and stays in the same closed network
	Continues string `json:"continues,omitempty"`
	// true: the .p2pignore files above a directory apply to it, also with the rules that they get later
	OuterRules bool `json:"outer_rules,omitempty"`
}

// The values of AddTerms.IfRestricted, and the kind of the refusal.
const (
	KeepRestrictions      = "keep"
	RefuseIfRestricted    = "refuse"
	KindDropsRestrictions = "drops_restrictions"
)

// KindNameTaken is the kind of the refusal that AddTerms.RefuseTakenName asks for.
const KindNameTaken = "name_taken"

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
	here       share.Area // zero if this peer serves no shares
	reachesFar bool
	findMoved  func(path string) (share.Share, bool)
}

func (s *Server) checkTerms(t AddTerms, paths ...string) (checkedTerms, error) {
	s.cfg.Library.ReadSpellings(paths...)
	finder := sync.OnceValue(s.cfg.Library.FindMovedShares) // it reads all shares
	findMoved := func(path string) (share.Share, bool) { return finder()(path) }
	checked := checkedTerms{AddTerms: t, findMoved: findMoved}
	if s.servesShares() {
		checked.here = s.cfg.Library.AreaHere()
		checked.reachesFar = s.cfg.Library.ReachesFar(t.term())
	}
	return checked, t.check()
}

// applyTerms completes the options with which a path is added. It also describes the restrictions that it has kept.
func (s *Server) applyTerms(t checkedTerms, path string, o share.AddOptions) (_ share.AddOptions, kept string, _ error) {
	o.Term = t.term()
	o.OuterRules = t.OuterRules
	earlier, continues := s.cfg.Library.FindShareAt(t.Continues)
	if continues {
		o.Term = earlier.Term
		o.HeldBack = earlier.HeldBack
	}
	place := s.findPlaceOfRules(path)
	old, isRestricted := s.findEarlierShare(t, place)
	if from := cmp.Or(t.Continues, old.Path); from != path {
		o.MovedFrom = from
	}
	if isRestricted && t.IfRestricted != "" {
		o, kept = s.keepRestrictions(place, old, o, t.AddTerms)
	}
	o.Area = t.chooseArea(o.Scope)
	neededNoArea := earlier.Scope.To != "" && earlier.Area.IsZero() // its new audience may need one
	if continues && !neededNoArea {
		o.Area = earlier.Area
	}
	if kept != "" && t.IfRestricted == RefuseIfRestricted {
		verb := "is"
		if old.Path == "" {
			verb = "was"
		}
		return o, "", fault.Errorf(fault.Refused, "so far it %s shared %s", verb, kept).OfKind(KindDropsRestrictions)
	}
	if !t.RefuseTakenName {
		return o, kept, nil
	}
	if holder, isTaken := s.cfg.Library.FindNameHolder(path, o); isTaken {
		return o, "", fault.Errorf(fault.Refused, "%s is already the name of %s", share.Escape(string(holder.Name)), share.Escape(holder.Path)).
			OfKind(KindNameTaken).WithKey(KindNameTaken, share.Values{"path": share.Escape(holder.Path)})
	}
	return o, kept, nil
}

// findPlaceOfRules returns the path whose restrictions a request for path continues. That is another one if the user has restricted
// a share through a link that leads elsewhere now.
func (s *Server) findPlaceOfRules(path string) string {
	library := s.cfg.Library
	hasRules := func(path string) bool {
		_, isRestricted := library.FindRestriction(path, false)
		shared, _ := library.FindShareAt(path)
		return isRestricted || !shared.Term.Until.IsZero() || len(library.FindExcluded(path)) > 0
	}

	if earlier := library.FindEarlierPlace(path); earlier != "" && hasRules(earlier) && !hasRules(path) {
		return earlier
	}
	return path
}

// findEarlierShare returns the share whose restrictions belong to path. If only its scope is known, it has no path.
func (s *Server) findEarlierShare(t checkedTerms, path string) (share.Share, bool) {
	library := s.cfg.Library
	isInForce := func(old share.Share) bool {
		isForOthers := !library.Kept(old.Scope)
		return isForOthers && !old.Term.HasExpired(time.Now())
	}
	looksAround := t.IfRestricted != "" && !t.OnlyUnnamed
	old, ok := library.FindShareAt(path)
	if !ok && (looksAround || isDir(path)) {
		old, ok = t.findMoved(path)
	}
	if ok && isInForce(old) {
		return old, true
	}
	scope, ok := library.FindRestriction(path, looksAround)
	isPrivateDownload := library.Kept(scope)
	if ok && (looksAround || !isPrivateDownload) {
		return share.Share{Scope: scope}, true
	}
	return share.Share{}, looksAround && len(library.FindExcluded(path)) > 0
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// keepRestrictions returns o with the restrictions of old that it lacks, and describes them.
func (s *Server) keepRestrictions(path string, old share.Share, o share.AddOptions, t AddTerms) (_ share.AddOptions, kept string) {
	earlier := terms.Earlier{Scope: old.Scope, IsRecorded: old.Path != "", HeldBack: old.HeldBack, Until: old.Term.Until}
	if earlier.IsRecorded || !t.OnlyUnnamed { // a script keeps no exclusions of a share that has ended, and gets a warning
		earlier.Exclude = s.cfg.Library.FindExcluded(cmp.Or(old.Path, path))
	}
	if t.AddsPeople {
		o.Scope = terms.AddPeople(o.Scope, old.Scope)
	}
	o, lacking := terms.KeepRestrictions(earlier, o, t.OnlyUnnamed || t.AddsPeople)
	return o, s.describeKept(lacking)
}

// describeKept returns a text that follows "is shared", or "" if nothing was kept.
func (s *Server) describeKept(kept terms.Kept) string {
	var parts []string
	if kept.Scope != nil {
		parts = append(parts, "with "+s.describePeople(*kept.Scope))
	}
	if kept.OtherNetwork {
		parts = append(parts, "only in another closed network")
	}
	if !kept.Until.IsZero() {
		parts = append(parts, "until "+offers.Clock(kept.Until, time.Now()))
	}
	if len(kept.Exclude) > 0 {
		parts = append(parts, "without "+share.Escape(strings.Join(kept.Exclude, " and ")))
	}
	return strings.Join(parts, ", ")
}

func (s *Server) describePeople(scope share.Scope) string {
	if s.cfg.Library.Kept(scope) {
		return api.ScopeText(s.cfg.Library, scope)
	}
	trust, _ := s.cfg.Library.Trust() // without it, people are named by their IDs
	return scope.WhoNamed(trust.Who)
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
