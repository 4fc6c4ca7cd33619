package follow

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/losses"
	"github.com/p2pshare/p2pshare/share/internal/store/placing"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// If the publisher removes or empties most files, they stay here until the user has answered. Package losses decides that. This
// file collects the facts, and stores the result: the record of each file that is held back has the ID of its question.
//
// A question never grows, because the user may have read it long before the answer. Files that are held back while it is open
// wait for the next question.

const (
	mostFor  = 24 * time.Hour // see losses.Guard
	burstFor = time.Minute

	// nextQuestion is the value of catalog.FollowedFile.Asked for a file that waits for the next question. The ID of a question
	// that the directory's record does not know, as after a crash, means the same.
	nextQuestion = "next"
)

// removals is what an update would take from the directory.
type removals struct {
	doubts   losses.Doubts       // by local path: the unedited files whose content the publisher no longer has anywhere
	emptied  map[names.Path]bool // those of them that the publisher still has as empty files; false: Losses.Emptied counts it already
	refilled int64               // empty files that get content, or are removed
	returned []*catalog.FollowedFile
}

// holdBackLosses takes the files that wait for an answer out of the update. It returns the open question as asked, or nil.
func (u *Update) holdBackLosses(ctx context.Context) (asked, err error) {
	r, err := u.findRemovals(ctx)
	if err != nil {
		return nil, err
	}
	f := u.Record
	guard := &losses.Guard{MostFor: mostFor, BurstFor: burstFor, Most: int64(f.Most), MostAt: f.MostAt, Asked: losses.Doubts{}, AskedAt: f.Losses.AskedAt,
		Settled: f.Losses.Settled}
	stored := f.Losses
	if guard.IsMostOutdated(u.Now) {
		stored.Emptied = 0
	}
	before := int64(u.had) - stored.Emptied
	stored.Emptied = max(0, stored.Emptied-r.refilled)
	after := int64(u.has) - stored.Emptied - losses.Count(r.emptied)
	for p := range r.doubts {
		if question := u.written[string(p)].Asked; u.isAccepted(question) {
			delete(r.doubts, p)
			before--
		} else if question != "" {
			guard.Asked[p] = true
		}
	}
	if u.mayHaveUnstoredQuestion() { // files that the publisher has added since must not answer it
		after = min(after, before-losses.Count(r.doubts))
	}
	isWorkingFolder := stored.Accepted != ""
	var settled losses.Doubts
	if isWorkingFolder {
		settled = losses.SelectSettled(r.doubts, func(p names.Path) losses.Arrival { return u.written[string(p)].Arrived }, u.Now)
		guard.EndUnlessHoldsAny(settled)
	}
	loss := guard.Weigh(r.doubts, before, after, u.Now)
	isAccident := loss.IsOfMost() && !loss.IsOfFew()
	if u.Changed != nil && (isAccident || guard.IsAsking()) {
		return nil, errWhole // the unchanged files may have the same contents
	}
	if isAccident && isWorkingFolder {
		isAccident = guard.TakesMostSettled(settled, func() int64 { return u.countSettledLeft(r.doubts) }, u.Now)
	}
	next := catalog.LossQuestion{Of: before}
	if isAccident || loss.Continues() {
		if !guard.IsAsking() {
			next = catalog.LossQuestion{Of: loss.Most, Earlier: loss.CountEarlier()}
		}
		guard.Ask(r.doubts, loss.Left, u.Now)
	}
	stored.Open, err = u.storeHeldFiles(ctx, guard, r.returned, next)
	if err != nil {
		return nil, err
	}
	for p, isUncounted := range r.emptied {
		if isUncounted && !guard.Holds(p) {
			stored.Emptied++
		}
	}
	for p := range settled {
		if !guard.Holds(p) && u.written[string(p)].Next.IsZero() {
			guard.NoteSettledLoss(u.Now)
		}
	}
	stored.AskedAt = guard.AskedAt
	stored.Settled = guard.Settled
	stored.Known = true
	f.Most = int(guard.Most)
	f.MostAt = guard.MostAt
	f.Losses = stored
	changedHere := u.settleLeftovers(stored.Open.ID)
	if !guard.IsAsking() {
		return nil, nil
	}
	u.keepHeldFiles(guard)
	return u.describeLoss(guard, r, changedHere), nil
}

// findRemovals compares the publisher's files with the records. A record with the field Next was counted by an interrupted update.
func (u *Update) findRemovals(ctx context.Context) (removals, error) {
	r := removals{doubts: losses.Doubts{}, emptied: map[names.Path]bool{}}
	for _, s := range u.gone {
		if !u.ids[s.ID] {
			r.doubts[names.Path(s.Path)] = true
		}
		if isEmptyFile(u.written[s.Path]) {
			r.refilled++
		}
	}
	for _, t := range u.Targets {
		w := u.written[t.Local]
		if w == nil || t.Entry.Kind != names.KindFile {
			continue
		}
		if t.Entry.Size > 0 && isEmptyFile(w) {
			r.refilled++
		}
		if t.Entry.Size > 0 || t.Entry.ID == w.ID {
			if w.Asked != "" || w.Orphaned {
				r.returned = append(r.returned, w)
			}
			continue
		}
		found, err := u.examineFile(ctx, t.Local, 0, t.Entry.ID)
		if ctx.Err() != nil {
			return r, ctx.Err()
		}
		if err == nil && found.untouched && !u.ids[found.id] { // planFileWrites reports the error
			r.doubts[names.Path(t.Local)] = true
			r.emptied[names.Path(t.Local)] = w.Next != t.Entry.ID
		}
	}
	return r, nil
}

