package copies

// Consent is how much the user's command allows. Each value includes the earlier ones.
type Consent int

const (
	MayAdd         Consent = iota // an offer: nothing that exists changes
	MayFollowAttrs                // a single file: a name like scan.pdf may now mean another document
	MayUpdate                     // a folder
	MayForce
)

// ChooseConsent returns what a command allows. usual applies to a plain get.
func ChooseConsent(usual Consent, isForced, isOffer bool) Consent {
	switch {
	case isForced:
		return MayForce
	case isOffer:
		return MayAdd
	}
	return usual
}

// Rereads reports whether each file on the disk is read, even if it is unchanged since it was verified.
func (c Consent) Rereads() bool { return c == MayForce }

// TakesTarget reports whether a download uses its target also if that is not known as its copy, or appears meanwhile.
func (c Consent) TakesTarget() bool { return c == MayForce }

// NeedsConfirmation reports whether a download fails before it begins if the publisher has not confirmed a repeated version. It
// could otherwise replace the user's edits by an outdated one.
func (c Consent) NeedsConfirmation() bool { return c == MayForce }
