package fault

import (
	"errors"
	"runtime"

	"github.com/p2pshare/p2pshare/share/report"
)

// explainTypedText sets the hint for a typed text whose meaning is unknown or doubtful.
func (e *Error) explainTypedText(err error) {
	if unknown, ok := errors.AsType[*report.UnknownOwnerError](err); ok {
		e.Hint = lookAroundHint
		if search := Of(unknown.Search); search != nil { // the text is valid, and may work when a device is back
			e.Code = search.Code
			e.Kind = search.Kind
		}
	}
	if address, ok := errors.AsType[*report.WebAddressError](err); ok {
		e.Hint = explainHowToOpen(address)
	}
	doubt, ok := errors.AsType[*report.DoubtError](err)
	switch {
	case !ok:
	case doubt.Device != "":
		e.Hint = "if you know it, run p2pshare trust " + doubt.Meaning.Publisher.String() + " --as " + QuoteForShell(doubt.Device)
	default:
		e.Hint = "ask its publisher for the link or the whole ID"
	}
}

func explainHowToOpen(address *report.WebAddressError) string {
	if address.Secret == "" {
		return "open this address in a browser"
	}
	curl := "curl"
	if runtime.GOOS == "windows" { // in PowerShell 5, curl is another command
		curl = "curl.exe"
	}
	return "open it in a browser; if it offers files, you can also run " + curl + " -fOJ " + QuoteForShell("http://x:"+address.Secret+"@"+address.Host+"/")
}

const lookAroundHint = "p2pshare lan shows the devices here, and p2pshare trust DEVICE --as CONTACT saves one as a contact, for CONTACT/NAME"
