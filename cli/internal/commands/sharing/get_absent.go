package sharing

import (
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
)

// causesOfFallback says, by the key of a note, why the publisher does not give the version that a download looks for.
var causesOfFallback = map[string]string{
	report.KeyPublisherAbsent:  "can't be reached",
	report.KeyPublisherStopped: "has stopped sharing it",
	report.KeyPublisherEdited:  "has changed or moved it",
	report.KeyPublisherOlder:   "offers only an older version",
}

// publisherAbsence holds back the note that a download falls back on an earlier version, in brief output. If the download then finds
// no other source, that note is the cause of the failure.
type publisherAbsence struct {
	con       *console.Console
	progress  *console.Progress
	note      *api.Note
	publisher report.Sentence
}

func (a *publisherAbsence) printEvent(e api.Event) {
	if note, ok := e.(*api.Note); ok && a.con.HasBriefErrors() && namesAbsentPublisher(note) {
		a.publisher = (*note.Parts)[:1]
		a.note = note
		return
	}
	a.progress.PrintEvent(e)
}

func namesAbsentPublisher(note *api.Note) bool {
	return causesOfFallback[note.Key] != "" && note.Parts != nil && len(*note.Parts) > 0
}

// explain returns the result of the download with the publisher as its cause, or else prints the note.
func (a *publisherAbsence) explain(what string, err error) error {
	if a.note == nil {
		return a.nameContent(what, err)
	}
	e := fault.Of(err)
	if e != nil && (e.Key == report.KeyUnconfirmed || e.Kind == fault.KindWithdrawn) { // the earlier version is not used
		return err
	}
	if e == nil || !hasFoundNoSource(e) {
		a.progress.PrintEvent(a.note)
		return a.nameContent(what, err)
	}

	e = e.WithSentence(report.Sentencef(`"%s": %s %s, and no other source answers`, share.Escape(what), a.publisher, causesOfFallback[a.note.Key]))
	if a.note.Key == report.KeyPublisherAbsent {
		return e.WithHint(fault.AbsentPublisherRemedy)
	}
	return e.WithHint("ask its publisher to add it again")
}

// nameContent replaces the content ID with which an error begins by what the user has typed.
func (a *publisherAbsence) nameContent(what string, err error) error {
	if err == nil || !a.con.HasBriefErrors() {
		return err
	}
	e := fault.Of(err)
	parts := e.Sentence()
	beginsWithID := len(parts) > 0 && !parts[0].Content.IsZero()
	if !beginsWithID || strings.Contains(what, ":") { // an ID or a link is no shorter
		return err
	}
	return e.WithSentence(report.Sentencef(`"%s"%s`, share.Escape(what), parts[1:]))
}

// hasFoundNoSource reports whether a download has failed for no reason that is specific to the network.
func hasFoundNoSource(e *fault.Error) bool {
	isSilentDevice := e.Key == "unasked"
	return e.Kind == fault.KindNotFound || e.Kind == fault.KindUnreachable || isSilentDevice
}
