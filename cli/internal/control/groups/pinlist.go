package groups

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// PinCopy is a verified replica.
type PinCopy struct {
	Peer     coord.Peer `json:"peer"`
	Verified *time.Time `json:"verified"` // time when the member last read and verified the complete replica; null: unknown
}

// PinHolder is a member that is planned to store a replica.
type PinHolder struct {
	Peer  coord.Peer `json:"peer"`
	State string     `json:"state"`          // state of the member's replica
	Done  int64      `json:"done,omitempty"` // bytes that the member has stored so far
}

// PinLine is one line of GET /pins. A pin has one line for each of its names.
type PinLine struct {
	Name     string     `json:"name"` // empty: the content was pinned without a name
	ID       content.ID `json:"id"`
	Kind     share.Kind `json:"kind"`
	Size     int64      `json:"size"`
	Replicas int        `json:"replicas"` // number of replicas that the pin asks for
	PinState
	Copies  []PinCopy    `json:"copies"`             // verified replicas
	All     bool         `json:"all,omitempty"`      // true: the pin asks for a replica on every member that stores replicas
	Doubted []coord.Peer `json:"unproven,omitempty"` // members that could not prove that they have their replica
	Absent  []coord.Peer `json:"absent,omitempty"`   // members whose replica does not count, because they are offline or failed a check
	Unknown []coord.Peer `json:"unknown,omitempty"`  // members that had a replica, and have not reported to the new leader yet
	Remedy  string       `json:"remedy,omitempty"`   // what the user can do if replicas are missing; one line
	// key of Remedy, for programs that show their own messages
	RemedyKey string `json:"remedy_key,omitempty"`
	// reason why fewer replicas are planned than requested: "members" (too few) or "room" (too little free
	// space)
	Lack string `json:"lack,omitempty"`
	// true: replicas are missing, and the user should follow Remedy; otherwise Remedy is only a suggestion
	NeedsRemedy bool `json:"needs_remedy,omitempty"`
	NeedsMember bool `json:"needs_member,omitempty"` // true: Remedy is needed, and starting the offline members would not be enough

	Sentences report.Sentences `json:"sentences,omitempty"` // the values of Remedy, for a terminal; left out: no member is mentioned

	Holders []PinHolder  `json:"holders,omitempty"` // only with explain=true: members that are planned to store a replica, in order of preference
	Reserve []coord.Peer `json:"reserve,omitempty"` // only with explain=true: members that would replace a holder, in order
	Why     string       `json:"why,omitempty"`     // only with explain=true: reason why these holders were chosen
	// only with explain=true: the scores of the rendezvous hashing, in the order in which the members are considered
	Scores []report.Score `json:"scores,omitempty"`

	Date time.Time `json:"date,omitzero"` // time at which the name was pinned with this content; left out: unknown
	// only in GET /pins, for a pin without a verified replica: the newest earlier version of its name that has one
	Earlier *PinVersion `json:"earlier,omitempty"`

	HasGaps bool `json:"has_gaps,omitempty"` // true: some files could not be read well for this version; GET /pins/versions names them

	Repeat *Repeating `json:"repeat,omitempty"` // how this peer repeats the pin of this name; left out: it does not

	Expires time.Time  `json:"expires,omitzero"` // time at which the pin ends; left out: never
	By      coord.Peer `json:"by"`               // peer that pinned the content last
	Index   uint64     `json:"index"`            // log index of the last pin of this content
	Stale   bool       `json:"stale,omitempty"`  // true: the group has not confirmed this line, so it may be outdated
	Age     float64    `json:"age_s,omitempty"`  // if Stale is true: seconds since the answering member heard from the group's leader; negative: never
	Sealed  *SealedPin `json:"sealed,omitempty"` // the file or directory of a sealed pin that this peer can open; name, id, kind and size describe what the members see
	Cut     bool       `json:"cut,omitempty"`    // true: the list is incomplete, because this peer only follows the group and stores a part of its list
}

