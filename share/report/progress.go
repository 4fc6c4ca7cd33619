package report

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
)

const (
	// ProgressEvery is the minimum time between two reports in the same phase.
	ProgressEvery = 100 * time.Millisecond
	// rateWindow is the period over which a transfer rate is averaged. It is long enough for a steady number
	// and short enough to show that a transfer has stopped.
	rateWindow = 3 * time.Second
)

// Meter counts the progress of a long operation and reports it. Its methods are safe for concurrent use.
// Reports are made one at a time and in order.
type Meter struct {
	Report   func(Progress) // may be nil
	interval time.Duration  // minimum time between two reports in the same phase

	mu         sync.Mutex // guards the fields below; locked while Report runs, so that the reports stay in order
	parent     *Meter     // for a file of a directory: the meter of the directory; otherwise nil
	current    Progress
	last       time.Time       // time of the last report
	lastAdded  time.Time       // time when bytes were last added
	recent     Window          // recent values of current.Done
	bySource   sourceTotals    // bytes from each source
	Notes      func(string)    // receives the lines of Note and NoteOnce; may be nil
	Messages   func(Message)   // if set, it is called instead of Notes.
	notesShown map[string]bool // lines already passed to Notes

	// lastActivity is the time when bytes were last added or a phase began. It is not guarded by mu, because
	// mu stays locked during calls of Report, and the method Still must not wait for them.
	lastActivity atomic.Pointer[time.Time]
	yielding     atomic.Int64 // number of connections whose senders yield
}

// AddYielding changes the number of connections whose senders yield to other traffic.
func (m *Meter) AddYielding(n int64) { m.yielding.Add(n) }

// NewMeter returns a Meter that calls report, which may be nil.
func NewMeter(report func(Progress), phase Phase) *Meter {
	m := &Meter{Report: report, interval: ProgressEvery}
	m.Begin(phase, 0)
	return m
}

// Part returns a meter for one file of a directory. Bytes that are downloaded for the file are also added to
// m, but the phases of the file do not change the phase of m.
func (m *Meter) Part() *Meter { return &Meter{parent: m} }

// Begin starts a phase and resets the counts.
func (m *Meter) Begin(p Phase, total int64) {
	m.changeAndReport(func() bool {
		m.current = Progress{Phase: p, Total: total, Sources: m.current.Sources}
		m.recent = nil
		m.recordActivity(time.Now())
		return true
	})
}

// Phase changes the current phase without resetting the counts.
func (m *Meter) Phase(p Phase) {
	m.changeAndReport(func() bool {
		m.current.Waits = ""
		if !m.enterPhase(p) {
			return false
		}
		m.recordActivity(time.Now())
		return true
	})
}

// The caller holds m.mu.
func (m *Meter) enterPhase(p Phase) (changed bool) {
	changed = m.current.Phase != p
	m.current.Phase = p
	if changed {
		m.current.Waits = ""
	}
	return changed
}

// queuedIdleMin is the time without new bytes before Queued has an effect.
const queuedIdleMin = 2 * time.Second

// Queued starts PhaseQueued, in which the operation waits for its turn. It stores the reason for waiting,
// which must be safe for a terminal. The phase ends with the next bytes or the next phase. Queued has no
// effect while other sources send data.
func (m *Meter) Queued(waits string) {
	m.changeAndReport(func() bool {
		if time.Since(m.lastAdded) < queuedIdleMin {
			return false
		}
		isNew := m.enterPhase(PhaseQueued)
		m.current.Waits = waits
		return isNew
	})
}

// SetWaits says what the present phase waits for, in a text that is safe for a terminal. An empty text ends the wait.
func (m *Meter) SetWaits(waits string) {
	m.changeAndReport(func() bool {
		m.current.Waits = waits
		return true
	})
}

// Asks records that a request for data was sent. This starts PhaseFetching, except in PhaseQueued.
func (m *Meter) Asks() {
	m.changeAndReport(func() bool { return m.current.Phase != PhaseQueued && m.enterPhase(PhaseFetching) })
}

