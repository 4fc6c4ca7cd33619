package report

import (
	"errors"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/names"
)

// Meaning is what a typed text stands for. Exactly one of LocalPath, Code and What is set.
type Meaning struct {
	// LocalPath is the absolute path of a file or directory on this machine.
	LocalPath string
	// Code is the code of an offer, with the peers of its link.
	Code names.CodeLink
	// What is a name, a content ID or a link.
	What names.What
	// Inside is the path of a file or directory in What; empty: all of it.
	Inside names.Path
	// Publisher has published the share that a short ID or the name of a device has led to; empty: unknown.
	Publisher peer.ID
	// HasLostName is true if a short ID has led to a share whose publisher has given its name to a newer one.
	HasLostName bool
	// Doubt tells the user what was assumed, and is safe for a terminal. It is empty if the text proves its meaning.
	Doubt string
	// DoubtParts is Doubt with its values; nil: it has none.
	DoubtParts Sentence
}

// DescribeDoubt returns Doubt with its values.
func (m Meaning) DescribeDoubt() Sentence {
	if m.DoubtParts == nil {
		return plainWords(m.Doubt)
	}
	return m.DoubtParts
}

// IsCode reports whether the text is the code of an offer.
func (m Meaning) IsCode() bool { return m.Code.Code != names.Code{} }

// The errors for a text that is not searched for, because it is or may be secret. See names.Secret.
var (
	ErrIsCode       = WithKey(errors.New("that looks like a code of p2pshare send, which is not searched for as a name"), "error.is_code", nil)
	ErrMayBeCode    = WithKey(errors.New("that may be a part of a code or a key, so it is not searched for, and no device here lists such a name"), "error.may_be_code", nil)
	ErrIsSecret     = WithKey(errors.New("that looks like a key or a recovery phrase, which is not searched for"), "error.is_secret", nil)
	ErrIsLink       = WithKey(errors.New("that is a link, which is not searched for"), "error.is_link", nil)
	ErrIsInvitation = WithKey(errors.New("that is an invitation to a group, and not a file"), "error.is_invitation", nil)
	ErrIsGroupLink  = WithKey(errors.New("that is the link of a group, and not a file"), "error.is_group_link", nil)
)

// WebAddressError is returned for a web address that has neither a code nor a content ID. It matches ErrIsLink and
// names.ErrBadWhat. Its text has no part of the address.
type WebAddressError struct {
	// Host and Secret are set for a link http://HOST/#SECRET that a device serves to browsers. Host is an IP address, mostly with a port.
	Host, Secret string
}

func (e *WebAddressError) Error() string {
	if e.Secret != "" {
		return "that is a link for browsers, which p2pshare can't open"
	}
	return "that is a web address, which p2pshare can't open"
}

func (e *WebAddressError) Unwrap() []error { return []error{ErrIsLink, names.ErrBadWhat} }

// UnknownOwnerError is returned for a text FIRST/REST if FIRST is no contact, device or shared directory. It matches
// names.ErrBadWhat.
type UnknownOwnerError struct {
	First, Rest string
	Search      error // why no directory FIRST was found
}

func (e *UnknownOwnerError) Error() string { return e.Sentence().String() }

// Sentence returns the text of e with its values.
func (e *UnknownOwnerError) Sentence() Sentence {
	s := Sentencef("%q: %q is neither a device ID nor a contact", names.Escape(e.First+"/"+e.Rest), names.Escape(e.First))
	if errors.Is(e.Search, ErrUnreachable) || errors.Is(e.Search, ErrUnasked) {
		return Sentencef("%s, and the search for a shared folder was incomplete: %s", s, SentenceOf(e.Search))
	}
	return Sentencef("%s, and no device or shared folder of this name was found", s)
}

func (e *UnknownOwnerError) Unwrap() error { return names.ErrBadWhat }

// DoubtError is returned by a strict request for a text whose meaning a stranger could have chosen. It matches ErrRefused.
type DoubtError struct {
	Meaning Meaning
	Device  string // the name of a device in the text; empty: the text has a short ID
}

func (e *DoubtError) Error() string { return e.Meaning.Doubt }
func (e *DoubtError) Unwrap() error { return ErrRefused }

// Sentence returns the text of e with its values.
func (e *DoubtError) Sentence() Sentence { return e.Meaning.DescribeDoubt() }
