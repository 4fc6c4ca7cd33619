package groups

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"path/filepath"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/control/internal/pinning"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/coord/sealed"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// PinRequest is the body of POST /pins and DELETE /pins. DELETE uses only Group, What, Literal, Now and Ask.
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

	// true: include the hidden files of a directory. Later versions of the name then include them as well.
	Hidden bool `json:"hidden,omitempty"`

	// Encrypts the file or directory at Path, so that members store it without being able to read it. The
	// answer then always waits for the replicas. Left out: it is not sealed.
	Sealed *SealRequest `json:"sealed,omitempty"`

	Now   bool `json:"now,omitempty" older:"omit"`   // for DELETE: delete the replicas now, instead of after a day; for an admin, also those of earlier versions
	Brief bool `json:"brief,omitempty" older:"omit"` // without Wait: leave the replicas and their holders out of the answer, which is then faster

	// true: the client can ask its user, so a request that would replace or unpin another device's version fails with the
	// kind pin_other_device, and one that would replace the version from another path with pin_other_path
	Ask        bool `json:"ask,omitempty" older:"omit"`
	AllowEmpty bool `json:"allow_empty,omitempty" older:"omit"` // true: a directory without files may replace one with files
}

// pinOrder is a request with what this peer adds to it.
type pinOrder struct {
	PinRequest
	seen       coord.Expect // see pinName
	sealedPath string       // the user's file or directory, if the request is for its sealed form
	leftOut    []share.Path // files of the directory that keep changing

	renewedName share.Name // the name to pin under, if this peer pins the new state of changed files; otherwise empty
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
	// left out, and the pin does not expire
	MayGo    bool   `json:"may_go,omitempty"`
	InPlace  bool   `json:"in_place,omitempty"`  // true: a file that this peer shares counts as one of the replicas, so it must not be deleted
	OnlyHere bool   `json:"only_here,omitempty"` // true: the only proved replica is on this device
	Path     string `json:"path,omitempty"`      // absolute path of the local file or directory that was hashed; left out: none
	// absolute path of the local file or directory that is served by its ID for this pin; left out: a share has this
	// version already
	Shared string     `json:"shared,omitempty"`
	Again  bool       `json:"again,omitempty"` // true: a daemon of release 0.3.0 or earlier has also updated the share of that path
	Kind   share.Kind `json:"kind,omitempty"`
	// Absolute path of the shared file or directory if it was edited while the replicas were created. The
	// replicas have the earlier version.
	Edited  string `json:"edited,omitempty"`
	LeftOut int64  `json:"left_out,omitempty"` // number of files in the local directory that could not be shared, and are missing from the replicas
	// the first 20 of the files that are missing from the replicas
	Problems []share.Problem `json:"problems,omitempty"`
	// the first 20 hidden or ignored entries of the local directory, which are missing from the replicas as well
	Omitted []string  `json:"omitted,omitempty"`
	Expires time.Time `json:"expires,omitzero"` // time at which the pin ends; left out: never, or the request is brief
	// Description of the publishers, if all publishers that use this name for the content are unknown;
	// otherwise empty. Control characters are escaped.
	Unverified string `json:"unverified,omitempty"`
	// what was assumed about the request, such as for a short ID; control characters are escaped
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
	Verdict pinning.Verdict `json:"verdict,omitzero"`

	Sealed *SealedPin `json:"sealed,omitempty"` // the file or directory, if the pin is sealed; the other fields then describe what the members see
	// the file or directory, if a sealed name went back to an earlier version that this peer can open
	Earlier *EarlierSealed `json:"earlier,omitempty"`
	api.Told

	here   pinnedHere
	checks originalChecks
	owned  ownedPin
}

// Copied reports the state of a pin's replicas to a client that waits for them.
type Copied struct {
	ID content.ID `json:"id"`
	PinState
	Silent coord.Peer `json:"silent,omitempty"` // member that should store a replica, and does not answer; left out: none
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
		return nil, fault.Errorf(fault.Usage, "the number of replicas must be 1 to %d, or all", coord.ReplicasMax)
	}
	if !req.Expires.IsZero() {
		req.Expires = req.Expires.Add(clockOffsetFromClient(r, time.Now()))
	}
	if req.Sealed != nil {
		return s.sealAndPin(r.Context(), c, req, out)
	}
	done, pinned, err := s.shareAndPin(r.Context(), c, pinOrder{PinRequest: req, seen: coord.ExpectAny})
	if err != nil {
		return nil, err
	}
	defer s.finishPin(r.Context(), done)
	if req.Wait {
		out.Begin(api.ContentTypeLines)
		if err := s.awaitProvenReplicas(r.Context(), pinned, req, done, out); err != nil {
			return nil, err
		}
	}
	if req.Wait && done.Path != "" {
		s.compareWithRecord(r.Context(), done)
	}
	if done.Kind == share.KindDir && done.Path != "" {
		done.recordOmitted(s.records.ListOmitted(r.Context(), s.findPinnedVersion(done)))
	}
	if req.Wait || !req.Brief {
		done.recordVerdict()
	}
	return done, nil
}