type pinListing struct {
	coord.ReadOptions
	explain bool
	idle    bool // true if at least one member stores no replicas
	sealed  map[share.Name]*SealedPin
	repeats map[string]*Repeating // by the lookup form of the name
	// addEarlier sets PinLine.Earlier. It is nil if the members are not asked.
	addEarlier func([]PinLine)
}

func (s *Server) listPins(r *http.Request, out *api.Stream) error {
	c, g, err := s.findKnownGroup(r.URL.Query().Get("group"))
	if err != nil {
		return err
	}
	how := parseFreshness(r)
	o := pinListing{explain: api.QueryFlag(r, "explain"), sealed: s.listOpenableSealedPins(r.Context(), g), repeats: s.listRepeatsByName(g)}
	o.Stale = how.stale
	if !how.stale {
		o.addEarlier = func(lines []PinLine) { s.addEarlierVersions(r.Context(), g, c.Client(g.ID), lines) }
	}
	out.Begin(api.ContentTypeLines)
	sent, err := sendPins(r.Context(), c.Client(g.ID), o, out)
	if !sent && how.mayFallBackToStale(err) {
		o.Stale = true
		_, err = sendPins(r.Context(), c.Client(g.ID), o, out)
	}
	if err != nil {
		return how.convertReadError(err)
	}
	return nil
}

// listOpenableSealedPins returns the sealed pins of a group that this peer can open, by the names of their sealed
// directories.
func (s *Server) listOpenableSealedPins(ctx context.Context, g coord.Known) map[share.Name]*SealedPin {
	if s.cfg.Sealed == nil {
		return nil
	}
	plain := map[share.Name]*SealedPin{}
	for _, p := range s.cfg.Sealed.Listed(ctx, g.Name) { // the others have only the name that all members see
		plain[p.Sealed.Pin] = describeSealedPin(p)
	}
	return plain
}

// explainedMax is the number of pins whose explanations fit into one answer of a member.
const explainedMax = 100

// pinsWait is the time limit for the first page of a fresh list. It is enough for an election, which takes
// about two seconds. The rest of a long list may take longer.
const pinsWait = 4 * time.Second

func sendPins(ctx context.Context, cl *coord.Client, o pinListing, out *api.Stream) (anySent bool, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	first := time.AfterFunc(pinsWait, func() { cancel(context.DeadlineExceeded) })
	defer first.Stop()
	o.idle = cl.AnyMemberStoresNothing(ctx)
	var unsent []PinLine
	for page, err := range cl.PinPages(ctx, o.ReadOptions) {
		first.Stop()
		if err != nil {
			if cause := context.Cause(ctx); errors.Is(err, context.Canceled) && cause != nil {
				err = cause
			}
			return anySent, fmt.Errorf("list pins: %w", err)
		}
		pins := page.Pins
		var has map[content.ID]map[coord.Peer]coord.Holding
		if !o.Stale {
			has = cl.Holdings(ctx, pins)
		}
		if o.explain && len(pins) > 0 {
			pins = withReplacementOrder(ctx, cl, pins, o.ReadOptions)
		}
		var lines []PinLine
		for _, p := range pins {
			lines = append(lines, pinLines(p, has[p.ID], page, o)...)
		}
		if o.addEarlier != nil {
			o.addEarlier(lines)
		}
		unsent = append(unsent, lines...)
		if len(unsent) < sortedLinesMax {
			continue
		}
		if err := o.sendSorted(unsent, out); err != nil {
			return true, err
		}
		unsent = unsent[:0]
		anySent = true
	}
	return anySent || len(unsent) > 0, o.sendSorted(unsent, out)
}

func (o pinListing) sendSorted(lines []PinLine, out *api.Stream) error {
	o.sortLines(lines)
	for _, line := range lines {
		if err := out.SendLine(line); err != nil {
			return err
		}
	}
	return nil
}

