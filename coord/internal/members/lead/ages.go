package lead

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/node/kit/strictjson"
)

// entryAges measures how much time has passed since each log entry, without trusting clocks. Expiry times are set
// with the leader's clock, and clocks can be wrong by years: because of a bad time server, an empty battery,
// or a machine that starts in 1970. So a leader does not remove a pin or token only because its clock is past
// the expiry time. It also measures the elapsed time:
//
//	lived    elapsed time that this member has measured
//	mark     offset = leader's clock − lived, valid from a log index on
//	due      both lived + offset and the leader's clock are past the expiry time
//
// If the clock jumps, later entries get a new mark, and older entries keep theirs. The time during which a
// member is off or asleep is missing in lived. It is added after the clock has run normally for a tenth of
// that time, but never if it is more than a month. So entries can expire late, but not early.
//
// After a crash, the time since the last write counts like time during which the member was off. So an idle member rarely has to
// write; see isSaveDue.
type entryAges struct {
	path string

	mu    sync.Mutex
	at    time.Time // guarded by mu: time up to which agesRecord.Lived was updated
	saved time.Time // guarded by mu: time of the last write to disk
	began time.Time // guarded by mu: time of the first measurement in this run
	// changed is true if more than the passing of time is unsaved. It is guarded by mu.
	changed bool
	agesRecord
}

// agesRecord is the content of ages.json in the group's directory. It is guarded by entryAges.mu. Times are in
// milliseconds. If the file is lost, the elapsed time is measured again from the latest change on.
type agesRecord struct {
	Lived int64     `json:"lived"`
	Base  int64     `json:"base"`            // this peer's clock minus Lived
	Ahead int64     `json:"ahead,omitempty"` // how far the clock was set forward since Base was recorded; negative: set back
	Since int64     `json:"since,omitempty"` // value of Lived when Ahead was set
	From  uint64    `json:"from,omitempty"`  // value of Seen when Ahead was set
	Seen  uint64    `json:"seen"`            // log index of the last change that recordClockOffsets has processed
	Marks []ageMark `json:"marks"`           // sorted by index; not empty if Seen is above 0
}

type ageMark struct {
	Index  uint64 `json:"index"`
	Offset int64  `json:"offset"`
}

const (
	agesName      = "ages.json"
	agesMax       = 1 << 20 // bytes
	ageMarksMax   = 1000
	agesEvery     = 10 * time.Minute // shortest time between two writes of the file, unless there is a new mark
	agesIdleEvery = 12 * time.Hour   // time between two writes while nothing changes
	clockSlack    = 2 * time.Second  // normal deviation of a synchronized clock
	markSlack     = 10 * time.Second // two clocks are considered the same if they differ by less than this
	// If the times of changes that arrive together differ by less than markSpread, they are assumed to come
	// from the same clock.
	markSpread = time.Hour
	// clockTrust is how long a changed clock must run normally before it is trusted.
	clockTrust = time.Minute
	// restMax is the longest plausible time for which a member was switched off. If the clock has advanced
	// more, it is wrong.
	restMax = 30 * 24 * time.Hour
)

func openEntryAges(dir string) *entryAges {
	a := &entryAges{path: filepath.Join(dir, agesName)}
	r, isDamaged := readAgesRecord(a.path)
	if isDamaged {
		osfile.SetAside(a.path) // after an error, the next write replaces the file
	}
	a.agesRecord = r
	return a
}

// readAgesRecord returns an empty record if the file is damaged, or can't be read.
func readAgesRecord(path string) (r agesRecord, isDamaged bool) {
	if info, err := os.Stat(path); err == nil && info.Size() > agesMax {
		return agesRecord{}, true
	}
	b, err := os.ReadFile(path)
	if err != nil {
		return agesRecord{}, false
	}
	if strictjson.Decode(b, &r) != nil || (r.Seen == 0) != (len(r.Marks) == 0) {
		return agesRecord{}, true
	}
	return r, false
}

// addElapsedTime increases a.Lived by the time since the previous call of addElapsedTime. It also compares a.Lived with
// wall, the time of this peer's clock, to detect when that clock was changed.
func (a *entryAges) addElapsedTime(now, wall time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.at.IsZero() {
		a.at = now
		a.began = now
	}
	passed := now.Sub(a.at).Milliseconds()
	a.at = a.at.Add(time.Duration(passed) * time.Millisecond)
	a.Lived += passed
	if a.Base == 0 {
		a.Base = wall.UnixMilli() - a.Lived
	}
	ahead := wall.UnixMilli() - a.Lived - a.Base
	rested := a.Ahead > 0 && a.Ahead <= restMax.Milliseconds()
	wait := clockTrust.Milliseconds()
	if rested {
		wait = a.Ahead / 10
	}
	switch {
	case abs(ahead) <= clockSlack.Milliseconds():
		a.Ahead = 0
	case a.Ahead == 0 || (ahead > 0) != (a.Ahead > 0) || abs(ahead) < abs(a.Ahead)-clockSlack.Milliseconds():
		a.Ahead = ahead
		a.Since = a.Lived
		a.From = a.Seen
	case a.Lived-a.Since < wait:
	case rested:
		a.Lived += a.Ahead
		for i := range a.Marks {
			if a.Marks[i].Index > a.From { // when this mark was made, Lived did not yet include the time for which the member was off
				a.Marks[i].Offset -= a.Ahead
			}
		}
		a.Ahead = 0
		a.saved = time.Time{}
	default: // the clock was set to another time, and has run normally since then
		a.Base += a.Ahead
		a.Ahead = 0
		a.saved = time.Time{}
	}
}