// finishPin is called at the end of a request that has pinned something, also if the client has stopped waiting.
func (s *Server) finishPin(ctx context.Context, d *Pinned) {
	hasCopies := d.checks.proved != nil && d.checks.proved.Copies > 0
	s.ownPin(ctx, d.owned, hasCopies)
	s.finishRecord(ctx, d.here, hasCopies, nil)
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

// shareAndPin pins what choosePinTarget finds. After a success, the caller must call finishPin or finishRecord.
func (s *Server) shareAndPin(ctx context.Context, c *coord.Coord, req pinOrder) (*Pinned, *coord.Client, error) {
	g, err := pickKnownGroup(c, cmp.Or(req.Group, req.parseName().Group))
	if err != nil {
		return nil, nil, err
	}
	if req.Adopt && g.Follows {
		return nil, nil, fault.Errorf(fault.Usage, "this device is not a member of %q, so its copy can't count as a replica", share.Escape(g.Name))
	}
	if pin, ok := s.findSealedSecondName(ctx, g, req.parseName()); ok {
		req.What = string(pin)
	}
	if err := s.refuseIfNameSealed(ctx, g, req.What); err != nil {
		return nil, nil, err
	}
	cl := c.Client(g.ID)
	o, here, err := s.choosePinTarget(ctx, g, cl, req)
	if err != nil {
		s.finishRecord(ctx, here, false, err)
		return nil, nil, err
	}
	o.Name = cmp.Or(req.renewedName, o.Name)
	o.Replicas, o.Expires = req.Replicas, req.Expires
	o.Source = c.PinOf(share.Share{}).Source
	if req.Adopt {
		c.WillAdopt(o.ID)
	}
	var expiry string
	if !req.Brief || !req.Expires.IsZero() {
		if pins, _, err := cl.PinsOf(ctx, []content.ID{o.ID}, coord.ReadOptions{}, false); err == nil && len(pins) == 1 {
			expiry = pinning.ExplainExpiry(o.PinOptions, pins[0])
		}
	}
	isSharedHere, _ := s.cfg.Library.Shares(o.ID) // false after an error
	replacer := &replacer{server: s, group: g.ID, client: cl, order: req, here: here, new: version{PinOptions: o.PinOptions}}
	if isSharedHere {
		replacer.new.sources = []coord.Peer{s.self()}
	}
	defer replacer.polls.Wait()
	index, previous, err := pinName(ctx, cl, o.PinOptions, req.seen, isSharedHere, req.Replace, replacer.protect)
	if !isCertainFailure(ctx, err) {
		replacer.recordOrigin()
	}
	owned := newOwnedPin(g.ID, o.Name, o.ID, here.path)
	if err != nil {
		if !isCertainFailure(ctx, err) && s.owned.get(owned.key()) == nil {
			s.ownPin(ctx, owned, false)
		}
		s.finishRecord(ctx, here, false, err)
		return nil, nil, s.explainPinConflict(err, o.PinOptions)
	}
	var earlier *EarlierSealed
	if goesBack := req.Replace && here.path == ""; goesBack && sealed.IsSealed(string(o.Name)) && s.cfg.Sealed != nil {
		if earlier, err = s.acceptEarlierSealed(ctx, g, o.Name, o.ID); err != nil {
			return nil, nil, err
		}
	}
	done := &Pinned{Group: g.Name, Name: string(o.Name), ID: o.ID, Index: index, Holders: []coord.Peer{}, Unverified: o.unverified, Kind: share.KindFile, Expiry: expiry, LeftOut: here.leftOut.Count, Problems: here.leftOut.First,
		Path: here.path, Assumed: o.assumed, Earlier: earlier, here: here, owned: owned}
	done.owned.tookName = len(replacer.result.Kept) > 0
	if here.anew {
		done.Shared = here.path
	}
	done.Listed = o.unlisted && previous != o.ID
	if previous != o.ID {
		done.Replaced = previous
	}
	if o.Kind == coord.KindDir {
		done.Kind = share.KindDir
	}
	if req.Adopt {
		if err := c.Adopt(ctx, g.ID, o.ID, o.Kind); err != nil {
			s.finishRecord(ctx, here, false, nil)
			return nil, nil, err
		}
	}
	if !req.Brief || req.Wait {
		done.readHealth(ctx, cl, req.Wait)
	}
	done.Replacement = replacer.describe(ctx)
	return done, cl, nil
}

// readHealth records the state of a pin that was just made. It records nothing if the group does not answer.
func (d *Pinned) readHealth(ctx context.Context, cl *coord.Client, willWait bool) {
	pins, _, err := cl.PinsOf(ctx, []content.ID{d.ID}, coord.ReadOptions{}, false)
	if err != nil || len(pins) != 1 {
		return
	}
	p := pins[0]
	health, volunteers := pollExpectedHealth(ctx, cl, p)
	d.setHealth(p, health, p.Lack != "" && anyMemberStoresNothing(ctx, cl))
	d.Holders = append(d.Holders, volunteers...)
	if !willWait && d.Verified >= d.Wanted && !askIfAttrsAwaited(ctx, cl, p) {
		d.checks.proved = requestProofs(ctx, cl, p)
	}
}

// roomWait is how long the holders of a new pin may take to report whether their disks have room for it.
const roomWait = 500 * time.Millisecond

// pollExpectedHealth returns the expected state of a new pin. The group plans with the capacity that each member has
// promised, but a member's disk may have less space or be broken. So pollExpectedHealth asks the members about
// their disks. It also returns the members that try to store the pin although the plan has no room.
func pollExpectedHealth(ctx context.Context, cl *coord.Client, p coord.Pin) (_ coord.PinHealth, volunteers []coord.Peer) {
	ctx, cancel := context.WithTimeout(ctx, roomWait)
	defer cancel()
	holdings := cl.Holdings(ctx, []coord.Pin{p})[p.ID]
	h, volunteers := coord.HealthOf(p, holdings), coord.ListVolunteers(p, holdings)
	if h.DiskFull != "" || h.DiskBroken != "" || len(volunteers) > 0 {
		return h, volunteers
	}
	return coord.HealthOf(p, nil), nil
}

func (d *Pinned) setHealth(p coord.Pin, h coord.PinHealth, anyStoresNothing bool) {
	d.Holders = append([]coord.Peer{}, p.Holders...)
	d.State, d.Verified, d.Wanted = h.String(), h.Verified, h.Wanted
	d.Expires = pinning.ExpiryOf(p).UTC()
	d.Remedy, _ = suggestRemedy(p, h, anyStoresNothing)
}

// kindPinConflict is the kind of the error for a name that already refers to another content.
const kindPinConflict = "pin_conflict"

func (s *Server) explainPinConflict(err error, o coord.PinOptions) error {
	var conflict *coord.AnswerError
	if !errors.Is(err, coord.ErrConflict) || !errors.As(err, &conflict) || conflict.Binding == nil {
		return err
	}
	b, hint := conflict.Binding, "pin the new version with --replace; to keep both pinned, rename this one"
	var owner share.Values
	if !s.isSelf(b.By) {
		hint = "to keep both, rename yours and pin it again; --replace takes the name, and the other one stays pinned under a second name"
		owner = s.ownerValues(b.By)
	}
	return fault.Errorf(fault.Refused, "%q already refers to %s in the group (since log index %d): %s pinned it on %s", share.Escape(string(o.Name)),
		b.ID.Short(), b.Index, s.peerDisplayName(b.By), time.UnixMilli(b.At).Local().Format("2006-01-02 15:04")).WithHint("%s", hint).OfKind(kindPinConflict).WithKey("", owner)
}

func (s *Server) self() coord.Peer { return coord.Peer(s.cfg.Node.ID().String()) }

func (s *Server) isSelf(p coord.Peer) bool { return p == s.self() }

// peerDisplayName returns the name of a peer for messages: its ID, after the petname if the user has given it one.
func (s *Server) peerDisplayName(p coord.Peer) string {
	if s.isSelf(p) {
		return "this device"
	}
	text := share.Escape(string(p))
	if id, err := peer.Decode(string(p)); err == nil {
		if trust, err := s.cfg.Library.Trust(); err == nil && trust.Petname(id) != "" {
			text = share.Escape(string(trust.Petname(id))) + " (" + text + ")"
		}
	}
	return text
}

// refuseIfNameSealed returns an error if the owner has a sealed pin with the same base name as what. This check keeps members
// from reading the next version if the user forgets the flag --sealed.
func (s *Server) refuseIfNameSealed(ctx context.Context, g coord.Known, what string) error {
	name, err := share.ParseName(filepath.Base(what))
	if err != nil || s.cfg.Sealed == nil || !s.cfg.Sealed.HasOwn(ctx, g.Name, name) {
		return nil
	}
	text := share.Escape(string(name))
	return fault.Errorf(fault.Refused, "%s is sealed in %s, and members could read it if it is pinned without --sealed", text, share.Escape(g.Name)).WithKey("error.is_sealed", nil).
		WithHint("add --sealed; if members may read it, run p2pshare unpin %s first", fault.QuoteForShell(string(name)))
}