func (m *Meter) recordActivity(at time.Time) { m.lastActivity.Store(&at) }

// Still returns the time since the last activity. It does not wait for a running report.
func (m *Meter) Still() time.Duration {
	if at := m.lastActivity.Load(); at != nil {
		return time.Since(*at)
	}
	return 0
}

// CountBytes returns the bytes of the present phase.
func (m *Meter) CountBytes() (done, total int64) {
	m.Exclusive(func() { done, total = m.current.Done, m.current.Total })
	return done, total
}

// Waiting starts or ends PhaseWaiting, in which a download waits for sources that went offline.
func (m *Meter) Waiting(yes bool) {
	before, after := PhaseFetching, PhaseWaiting
	if !yes {
		before, after = after, before
	}
	m.changeAndReport(func() bool { return m.current.Phase == before && m.enterPhase(after) })
}

// WaitFor starts PhaseWaiting for the device with this name, if the operation is searching, dialling or fetching.
func (m *Meter) WaitFor(device string) {
	m.changeAndReport(func() bool {
		now := m.current.Phase
		if !now.isSearch() && now != PhaseDialling && now != PhaseFetching && now != PhaseWaiting {
			return false
		}
		isNew := m.enterPhase(PhaseWaiting)
		m.current.Waits = device
		return isNew
	})
}

// Expect adds bytes to the total of the phase.
func (m *Meter) Expect(bytes int64) {
	m.changeAndReport(func() bool { m.current.Total += bytes; return false })
}

// Add counts transferred or processed bytes.
func (m *Meter) Add(bytes int64) {
	fetched := false
	m.changeAndReport(func() bool {
		m.current.Done += bytes
		m.lastAdded = time.Now()
		m.recordActivity(m.lastAdded)
		resumed := m.current.Phase == PhaseQueued || m.current.Phase == PhaseWaiting
		if resumed {
			m.current.Phase = PhaseFetching
			m.current.Waits = ""
		}
		fetched = m.current.Phase == PhaseFetching
		return resumed
	})
	if m.parent != nil && fetched {
		m.parent.Add(bytes)
	} else if m.parent != nil {
		m.parent.Checked(bytes)
	}
}

// Checked counts bytes that were read from files on this machine, but do not count for Progress.Done.
func (m *Meter) Checked(bytes int64) {
	m.changeAndReport(func() bool { m.current.Checked += bytes; m.recordActivity(time.Now()); return false })
	if m.parent != nil {
		m.parent.Checked(bytes)
	}
}

// Held counts bytes that were already on the disk. They count for Progress.Done, but not for the rate.
func (m *Meter) Held(bytes int64) {
	m.changeAndReport(func() bool {
		m.current.Done += bytes
		m.recent.shiftValues(bytes)
		return false
	})
	if m.parent != nil {
		m.parent.Held(bytes)
	}
}

// Gave adds bytes to the contribution of one source. It does not change the total progress, which Add counts.
func (m *Meter) Gave(source SourceKey, via node.Via, bytes int64) {
	m.Exclusive(func() { m.bySource.add(source, via, bytes) })
}

// Asked counts a peer that has answered a search.
func (m *Meter) Asked() {
	m.changeAndReport(func() bool { m.current.Asked++; m.recordActivity(time.Now()); return false })
}

func (m *Meter) Sources(n int) {
	m.changeAndReport(func() bool { m.current.Sources = n; return false })
}

// File counts a finished file of a directory.
func (m *Meter) File(name string) {
	m.changeAndReport(func() bool { m.current.Files++; m.current.Name = name; return false })
}

const tickInterval = 500 * time.Millisecond

// TickUntil reports the progress twice a second until ctx ends, even if nothing changes.
func (m *Meter) TickUntil(ctx context.Context) {
	for tick := time.Tick(tickInterval); chans.Await(ctx, tick) == nil; {
		m.Tick()
	}
}

// Tick reports the progress if the last report is old enough.
func (m *Meter) Tick() { m.changeAndReport(func() bool { return false }) }