// recordClockOffsets examines the changes since its last call. It adds an ageMark if the new changes got their
// times from another clock than the earlier changes.
func (a *entryAges) recordClockOffsets(s *pinset.State, wall time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if s.Index() < a.Seen { // the log was replaced by a shorter one
		a.Seen = 0
		a.Marks = nil
	}
	var first, last uint64
	var least, latest int64
	for c := range s.Log(a.Seen) {
		if first == 0 {
			first = c.Index
			least = c.At
		}
		last = c.Index
		latest = c.At
		least = min(least, c.At)
	}
	if last == 0 {
		return
	}
	// Calculate the offset from the last change, because its time is closest to the present. If the times of
	// the changes differ much, they were set by several clocks. In this case, use the earliest time, so that
	// no entry expires early.
	if latest-least < markSpread.Milliseconds() {
		least = latest
	}
	if a.Seen == 0 { // use the first mark for all earlier entries too, because it is unknown which clock has set their times
		first = 0
		least = min(latest, wall.UnixMilli())
	}
	a.Seen = last
	a.changed = true
	mark := ageMark{first, least - a.Lived}
	if n := len(a.Marks); n > 0 && abs(mark.Offset-a.Marks[n-1].Offset) <= markSlack.Milliseconds() {
		return
	}
	a.Marks = append(a.Marks, mark)
	if len(a.Marks) > ageMarksMax { // merge the two oldest marks, so that no entry expires earlier than before
		a.Marks[1].Offset = min(a.Marks[0].Offset, a.Marks[1].Offset)
		a.Marks = slices.Delete(a.Marks, 0, 1)
	}
	a.saved = time.Time{}
}

func abs(x int64) int64 { return max(x, -x) }

// estimateLeaderClock returns the current time by the clock of the leader that wrote the log entry at index. The
// argument wall is the time by this member's clock, and is returned if the two clocks nearly agree. With
// includeOffTime, the result includes the time during which this member was off. That time may be wrong, so
// includeOffTime must be false if the result decides whether to delete an entry.
func (a *entryAges) estimateLeaderClock(index uint64, wall int64, includeOffTime bool) int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.Marks) == 0 {
		return wall
	}
	mark := a.Marks[0]
	for _, m := range a.Marks {
		if m.Index <= index {
			mark = m
		}
	}
	n := a.Lived + mark.Offset
	if includeOffTime && index <= a.From && a.Ahead > 0 && a.Ahead <= restMax.Milliseconds() {
		n += a.Ahead
	}
	if abs(wall-n) > clockTrust.Milliseconds() {
		return n
	}
	return wall
}

// isSaveDue reports whether the file must be written now. The caller holds mu.
func (a *entryAges) isSaveDue(now time.Time) bool {
	pause := agesIdleEvery
	switch {
	case a.saved.IsZero():
		return true
	case a.changed:
		pause = agesEvery
	case a.Ahead != 0: // the pauses double, so that a member that is always killed keeps half of its wait for the missing time
		pause = min(max(agesEvery, a.saved.Sub(a.began)), agesIdleEvery)
	}
	return now.Sub(a.saved) >= pause
}

// saveIfDue writes the file if that is due, or if force is true. If writing fails, a restart loses the time measured since the
// last write.
func (a *entryAges) saveIfDue(force bool) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.Seen == 0 || (!force && !a.isSaveDue(time.Now())) {
		return nil
	}
	a.saved = time.Now()
	b, err := json.Marshal(a.agesRecord)
	if err == nil {
		err = osfile.WriteFile(a.path, b)
	}
	a.changed = err != nil
	if errors.Is(err, fs.ErrNotExist) { // the group's directory was deleted
		return nil
	}
	return err
}

// MeasureAges adds the time since its last call to the measured time. For new changes, it records how much the
// leader's clock differs from the measured time; see entryAges.
func (l *Leader) MeasureAges(n *raftnode.Node) {
	l.reports.awake.awakeTime()
	wall := l.Wall()
	l.ages.addElapsedTime(time.Now(), wall)
	if n.CaughtUp() {
		n.FSM.View(func(s *pinset.State) { l.ages.recordClockOffsets(s, wall) })
	}
	if err := l.ages.saveIfDue(false); err != nil {
		l.Log.Debug("write the ages of pins and members", "err", err)
	}
}

// TimeOf returns the present time for comparison with the expiry time of a token. It is the time on the clock
// that set the expiry time, because the clocks of two leaders may differ. The parameter wall is the time on
// this member's clock.
func (l *Leader) TimeOf(n *raftnode.Node, k pinset.Key, wall int64) (at int64) {
	at = wall
	n.FSM.View(func(s *pinset.State) {
		if t, known := s.Token(k); known {
			at = max(1, l.ages.estimateLeaderClock(t.Index, wall, true))
		}
	})
	return at
}

// SaveAges saves the elapsed time that this member has measured. Call it when the member stops.
func (l *Leader) SaveAges() error { return l.ages.saveIfDue(true) }
