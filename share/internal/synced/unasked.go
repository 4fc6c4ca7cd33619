package synced

import (
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/losses"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// A working folder loses most of its files without a question; see package losses. Such a loss gets a step of its own in the
// history, and the status names that step, so that the user can undo exactly that.

// unaskedLossFor is how long the status names such a loss.
const unaskedLossFor = 24 * time.Hour

// unaskedLoss is the last loss of most files that has spread without a question.
type unaskedLoss struct {
	report.UnaskedLoss
	at     time.Time
	sample names.Path // one of the files; the loss is over when it has another content than left
	left   content.ID
}

// saveEntered stores the changes that the scan has entered.
func (s *scan) saveEntered() error {
	lost := s.guard.takeUnaskedLoss()
	if len(lost) < losses.FilesMin {
		return s.store.saveState(s.root)
	}

	earlier := s.store.history.EndSteps()
	err := s.store.saveState(s.root)
	s.store.history.EndSteps()

	list, _ := s.store.history.List(lost[0]) // without a history there is no undo
	if len(list.Steps) > 0 && list.Steps[0].Number > earlier {
		loss := report.UnaskedLoss{Files: int64(len(lost)), Step: list.Steps[0].Number}
		s.board.showUnaskedLoss(unaskedLoss{UnaskedLoss: loss, at: time.Now(), sample: lost[0], left: s.state.Get(lost[0]).ID})
	}
	return err
}

func (b *board) showUnaskedLoss(loss unaskedLoss) {
	b.store.withLock(func() { b.unasked = loss })
}

// describeUnaskedLoss returns the zero value unless that loss is recent, and was not undone. The caller holds mu.
func (b *board) describeUnaskedLoss() report.UnaskedLoss {
	isRecent := time.Since(b.unasked.at) < min(unaskedLossFor, b.syncer.KeepOld)
	if !isRecent || b.store.state.Get(b.unasked.sample).ID != b.unasked.left {
		return report.UnaskedLoss{}
	}
	return b.unasked.UnaskedLoss
}