// Flush reports the current progress immediately.
func (m *Meter) Flush() { m.changeAndReport(func() bool { return true }) }

// Exclusive runs fn while no progress callback is running.
func (m *Meter) Exclusive(fn func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	fn()
}

// Note formats a line for Notes. The line must be safe for a terminal.
func (m *Meter) Note(format string, args ...any) {
	m.NoteMessage(Sentencef(format, args...).AsMessage())
}

// NoteMessage is like Note, for a line that may have a key.
func (m *Meter) NoteMessage(note Message) {
	m.Exclusive(func() {
		if send := NoteReceiver(m.Messages, m.Notes); send != nil {
			send(note)
		}
	})
}

// NoteOnce passes a line for the user to Notes, unless it was passed before.
func (m *Meter) NoteOnce(line string) { m.NoteOncef("%s", line) }

// NoteOncef is like NoteOnce, with the arguments of Note.
func (m *Meter) NoteOncef(format string, args ...any) {
	note := Sentencef(format, args...).AsMessage()
	m.Exclusive(func() {
		send := NoteReceiver(m.Messages, m.Notes)
		if send == nil || m.notesShown[note.Text] {
			return
		}
		if m.notesShown == nil {
			m.notesShown = map[string]bool{}
		}
		m.notesShown[note.Text] = true
		send(note)
	})
}

// changeAndReport calls the function change, which modifies the counts. Then it calls Report if that function
// has returned true or the last report is old enough.
func (m *Meter) changeAndReport(change func() (urgent bool)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	urgent := change()
	if m.Report == nil {
		return
	}
	at := time.Now()
	if !urgent && at.Sub(m.last) < m.interval {
		return
	}
	m.last = at
	m.measureRates(at)
	now := m.current
	if now.Phase.isSearch() {
		now.Done = now.Asked
	}
	m.Report(now)
}

func (m *Meter) measureRates(at time.Time) {
	m.current.Total = max(m.current.Total, m.current.Done)
	m.current.Rate = m.recent.Rate(at, m.current.Done)
	m.current.ETA = 0
	if m.current.Rate > 0 {
		m.current.ETA = time.Duration(float64(m.current.Total-m.current.Done) / float64(m.current.Rate) * float64(time.Second))
	}
	m.current.Peers = m.bySource.measureSources(at)
	m.current.Yielding = m.yielding.Load() > 0
}

// ViaMirror marks bytes from an HTTP mirror.
const ViaMirror node.Via = "mirror"

// Phase is the current step of a long operation.
type Phase string

const (
	PhaseHashing   Phase = "hashing"
	PhasePreparing Phase = "preparing" // the sender of an offer is still hashing its files; see Progress.Waits
	PhaseLocal     Phase = "local"     // checking which data is already on this machine
	PhaseGroup     Phase = "group"
	PhaseLAN       Phase = "lan"
	PhaseDHT       Phase = "dht"
	PhaseDialling  Phase = "dialling"
	PhaseFetching  Phase = "fetching"
	PhaseWaiting   Phase = "waiting" // waiting for sources that went offline during the transfer
	PhaseQueued    Phase = "queued"  // waiting for its turn at a busy source; see Progress.Waits
	PhaseVerifying Phase = "verifying"
	PhaseWriting   Phase = "writing"
)

// isSearch reports whether peers are asked for a name or content in this phase.
func (p Phase) isSearch() bool { return p == PhaseGroup || p == PhaseLAN || p == PhaseDHT }

