package sharing

import (
	"strings"

	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/cli/internal/console"
	"github.com/p2pshare/p2pshare/share"
)

// publisherAbsence holds back the note that a name's publisher can't be reached, in brief output. If the download then finds
// no other source, that note is the cause of the failure.
type publisherAbsence struct {
	con       *console.Console
	progress  *console.Progress
	note      *api.Note
	publisher string // a contact, or a short ID
}

func (a *publisherAbsence) printEvent(e api.Event) {
	if note, ok := e.(*api.Note); ok && a.con.HasBriefErrors() {
		if publisher, _, found := strings.Cut(note.Message, " is unreachable: using the version "); found {
			a.note, a.publisher = note, publisher
			return
		}
	}
	a.progress.PrintEvent(e)
}

// explain returns the result of the download with the publisher as its cause, or else prints the note.
func (a *publisherAbsence) explain(what string, err error) error {
	if a.note == nil {
		return a.nameContent(what, err)
	}
	e := fault.Of(err)
	if e == nil || !hasFoundNoSource(e) {
		a.progress.PrintEvent(a.note)
		return a.nameContent(what, err)
	}
	named := e.WithHint("try again when that device is on and shares it")
	named.Message = `"` + share.Escape(what) + `": ` + a.publisher + " can't be reached, and no other source answers"
	return named
}

// nameContent replaces the content ID with which an error begins by what the user has typed.
func (a *publisherAbsence) nameContent(what string, err error) error {
	if err == nil || !a.con.HasBriefErrors() {
		return err
	}
	named := *fault.Of(err)
	id, cause, _ := strings.Cut(named.Message, ": ")
	if !strings.HasPrefix(id, "b3:") || strings.Contains(what, ":") { // an ID or a link is no shorter
		return err
	}
	named.Message = `"` + share.Escape(what) + `": ` + cause
	return &named
}

// hasFoundNoSource reports whether a download has failed for no reason that is specific to the network.
func hasFoundNoSource(e *fault.Error) bool {
	isSilentDevice := e.Key == "unasked"
	return e.Kind == fault.KindNotFound || e.Kind == fault.KindUnreachable || isSilentDevice
}
