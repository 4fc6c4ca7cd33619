package groups

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/coord/sealed"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// PinRequest is the body of POST /pins and DELETE /pins. DELETE uses only Group, What, Literal, Pin and Now.
type PinRequest struct {
	Group    string    `json:"group,omitempty"`    // local name or ID of the group; may be left out if there is only one
	What     string    `json:"what"`               // name, ID or link of the content; to pin it, also an absolute path on this machine
	Path     string    `json:"path,omitempty"`     // absolute path that "what" has for the client; if it exists, it is shared and pinned
	Literal  bool      `json:"literal,omitempty"`  // true: treat the requested text as a name, even if it looks like an ID, a link or a path
	Replicas int       `json:"replicas,omitempty"` // number of replicas; 0: 3 for a new name, no change for an existing one; 255: one on every member
	Expires  time.Time `json:"expires,omitzero"`   // time at which the pin ends; left out: never
	// true: the pin may change which content the name refers to, reduce the number of replicas, or end
	// earlier than before
	Replace bool `json:"replace,omitempty"`
	Adopt   bool `json:"adopt,omitempty"`  // true: a file that this peer shares counts as its replica, so that no second copy is stored
	Wait    bool `json:"wait,omitempty"`   // true: the answer reports progress, and ends when the replicas exist
	Copies  int  `json:"copies,omitempty"` // with Wait: number of verified replicas to wait for; 0: all that the pin asks for

	// true: include the hidden files of a directory also where they are left out by default, or where the request would fail with
	// the kind pin_home_folder or pin_open_group. Later versions of the name then include them as well.
	Hidden bool `json:"hidden,omitempty"`

	// Encrypts the file or directory at Path, so that members store it without being able to read it. The
	// answer then always waits for the replicas. Left out: it is sealed only if this peer's pin of that path is.
	Sealed *SealRequest `json:"sealed,omitempty"`

	// Name for the pin of a path, also for its later versions. Left out: the path keeps the name of its pin. A first pin has the
	// name of the path's share, or else its last component.
	Name string `json:"name,omitempty"`

	// For DELETE: the field "name" of a line of GET /pins. Only that pin ends, even if a sealed one has the same name for this peer.
	// "what" is then only used in messages.
	Pin share.Name `json:"pin,omitempty"`

	Now   bool `json:"now,omitempty"`   // for DELETE: delete the replicas now, instead of after a day; for an admin, also those of earlier versions and of other members
	Brief bool `json:"brief,omitempty"` // without Wait: leave the replicas and their holders out of the answer, which is then faster

	Ask        bool `json:"ask,omitempty"`         // has no effect
	AllowEmpty bool `json:"allow_empty,omitempty"` // true: a directory without files may replace one with files

	// Seconds, at least an hour, after which this peer pins the path again, for as long as the name is pinned. It implies "replace",
	// and the answer is a stream. Without "name", a new repetition gets its own name if another path or member has the usual one.
	// Left out: an existing repetition goes on.
	Every float64 `json:"every_s,omitempty"`

	// true: without "name", the path gets its own name if another path of this device has the usual one
	OwnName bool `json:"own_name,omitempty"`

	isRepeated bool       // this peer has made the request itself, and no client waits
	except     content.ID // see coord.PinOrder.Except

	named report.NamedPin // for a path, once namePath has answered
}

