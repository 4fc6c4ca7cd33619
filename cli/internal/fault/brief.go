package fault

import (
	"cmp"
	"strings"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
)

// An error has a full form for scripts, and may have a brief one for a terminal.

// Remedies that other packages also give in the brief form.
const (
	AbsentPublisherRemedy = "try again when that device is on and shares it"
	OtherNetworksRemedy   = "for other networks, see p2pshare help networks"
)

const (
	codeRemedy          = "download it with p2pshare get CODE"
	firewallRemedy      = "a firewall on either side may drop the packets: p2pshare doctor checks this side"
	offlineRemedy       = "the devices that have it may be offline: try again later, any downloaded data is kept"
	orNameSource        = "; or name another device that has it with --peer"
	searchFartherRemedy = "name a bootstrap peer with --bootstrap, or a device that has it with --peer"
)

// briefHints has the brief forms of the hints in the table of causes.
var briefHints = map[error]string{
	node.ErrNoAnswer:          firewallRemedy,
	report.ErrPublisherAbsent: AbsentPublisherRemedy,
	share.ErrIsCode:           codeRemedy,
	share.ErrUnreachable:      offlineRemedy,
	report.ErrOnlyLocal:       "p2pshare lan lists what is shared here; " + OtherNetworksRemedy,
}

// Sentence returns the message with its values. A message that was replaced has none.
func (e *Error) Sentence() report.Sentence {
	if !e.hasMessage(e.Parts) {
		return report.Sentence{{Text: e.Message}}
	}
	return e.Parts
}

func (e *Error) hasMessage(s report.Sentence) bool { return OneLine(s.String()) == e.Message }

// keepParts stores s if it adds values or a brief form to the message.
func (e *Error) keepParts(s report.Sentence) {
	if !s.IsPlain() && e.hasMessage(s) {
		e.Parts = s
	}
}

// WithSentence returns a copy of e with this message.
func (e *Error) WithSentence(s report.Sentence) *Error {
	c := *e
	c.Message = OneLine(s.String())
	c.Parts = nil
	c.keepParts(s)
	return &c
}

// About returns the error for one of several arguments of a command. It puts the escaped argument before the message, unless the
// message has it already, between the given quotes.
func (e *Error) About(argument, quote string) *Error {
	if strings.Contains(e.Message, quote+argument+quote) {
		return e
	}
	return e.WithSentence(report.Sentencef("%s: %s", argument, e.Sentence()))
}

// WithBriefHint returns a copy of e with this hint for a terminal. WithHint removes it.
func (e *Error) WithBriefHint(hint string) *Error {
	c := *e
	c.BriefHint = hint
	return &c
}

// AddHint returns a copy of e with one more line in its hint.
func (e *Error) AddHint(line string) *Error { return e.AddHintForms(line, line) }

// AddHintForms is like AddHint, with another line for a terminal. Either may be empty.
func (e *Error) AddHintForms(full, brief string) *Error {
	c := *e
	c.Hint = joinLines(e.Hint, full)
	if e.BriefHint != "" || brief != full {
		c.BriefHint = joinLines(cmp.Or(e.BriefHint, e.Hint), brief)
	}
	return &c
}

func joinLines(first, second string) string { return strings.Trim(first+"\n"+second, "\n") }