// withReplacementOrder adds to each pin the order in which other members would replace a member that stores a replica.
// If this order is unavailable, it returns the pins unchanged.
func withReplacementOrder(ctx context.Context, cl *coord.Client, pins []coord.Pin, o coord.ReadOptions) []coord.Pin {
	var ids []content.ID
	for _, p := range pins {
		ids = append(ids, p.ID)
	}
	var explained []coord.Pin
	for some := range slices.Chunk(ids, explainedMax) {
		more, _, err := cl.PinsOf(ctx, some, o, true)
		if err != nil || len(more) != len(some) {
			return pins
		}
		explained = append(explained, more...)
	}
	return explained
}

// pinLines returns the lines of a pin, one for each of its names. holdings has the state that each member has reported for its
// replica.
func pinLines(p coord.Pin, holdings map[coord.Peer]coord.Holding, page coord.PinPage, how pinListing) (lines []PinLine) {
	h := coord.HealthOf(p, holdings)
	line := PinLine{ID: p.ID, Kind: share.Kind(p.Kind.String()), Size: p.Source.SizeWithLinks(p.Size), Replicas: p.Replicas, PinState: pinState(h),
		Copies: []PinCopy{}, Doubted: p.Unproven, Absent: p.Absent, Unknown: p.Unknown, Lack: p.Lack, By: p.By, Index: p.Index, Stale: how.Stale, Cut: page.Cut}
	remedy, key := coord.SuggestRemedy(p, h, how.idle)
	line.Remedy = line.Sentences.Add(remedy)
	line.RemedyKey = key
	line.NeedsRemedy = key != "" && h.Health != coord.HealthOK
	line.NeedsMember = line.NeedsRemedy && slices.Contains([]string{"pin.members", "pin.members_idle", "pin.room"}, key)
	if p.Replicas == coord.ReplicasAll {
		line.Replicas = p.Wanted
		line.All = true
	}
	for _, c := range p.Copies {
		x := PinCopy{Peer: c}
		if at := holdings[c].VerifiedAt(); !at.IsZero() {
			x.Verified = new(at.UTC())
		}
		line.Copies = append(line.Copies, x)
	}
	if how.explain {
		line.addPlacement(p, holdings)
	}
	if how.Stale {
		line.Age = page.Age.Seconds()
	}
	line.Expires = p.Expiry().UTC()
	if len(p.Names) == 0 {
		p.Names = []string{""}
	}
	for i, name := range p.Names {
		line.Name = name
		line.Date = p.DateOf(i).UTC()
		line.Sealed = how.sealed[share.Name(name)]
		line.HasGaps = line.hasGaps(p)
		if len(how.repeats) > 0 {
			line.Repeat = how.repeats[share.Name(name).Lookup()]
		}
		lines = append(lines, line)
	}
	return lines
}

// addPlacement adds the members that are planned to store a pin, and why they were chosen.
func (line *PinLine) addPlacement(p coord.Pin, holdings map[coord.Peer]coord.Holding) {
	for _, peer := range p.Holders {
		x, answered := holdings[peer]
		h := PinHolder{Peer: peer, State: "waiting", Done: x.Done}
		switch {
		case slices.Contains(p.Copies, peer):
			h.State = "verified"
		case slices.Contains(p.Unknown, peer):
			h.State = "unknown"
		case !answered || slices.Contains(p.Absent, peer):
			h.State = "silent"
		case x.Fetching:
			h.State = "fetching"
		case x.Problem != "":
			h.State = string(x.Problem)
		}
		line.Holders = append(line.Holders, h)
	}
	line.Reserve = p.Reserve
	line.Scores = p.Scores
	switch {
	case p.Replicas == coord.ReplicasAll:
		line.Why = "every member that stores copies"
	case p.Lack == "members":
		line.Why = "all online members with proven storage; there are no others"
	case p.Lack == "room":
		line.Why = "the only members with enough free space"
	default:
		line.Why = "chosen by consistent hashing of the ID, spread over zones, among members that are below their fair share"
	}
}