// Pinned is the answer of POST /pins, or the last event of its stream.
type Pinned struct {
	Group    string       `json:"group"` // local name of the group
	Name     string       `json:"name"`  // name in the group; empty: the content was pinned without a name
	ID       content.ID   `json:"id"`
	Index    uint64       `json:"index"`            // log index of the pin in the group
	Holders  []coord.Peer `json:"holders"`          // members that are planned to store a replica
	State    string       `json:"state"`            // state of the replicas for users, such as "copying 62 %"
	Verified int          `json:"verified"`         // number of verified replicas
	Wanted   int          `json:"wanted"`           // number of replicas that the pin asks for
	Remedy   string       `json:"remedy,omitempty"` // what the user can do if replicas are missing and can't be created automatically
	// true: the local file can be deleted, because members have just proved that they have enough replicas,
	// at least one is on another device, no file that this peer shares is one of these replicas, no file was
	// left out, the pin does not expire, and the request is without "replace"
	MayGo    bool   `json:"may_go,omitempty"`
	InPlace  bool   `json:"in_place,omitempty"`  // true: a file that this peer shares counts as one of the replicas, so it must not be deleted
	OnlyHere bool   `json:"only_here,omitempty"` // true: the only proved replica is on this device
	Path     string `json:"path,omitempty"`      // absolute path of the local file or directory that was hashed; left out: none
	// absolute path of the local file or directory that is served by its ID for this pin; left out: a share has this
	// version already
	Shared string     `json:"shared,omitempty"`
	Again  bool       `json:"again,omitempty"` // never set
	Kind   share.Kind `json:"kind,omitempty"`
	// Absolute path of the shared file or directory if it was edited while the replicas were created. The
	// replicas have the earlier version.
	Edited  string `json:"edited,omitempty"`
	LeftOut int64  `json:"left_out,omitempty"` // number of local files that the replicas lack, or have in an earlier or unfinished version
	// the first 20 of these files
	Problems []share.Problem `json:"problems,omitempty"`
	// the first 20 hidden or ignored entries of the local directory, which are missing from the replicas as well
	Omitted []string  `json:"omitted,omitempty"`
	Expires time.Time `json:"expires,omitzero"` // time at which the pin ends; left out: never, or the request is brief
	// why hidden files are left out, and how to include them; left out: they are included
	HiddenNote string `json:"hidden_note,omitempty"`
	// Description of the publishers, if all publishers that use this name for the content are unknown;
	// otherwise empty. Control characters are escaped.
	Unverified string `json:"unverified,omitempty"`
	// What was assumed about the request, such as for a short ID, and why the pin keeps more replicas or a later end than
	// requested. Control characters are escaped.
	Assumed string `json:"assumed,omitempty"`

	// Explains that the name stays pinned longer than requested, because all names of a content end at the
	// same time. Control characters are escaped.
	Expiry string `json:"expiry,omitempty"`

	// true: the content was available only by its exact name or ID, and is now listed to everybody who may
	// read the group
	Listed bool `json:"listed,omitempty"`

	// Content to which the name referred before. Left out: none.
	Replaced content.ID `json:"replaced,omitzero"`
	Replacement
	// true: files changed before the members could copy them, so the answer describes their new state
	Renewed bool `json:"renewed,omitempty"`

	// Whether the local file can be deleted, and why. Left out: the request is brief, or this is the event "sealed".
	Verdict report.Verdict `json:"verdict,omitzero"`

	Sealed *SealedPin `json:"sealed,omitempty"` // the file or directory, if the pin is sealed; the other fields then describe what the members see
	// the file or directory, if a sealed name went back to an earlier version that this peer can open
	Earlier *EarlierSealed `json:"earlier,omitempty"`
	api.Told
}

// These types are parts of Pinned.
type (
	Replacement = report.Replacement
	KeptVersion = report.KeptVersion
)

// KindEmpty is the kind of the error for an empty directory that would replace a full one. To agree, repeat the request with
// AllowEmpty.
const KindEmpty = "pin_empty"

// Copied reports the state of a pin's replicas to a client that waits for them.
type Copied struct {
	ID content.ID `json:"id"`
	PinState
	Silent coord.Peer `json:"silent,omitempty"` // member that should store a replica, and does not answer; left out: none
	// voter that does not answer, while the group lacks its majority; the state is then not current
	SilentVoter coord.Peer `json:"silent_voter,omitempty"`
	// the earlier versions that have made room so far; such an event has no other news
	RoomMade *report.RoomMade `json:"room_made,omitempty"`
}

func (*Pinned) Event() string { return "pinned" }
func (*Copied) Event() string { return "copied" }

func (s *Server) addPin(r *http.Request, req PinRequest, out *api.Stream) (api.Event, error) {
	c, err := s.requireCoord()
	if err != nil {
		return nil, err
	}

	asksTooMany := req.Replicas > coord.ReplicasMax && req.Replicas != coord.ReplicasAll
	if req.Copies < 0 || req.Replicas < 0 || asksTooMany {
		return nil, fault.Errorf(fault.Usage, "the number of copies must be 1 to %d, or all", coord.ReplicasMax)
	}
	if err := req.checkEvery(); err != nil {
		return nil, err
	}
	req.Replace = req.Replace || req.Every > 0 // the first run does what the later ones do
	if !req.Expires.IsZero() {
		req.Expires = req.Expires.Add(clockOffsetFromClient(r, time.Now()))
	}

	if req.Sealed != nil {
		return s.sealAndPin(r.Context(), c, req, out)
	}
	return s.findAndPin(r.Context(), c, req, out)
}

// clockOffsetFromClient returns how far this peer's clock is ahead of the client's clock. Clients may send their time
// in the header Date. Times in a request, such as the expiry of a pin, are from the client's clock, and have to
// be corrected by this difference. Differences of up to a minute are ignored.
func clockOffsetFromClient(r *http.Request, now time.Time) time.Duration {
	date, err := http.ParseTime(r.Header.Get("Date"))
	if err != nil {
		return 0
	}
	if ahead := now.Sub(date); ahead.Abs() > time.Minute {
		return ahead
	}
	return 0
}