// countSettledLeft returns the number of settled files that keep some content. It needs all records.
func (u *Update) countSettledLeft(doubts losses.Doubts) (left int64) {
	for local, w := range u.written {
		isPublished := u.isFile[local] || u.ids[w.ID]
		stays := isPublished && w.Beside == "" && !doubts[names.Path(local)]
		if stays && w.Identity.Size > 0 && w.Arrived.IsSettled(u.Now) {
			left++
		}
	}
	return left
}

func isEmptyFile(w *catalog.FollowedFile) bool {
	return !w.ID.IsZero() && w.Identity.Size == 0 && w.Next.IsZero()
}

// isAccepted reports whether the user has accepted the loss of a file whose record names this question.
func (u *Update) isAccepted(question string) bool {
	f := u.Record
	if question == "" { // earlier releases have stored the answer for a whole version
		return len(f.Accepted) > 0 && slices.Contains(f.Accepted, u.Tree.ID.Hex()+" removal")
	}
	return question == f.Losses.Accepted
}

// mayHaveUnstoredQuestion reports whether an earlier release has left the last update unfinished. It stored no question.
func (u *Update) mayHaveUnstoredQuestion() bool { return u.Record.Unfinished && !u.Record.Losses.Known }

// storeHeldFiles writes into the records of the files which question holds them, and returns the open question. If the last one
// has ended, all files that are held back form the question next.
func (u *Update) storeHeldFiles(ctx context.Context, guard *losses.Guard, returned []*catalog.FollowedFile, next catalog.LossQuestion) (catalog.LossQuestion, error) {
	open := u.Record.Losses.Open
	isStillOpen := false
	for p := range guard.Asked {
		isStillOpen = isStillOpen || (open.ID != "" && u.written[string(p)].Asked == open.ID)
	}
	mark := nextQuestion
	if !guard.IsAsking() {
		open = catalog.LossQuestion{}
	} else if !isStillOpen {
		next.ID = rand.Text()
		open = next
		mark = next.ID
	}
	for _, w := range returned {
		if err := u.setQuestion(ctx, w, ""); err != nil {
			return open, err
		}
	}
	for p := range guard.Asked {
		if w := u.written[string(p)]; w.Asked != open.ID && w.Asked != mark {
			if err := u.setQuestion(ctx, w, mark); err != nil {
				return open, err
			}
		}
	}
	if len(returned) == 0 && !guard.IsAsking() {
		return open, nil
	}
	return open, u.flushBatch(ctx) // before the directory's record, which forgets the largest number
}

func (u *Update) setQuestion(ctx context.Context, w *catalog.FollowedFile, id string) error {
	w.Asked = id
	w.Orphaned = false
	u.batch.put = append(u.batch.put, *w)
	return u.flushIfFull(ctx)
}

// keepHeldFiles cancels the removal or replacement of the files that wait for an answer.
func (u *Update) keepHeldFiles(guard *losses.Guard) {
	for p := range guard.Asked {
		delete(u.Leaving, string(p))
	}
	u.gone = slices.DeleteFunc(u.gone, func(s *placing.Source) bool { return guard.Holds(names.Path(s.Path)) })
	u.Targets = slices.DeleteFunc(u.Targets, func(t *placing.Target) bool {
		return t.Entry.Kind == names.KindFile && guard.Holds(names.Path(t.Local))
	})
}

// describeLoss returns the open question. changedHere is the number of its files that the user has since edited or deleted.
func (u *Update) describeLoss(guard *losses.Guard, r removals, changedHere int64) error {
	open := u.Record.Losses.Open
	held := changedHere
	emptied := int64(0)
	for p := range guard.Asked {
		if u.written[string(p)].Asked != open.ID {
			continue
		}
		held++
		if _, isEmptied := r.emptied[p]; isEmptied {
			emptied++
		}
	}
	verb := "removed or emptied"
	amount := fmt.Sprint(held)
	key := "followed.deleted"
	switch emptied {
	case 0:
		verb = "removed"
	case held:
		verb = "emptied"
	}
	of := max(open.Of, held)
	if (losses.Loss{Lost: held, Left: of - open.Earlier - held, Most: of}).IsOfMost() {
		amount = "more than half"
		if emptied == 0 {
			key = "followed.most_deleted"
		}
	}
	text := fmt.Sprintf("the publisher has %s %s of %s", verb, amount, report.Count(int(of), "file"))
	return report.WithKey(&Question{Version: u.Tree.ID, Text: text, loss: open.ID}, key, nil)
}
