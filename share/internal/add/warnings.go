package add

import (
	"fmt"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

// warner passes the warnings of one run to the user, and owns the list of its problems. The zero value sends nothing.
type warner struct {
	// progress lends its lock, so that the user's callbacks for progress and for warnings never run at the same time.
	progress    *report.Meter
	sendMessage func(report.Message)
	sendText    func(string) // used if sendMessage is nil
	remembers   bool         // true if it notes its warnings, so that a later run does not repeat them

	warned   map[string]bool // guarded by progress.Exclusive: the warnings of this run and of earlier ones
	problems report.Problems
}

// reportProblem records an entry that is not shared, and warns about it. It may be called from several
// goroutines.
func (w *warner) reportProblem(p report.Problem) {
	if p.Why == disk.Circle {
		return
	}
	w.problems.Add(p)
	w.warn(p.Warning())
}

// warnOfHidden counts the hidden entries that are left out. pin lists them itself, and a link has no flag that includes them.
func (w *warner) warnOfHidden(count int, owner report.OwnerKind) {
	text := fmt.Sprintf("hidden files and folders that are left out: %d", count)
	switch owner {
	case report.OwnerPin:
		return
	case "":
		text += "; --hidden includes them"
	}
	w.warn(report.Message{Text: text, Key: "add.hidden", Values: report.Values{"n": count}})
}

func (w *warner) warnf(key, format string, args ...any) {
	w.warn(report.Message{Text: fmt.Sprintf(format, args...), Key: key})
}

// warnedMax is the maximum number of warnings in warner.warned. The next run may repeat all further warnings.
const warnedMax = 1000

// warn passes a warning to the user, unless an earlier run of the job has
// already done so. It may be called from several goroutines.
func (w *warner) warn(m report.Message) {
	if w.sendText == nil && w.sendMessage == nil {
		return
	}

	line := m.Text
	w.progress.Exclusive(func() {
		if w.warned[line] {
			return
		}
		if w.remembers && len(w.warned) < warnedMax {
			if w.warned == nil {
				w.warned = map[string]bool{}
			}
			w.warned[line] = true
		}
		SendWarning(m, w.sendMessage, w.sendText)
	})
}

// SendWarning passes m to the first of the two functions that is not nil.
func SendWarning(m report.Message, warnMessage func(report.Message), warn func(string)) {
	if warnMessage != nil {
		warnMessage(m)
	} else if warn != nil {
		warn(m.Text)
	}
}