// findAndPin pins what choosePinTarget finds.
func (s *Server) findAndPin(ctx context.Context, c *coord.Coord, req PinRequest, out *api.Stream) (api.Event, error) {
	g, err := pickKnownGroup(c, cmp.Or(req.Group, req.parseName().Group))
	if err != nil {
		return nil, err
	}

	if pin, ok := s.findSealedSecondName(ctx, g, req.parseName()); ok {
		req.What = string(pin)
	}
	if pin, ok := s.findSealedForReplicas(ctx, g, req); ok {
		req.What = string(pin)
	}
	target, req, err := s.findNamedTarget(ctx, g, req)
	if err != nil {
		return nil, err
	}
	if req.named.IsSealed {
		return s.sealAndPin(ctx, c, req, out)
	}

	order := req.makeOrder(target.PinTarget, out)
	order.Except = req.except
	order.Repetition = s.findRepetition(g, req, target.Path)
	order.MayMeanPath = target.Path == "" && req.mayMeanPath(target.Content.Name)
	job, err := s.pinner.BeginPin(ctx, g, order)
	if err != nil {
		return nil, err
	}
	defer job.Close(ctx)
	naming, err := s.recordForRepeats(g, req, encodePinned(g, job.Pinned, nil), out)
	if err != nil || req.isRepeated {
		return nil, err
	}

	var earlier *EarlierSealed
	goesBack := req.Replace && job.Path == ""
	if goesBack && sealed.IsSealed(job.Name) && s.cfg.Sealed != nil {
		earlier, err = s.acceptEarlierSealed(ctx, g, share.Name(job.Name), job.ID)
		if err != nil {
			return nil, err
		}
	}

	if req.Wait {
		out.Begin(api.ContentTypeLines)
	}
	if err := job.Complete(ctx); err != nil {
		for _, text := range listRunWarnings(encodePinned(g, job.Pinned, nil)) { // the version stays pinned
			out.Warn("", text)
		}
		return nil, err
	}

	done := encodePinned(g, job.Pinned, nil)
	done.Unverified = target.unverified
	done.Assumed = joinNotes(target.assumed, naming, job.Assumed, job.Unchanged)
	for _, m := range job.Warnings {
		done.Assumed = joinNotes(done.Assumed, m.Text)
	}
	done.Earlier = earlier
	return done, nil
}

func joinNotes(notes ...string) string {
	return strings.Join(slices.DeleteFunc(notes, func(note string) bool { return note == "" }), "; ")
}

func (r PinRequest) makeOrder(target coord.PinTarget, out *api.Stream) coord.PinOrder {
	o := coord.PinPathOptions{
		Replicas:   r.Replicas,
		Expires:    r.Expires,
		Replace:    r.Replace,
		AllowEmpty: r.AllowEmpty,
		Hidden:     r.Hidden,
		Adopt:      r.Adopt,
		Wait:       r.Wait,
		Copies:     r.Copies,
	}
	o.Progress = func(p report.PinProgress) {
		out.Send(&Copied{ID: p.ID, PinState: pinState(p.PinHealth), Silent: p.Silent, SilentVoter: p.SilentVoter, RoomMade: p.RoomMade})
	}
	return coord.PinOrder{PinPathOptions: o, Target: target, Brief: r.Brief}
}

func encodePinned(g coord.Known, p coord.Pinned, plain *SealedPin) *Pinned {
	return &Pinned{
		Group:   g.Name,
		Name:    p.Name,
		ID:      p.ID,
		Kind:    p.Kind,
		Index:   p.Index,
		Expires: p.Expires,
		Expiry:  p.Expiry,
		Listed:  p.Listed,
		Sealed:  plain,

		Holders:  p.Holders,
		State:    p.State,
		Verified: p.Verified,
		Wanted:   p.Wanted,
		Remedy:   p.Remedy,
		InPlace:  p.InPlace,
		OnlyHere: p.OnlyHere,

		Path:     p.Path,
		Shared:   p.Shared,
		Edited:   p.Edited,
		Renewed:  p.Renewed,
		LeftOut:  p.LeftOut,
		Problems: p.Problems,
		Omitted:  p.Omitted,

		HiddenNote: p.HiddenNote,

		Replaced:    p.Replaced,
		Replacement: p.Replacement,

		Verdict: p.Verdict,
		MayGo:   p.Verdict.Reason == report.ReasonSafe,
	}
}

// kindPinConflict is the kind of the error for a name that already refers to another content.
const kindPinConflict = "pin_conflict"
