package fault

import (
	"strings"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
)

// KeyUndecided is the key of the error for a name that others offer, while a group or a contact can't be asked. Its
// candidates are these offers.
const KeyUndecided = "get.undecided"

// explainUndecided keeps the exit code, which says whether a group or a contact is silent. err wraps u.
func (e *Error) explainUndecided(u *share.UndecidedError, err error) {
	e.Message = OneLine(report.SentenceOf(err).String())
	e.BriefHint = ""
	if len(u.Offers) == 0 {
		e.Kind = "unasked"
		e.Hint = "check the spelling; p2pshare lan lists what is shared here"
		return
	}

	var silent []string
	for _, group := range u.Groups {
		silent = append(silent, share.Escape(group))
	}
	for _, contact := range u.Contacts {
		silent = append(silent, share.Escape(string(contact)))
	}

	e.Key = KeyUndecided
	e.Values = share.Values{"who": strings.Join(silent, ", ")}
	e.Candidates = u.Offers
	e.Hint = "to take it from there, name its publisher: " + QuoteForShell(u.Offers[0].Publishers[0].String()+"/"+string(u.Name))
}
