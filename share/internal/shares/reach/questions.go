package reach

import (
	"errors"
	"fmt"

	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/report"
)

// ErrOutdatedQuestion is returned for the answer to a question whose shares or networks have changed.
var ErrOutdatedQuestion = errors.New("the shares or the network have changed since the question")

// state has all that can open a question. A new share opens none, so the catalog need not be read after each one.
type state struct {
	networks          string
	goesFar, resumes  bool
	changes, commands int
}

// concern reports whether a question about an extension includes a share.
type concern = func(catalog.Record, report.Extension) bool

// ListOpenQuestions returns what the user must be asked, because this peer is on another local network than some of its
// shares, or reaches farther than they do.
func (a *Areas) ListOpenQuestions() (open []report.ReachQuestion, _ error) {
	if a.Publisher.IsPaused() {
		return nil, nil
	}

	now := a.Terms.Now()
	present := state{fmt.Sprint(now.Networks), a.sharesGoFar(), now.Resumes, now.Changes, len(now.Commands)}
	if last := a.withoutQuestions.Load(); last != nil && *last == present {
		return nil, nil
	}

	for _, to := range []report.Extension{report.ExtendHere, report.ExtendAnywhere} {
		if to == report.ExtendAnywhere && !present.goesFar {
			continue
		}
		q, err := a.MakeQuestion(to, false)
		if err != nil {
			return nil, err
		}
		if q.Count > 0 {
			open = append(open, q)
		}
	}

	if open == nil {
		a.withoutQuestions.Store(&present)
	}
	return open, nil
}

// ListLimits is like ListOpenQuestions, but for reports. The suspended shares come first, in an entry of their own,
// also if the user has declined to extend them.
func (a *Areas) ListLimits() ([]report.ReachQuestion, error) {
	open, err := a.ListOpenQuestions()
	if err != nil {
		return nil, err
	}

	now := a.Terms.Now()
	isSuspended := func(r catalog.Record, _ report.Extension) bool { return now.IsSuspended(r) }
	suspended, err := now.Ask(report.ExtendHere, a.Catalog.Shares(), isSuspended)
	if err != nil || suspended.Count == 0 {
		return open, err
	}

	all := []report.ReachQuestion{suspended}
	waitsOtherwise := func(r catalog.Record, to report.Extension) bool {
		return now.AwaitsAnswer(r, to) && !now.IsSuspended(r)
	}
	for _, q := range open {
		others, err := now.Ask(q.To, a.Catalog.Shares(), waitsOtherwise)
		if err != nil {
			return nil, err
		}
		if others.Count > 0 {
			all = append(all, others)
		}
	}
	return all, nil
}

// MakeQuestion returns the question about the shares that an extension would take farther. It includes those for
// which the user has declined that only if withDeclined is true.
func (a *Areas) MakeQuestion(to report.Extension, withDeclined bool) (report.ReachQuestion, error) {
	now := a.Terms.Now()
	if withDeclined {
		return now.Ask(to, a.Catalog.Shares(), now.CanExtend)
	}
	return now.Ask(to, a.Catalog.Shares(), now.AwaitsAnswer)
}

// AnswerQuestion extends the areas of a question's shares, or records that the user has declined that. It returns
// ErrOutdatedQuestion, and changes nothing, if the question would be another one now.
func (a *Areas) AnswerQuestion(q report.ReachQuestion, agrees bool) error {
	now := a.Terms.Now()
	for _, concerns := range []concern{now.AwaitsAnswer, now.CanExtend} {
		present, err := now.Ask(q.To, a.Catalog.Shares(), concerns)
		if err != nil {
			return err
		}
		if present.Token != q.Token {
			continue
		}

		if agrees {
			return a.extendAreas(now, q.To, concerns)
		}
		return a.declineExtension(now, q.To, concerns)
	}
	return ErrOutdatedQuestion
}

func (a *Areas) extendAreas(now access.Situation, to report.Extension, concerns concern) error {
	defer a.reconsiderShares()

	var commands []string // of the shares that may go anywhere now
	err := a.Catalog.ChangeAreas(func(r catalog.Record) report.Area {
		if !concerns(r, to) {
			return r.Area
		}
		if to == report.ExtendAnywhere {
			commands = append(commands, r.Term.Commands...)
		}
		return now.Extend(r.Area, to)
	})
	if err != nil {
		return err
	}

	for _, command := range commands {
		if err := a.RecordFarReach(command); err != nil {
			return err
		}
	}
	return nil
}

func (a *Areas) declineExtension(now access.Situation, to report.Extension, concerns concern) error {
	defer a.Publisher.NotifyChange()
	return a.Catalog.ChangeAreas(func(r catalog.Record) report.Area {
		if concerns(r, to) {
			return now.Decline(r, to)
		}
		return r.Area
	})
}
