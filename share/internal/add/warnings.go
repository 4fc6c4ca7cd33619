package add

import (
	"fmt"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

// reportProblem records an entry that is not shared, and warns about it. It may be called from several
// goroutines.
func (a *addJob) reportProblem(p report.Problem) {
	if p.Why == disk.Circle {
		return
	}
	a.problems.Add(p)
	a.warn(p.Warning())
}

// warnOfHidden counts the hidden entries that are left out. pin lists them itself, and a link has no flag that includes them.
func (a *addJob) warnOfHidden(count int) {
	text := fmt.Sprintf("hidden files and folders that are left out: %d", count)
	switch a.owner.Kind {
	case report.OwnerPin:
		return
	case "":
		text += "; --hidden includes them"
	}
	a.warn(report.Message{Text: text, Key: "add.hidden", Values: report.Values{"n": count}})
}

func (a *addJob) warnf(key, format string, args ...any) {
	a.warn(report.Message{Text: fmt.Sprintf(format, args...), Key: key})
}

// warnedMax is the maximum number of warnings in addJob.warned. The next run may repeat all further warnings.
const warnedMax = 1000

// warn passes a warning to the user, unless an earlier run of the job has
// already done so. It may be called from several goroutines.
func (a *addJob) warn(m report.Message) {
	if a.options.Warn == nil && a.options.WarnMessage == nil {
		return
	}

	line := m.Text
	a.progress.Exclusive(func() {
		if a.warned[line] {
			return
		}
		if a.run != runAnew && len(a.warned) < warnedMax {
			if a.warned == nil {
				a.warned = map[string]bool{}
			}
			a.warned[line] = true
		}
		SendWarning(m, a.options.WarnMessage, a.options.Warn)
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
