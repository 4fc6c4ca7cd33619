package control

import (
	"cmp"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/offers"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

// AddTerms is the part of a request that says what ends a new share, and what it takes over from an earlier one.
type AddTerms struct {
	Until time.Time `json:"until,omitzero"` // time at which the share is removed; left out: never
	// the share stops when the request POST /stay with this command ends; left out: it lasts
	Command string `json:"command,omitempty"`
	// for a path that is or was shared, with restrictions that this request lacks: "keep" keeps them, and "refuse" answers
	// with an error of the kind drops_restrictions; left out: like keep with only_unnamed
	IfRestricted string `json:"if_restricted,omitempty"`
	// true: the restrictions that this request lacks are dropped, whatever if_restricted says
	DropRestrictions bool `json:"drop_restrictions,omitempty"`
	// with keep: the people that this request names replace the earlier ones, and a warning names what is kept
	OnlyUnnamed bool `json:"only_unnamed,omitempty"`
	// with keep: the people that this request names get the path in addition to the earlier ones
	AddsPeople bool `json:"adds_people,omitempty"`
	// true: if the name belongs to a share of another path, answer with an error of the kind name_taken; left out: the new
	// share gets the name, with a warning
	RefuseTakenName bool `json:"refuse_taken_name,omitempty"`
	// absolute path of an earlier share; the new one ends when that would, and stays in the same closed network
	Continues string `json:"continues,omitempty"`
	// has no effect: the .p2pignore files above a directory always apply to it
	OuterRules bool `json:"outer_rules,omitempty"`
	// true: a path that is shared on another local network is also shared on this one, and in the present VPNs; left out: such a
	// request gets an error of the kind not_served_here
	ExtendHere bool `json:"extend_here,omitempty"`
}

// The values of AddTerms.IfRestricted, and the kind of the refusal.
const (
	KeepRestrictions      = "keep"
	RefuseIfRestricted    = "refuse"
	KindDropsRestrictions = "drops_restrictions"
)

// The kinds of the other refusals of a request to add a path.
const (
	KindNameTaken     = "name_taken"      // see AddTerms.RefuseTakenName
	KindNotServedHere = "not_served_here" // see AddTerms.ExtendHere
	KindStaysPrivate  = "stays_private"   // the path would stay restricted to this device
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
	here       share.Area
	reachesFar bool
	earlier    share.Earlier
}

// termsChecker turns the terms of a request into the options of a share. It keeps the restrictions of earlier shares.
type termsChecker struct {
	node        *node.Node
	library     *share.Library
	service     api.Service
	temporary   bool
	sharesGoFar bool // see Config.SharesGoFar
}

func newTermsChecker(cfg Config) *termsChecker {
	return &termsChecker{node: cfg.Node, library: cfg.Library, service: cfg.Service, temporary: cfg.Temporary, sharesGoFar: cfg.SharesGoFar}
}

func (c *termsChecker) checkTerms(t AddTerms, paths ...string) (checkedTerms, error) {
	library := c.library
	err := t.check()

	if !c.temporary { // a daemon takes the shares over
		t.Command = ""
	}
	t.OnlyUnnamed = t.OnlyUnnamed || t.IfRestricted == ""

	checked := checkedTerms{AddTerms: t, here: library.AreaHere(), earlier: library.ReadEarlier(paths...)}
	checked.reachesFar = library.ReachesFar(t.term())
	if c.service == api.ServiceHome {
		checked.reachesFar = c.sharesGoFar || c.node.IsOnPublicNetwork()
	}
	return checked, err
}

// applyTerms completes the options with which a path is added. It also describes the restrictions that it has kept.
func (c *termsChecker) applyTerms(t checkedTerms, path string, o share.AddOptions) (_ share.AddOptions, kept string, err error) {
	library := c.library
	o.DropRestrictions = true // the result has all that must stay
	o.Term = t.term()
	continued, continues := library.FindShareAt(t.Continues)
	if continues {
		o.Term = continued.Term
		o.HeldBack = continued.HeldBack
	}

	old, place := t.earlier.Find(path)
	if from := cmp.Or(t.Continues, old.Path); from != path {
		o.MovedFrom = from
	}
	if !t.DropRestrictions {
		o, kept, err = c.keepRestrictions(t, old, place, o)
		if err != nil {
			return o, "", err
		}
	}

	if continues {
		old = continued
	}
	o.Area, err = c.continueArea(t, old, path, o.Scope)
	if err != nil || !t.RefuseTakenName {
		return o, kept, err
	}

	if holder, isTaken := library.FindNameHolder(path, o); isTaken {
		return o, "", fault.Errorf(fault.Refused, "%s is already the name of %s", share.Escape(string(holder.Name)), share.Escape(holder.Path)).
			OfKind(KindNameTaken).WithKey(KindNameTaken, share.Values{"path": share.Escape(holder.Path)})
	}
	return o, kept, nil
}

// keepRestrictions returns o with the restrictions of old that it lacks, and describes them. It refuses the request if that asks for
// a refusal, or if the share would be for this device only.
func (c *termsChecker) keepRestrictions(t checkedTerms, old share.Share, place string, o share.AddOptions) (_ share.AddOptions, kept string, _ error) {
	library := c.library
	if t.AddsPeople && o.Scope.To != "" {
		o.Scope = o.Scope.LimitTo(slices.Concat(old.Scope.People(), o.Scope.People())...)
	}
	o, lacking := t.earlier.KeepRestrictions(old, place, o, t.OnlyUnnamed || t.AddsPeople)
	kept = library.DescribeKept(lacking, func(until time.Time) string { return offers.Clock(until, time.Now()) })

	switch {
	case kept != "" && t.IfRestricted == RefuseIfRestricted:
		verb := "is"
		if old.Path == "" || library.HasEnded(old) {
			verb = "was"
		}
		return o, "", fault.Errorf(fault.Refused, "so far it %s shared %s", verb, kept).OfKind(KindDropsRestrictions)
	case lacking.Scope != nil && library.Kept(o.Scope):
		return o, "", fault.Errorf(fault.Refused, "%s was not added, because it is for you only", share.Escape(place)).
			OfKind(KindStaysPrivate).WithHint("drop_restrictions shares it with everybody")
	}
	return o, kept, nil
}

// continueArea returns the area of a share that replaces old. It is wider than that of old only if the request says so.
func (c *termsChecker) continueArea(t checkedTerms, old share.Share, path string, scope share.Scope) (share.Area, error) {
	library := c.library
	area, isLimited := t.earlier.FindArea(old, scope)
	switch {
	case t.Continues != "" && !isLimited && old.Path != "" && old.Scope.To == "":
		return old.Area, nil
	case !isLimited:
		return t.chooseArea(scope), nil
	case t.ExtendHere:
		return library.ExtendHere(area), nil
	case t.Continues == "" && library.IsOutsideOf(share.Share{Scope: scope, Area: area}):
		return area, fault.Errorf(fault.Refused, "%s is only for another network", share.Escape(path)).
			OfKind(KindNotServedHere).WithHint("extend_here also shares it on this one")
	}
	return area, nil
}