const (
	pinsShown     = 200              // maximum number of pins in one event
	pinsAgain     = 15 * time.Second // interval between checks of replicas while the group's log index does not change
	pinsFollowing = 5 * time.Second  // interval between requests to a group that this peer only follows
)

// PinsNow is the event "pins". It has the pins of one group, sorted by name, and the state of their
// replicas.
type PinsNow struct {
	Group string    `json:"group"` // local name of the group
	ID    string    `json:"id"`    // ID of the group
	Pins  []PinLine `json:"pins"`
	More  int       `json:"more,omitempty"` // number of pins that are not listed
}

// pinsFollowed sends the pins of all groups and the state of their replicas to one client of the event
// stream. It checks a group again when the group's log index has changed, which happens with each pin and
// each replica that is verified or lost. While replicas are being copied it checks every second.
type pinsFollowed struct {
	server *Server
	out    *api.EventStream
	told   map[coord.GroupID]*pinsTold
}

// pinsTold records when the pins of one group were last checked, and what was last sent to the client.
type pinsTold struct {
	index   uint64 // the group's applied log index at the last check
	looked  time.Time
	asked   time.Time // time of the last request for the group's log index
	copying bool
	last    []byte
}

func (f *pinsFollowed) sendAllChangedPins(ctx context.Context) error {
	known := map[coord.GroupID]bool{}
	for _, g := range f.server.cfg.Coord.Known() {
		known[g.ID] = true
		if f.told[g.ID] == nil {
			f.told[g.ID] = &pinsTold{}
		}
		if err := f.sendChangedGroupPins(ctx, g, f.told[g.ID]); err != nil {
			return err
		}
	}
	maps.DeleteFunc(f.told, func(id coord.GroupID, _ *pinsTold) bool { return !known[id] }) // the event "groups" reports that a group was removed
	return nil
}

// sendChangedGroupPins sends the pins of one group if they have changed. It returns an error only if the connection to
// the client fails. If the group does not answer, the next call tries again, and the event "groups" reports the
// problem.
func (f *pinsFollowed) sendChangedGroupPins(ctx context.Context, g coord.Known, told *pinsTold) error {
	if g.Follows && time.Since(told.asked) < pinsFollowing {
		return nil
	}
	told.asked = time.Now()
	reading, cancel := context.WithTimeout(ctx, groupWait)
	defer cancel()
	cl := f.server.cfg.Coord.Client(g.ID)
	st, _, err := cl.Status(reading)
	if err != nil || (st.Applied == told.index && !told.copying && time.Since(told.looked) < pinsAgain) {
		return nil
	}
	page, err := readPinsToShow(reading, g, cl)
	if err != nil {
		return nil
	}
	how := pinListing{idle: cl.AnyMemberStoresNothing(reading), sealed: f.server.listOpenableSealedPins(reading, g), repeats: f.server.listRepeatsByName(g)}
	return f.sendIfChanged(ctx, g, told, st, page, how)
}

// sendIfChanged sends the first pins of a group if the pins or their state have changed.
func (f *pinsFollowed) sendIfChanged(ctx context.Context, g coord.Known, told *pinsTold, st coord.Status, page coord.PinPage, how pinListing) error {
	cl := f.server.cfg.Coord.Client(g.ID)
	pins := how.pickShownPins(page.Pins)
	asking, cancel := context.WithTimeout(ctx, groupWait)
	defer cancel()
	has := cl.Holdings(asking, pins)
	now := &PinsNow{Group: g.Name, ID: g.ID.String(), Pins: []PinLine{}, More: max(0, st.Pins-len(pins))}
	told.index = st.Applied
	told.looked = time.Now()
	told.copying = false
	for _, p := range pins {
		for _, line := range pinLines(p, has[p.ID], page, how) {
			now.Pins = append(now.Pins, line)
			told.copying = told.copying || line.Health == string(coord.HealthCopying)
		}
	}
	how.sortLines(now.Pins)
	data, err := api.Encode(now)
	if err != nil || bytes.Equal(data, told.last) {
		return err
	}
	told.last = data
	return f.out.Write("pins", data)
}