// Progress is a snapshot of a long operation. It is reported at most ten times a second and at each change of
// phase. In PhasePreparing, Done counts the bytes that the sender has hashed, and Waits gives a reason as well. Waits is
// safe for a terminal. Peers lists data that was already on this machine as a source of its own.
type Progress struct {
	Phase   Phase            `json:"phase"`           // current step of the operation
	Done    int64            `json:"done"`            // completed bytes; in the phases group, lan and dht: number of peers that were asked
	Asked   int64            `json:"asked,omitempty"` // number of peers that were asked in this phase
	Total   int64            `json:"total"`           // total bytes; 0: unknown
	Rate    int64            `json:"rate"`            // current bytes per second
	ETA     time.Duration    `json:"-"`               // 0 if unknown
	Sources int              `json:"sources"`         // number of peers that the operation uses, or of providers that were found
	Peers   []SourceProgress `json:"peers,omitempty"` // contribution of each source, most bytes first
	Files   int64            `json:"files,omitempty"` // for a directory: number of completed files
	Name    string           `json:"name,omitempty"`  // name of the current file; untrusted text: escape it before showing
	Waits   string           `json:"waits,omitempty"` // in the phases queued and hashing: reason for waiting; in the phase waiting: name of the device

	Yielding bool `json:"yielding,omitempty"` // true: a source has slowed down for other traffic on the line

	// Checked counts bytes of local files that were read without raising Done, such as the old version of one file of a
	// directory. It shows that an operation has not stalled.
	Checked int64 `json:"-"`
}

// SourceStat is the contribution of one source to a completed download.
type SourceStat struct {
	Peer   peer.ID  `json:"peer,omitempty"`   // left out: the source is a mirror
	Mirror string   `json:"mirror,omitempty"` // URL of the mirror; left out: the source is a peer
	Bytes  int64    `json:"bytes"`            // bytes that were downloaded from this source
	Via    node.Via `json:"via"`              // kind of connection; local: copied from this machine; mirror: downloaded from a web server
}

// ViaLocal marks bytes that were already on this machine.
const ViaLocal node.Via = "local"

// Window has the values of a counter within the last rateWindow, oldest first.
type Window []sample

type sample struct {
	At   time.Time
	done int64
}

// Rate records the value of a counter, and returns by how much the counter has grown per second within the
// last rateWindow.
func (w *Window) Rate(at time.Time, done int64) int64 {
	s := append(*w, sample{at, done})
	for len(s) > 2 && at.Sub(s[0].At) > rateWindow {
		s = s[1:]
	}
	*w = s
	took := at.Sub(s[0].At)
	if took <= 0 {
		return 0
	}
	return int64(float64(done-s[0].done) / took.Seconds())
}

// shiftValues adds n to all values in the window, so that an increase of the counter by n does not count for the
// rate.
func (w Window) shiftValues(n int64) {
	for i := range w {
		w[i].done += n
	}
}

// SourceProgress is the contribution of one source to an operation so far.
type SourceProgress struct {
	Peer   peer.ID  `json:"peer,omitempty"`   // left out: the source is a mirror
	Mirror string   `json:"mirror,omitempty"` // URL of the mirror; left out: the source is a peer
	Bytes  int64    `json:"bytes"`            // bytes from this source so far
	Rate   int64    `json:"rate"`             // current bytes per second
	Via    node.Via `json:"via"`              // kind of connection; local: copied from this machine; mirror: downloaded from a web server
}

type sourceTotals map[SourceKey]*sourceTotal

// SourceKey identifies a source: a peer by its ID, or a mirror by its URL.
type SourceKey struct {
	Peer   peer.ID
	Mirror string
}

type sourceTotal struct {
	SourceProgress
	recent Window
}

func (g *sourceTotals) add(source SourceKey, via node.Via, bytes int64) {
	if *g == nil {
		*g = sourceTotals{}
	}
	s := (*g)[source]
	if s == nil {
		s = &sourceTotal{SourceProgress: SourceProgress{Peer: source.Peer, Mirror: source.Mirror}}
		(*g)[source] = s
	}
	s.Via = via // if a peer was connected in several ways, only the latest one is reported
	s.Bytes += bytes
}

// measureSources returns the current totals and rates, most bytes first.
func (g sourceTotals) measureSources(at time.Time) []SourceProgress {
	list := make([]SourceProgress, 0, len(g))
	for _, s := range g {
		s.Rate = s.recent.Rate(at, s.Bytes)
		list = append(list, s.SourceProgress)
	}
	slices.SortFunc(list, func(a, b SourceProgress) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Peer, b.Peer), cmp.Compare(a.Mirror, b.Mirror))
	})
	return list
}
