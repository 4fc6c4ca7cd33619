package groups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/coord/sealed"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/seal"
)

// SealRequest has the options of a sealed pin, which the members store without being able to read it.
type SealRequest struct {
	// All peers that can open the content, besides this one. Left out: the same as for the earlier version.
	Readers []peer.ID `json:"readers,omitzero"`
	// Public parts of the owner's recovery phrase. They are needed once, before the first sealed pin of a peer.
	Owner *sealed.Owner `json:"owner,omitempty"`
}

// SealedPin describes a sealed pin to a peer that can open it.
type SealedPin struct {
	Name    share.Name `json:"name"`              // name of the file or directory
	ID      content.ID `json:"id"`                // content ID of the file, or of the directory
	Kind    share.Kind `json:"kind"`              // kind of the content
	Size    int64      `json:"size"`              // bytes of the file, or of all files of the directory
	Readers []peer.ID  `json:"readers,omitempty"` // peers that can open it
	Removed []peer.ID  `json:"removed,omitempty"` // only after a pin: readers of the earlier version that can't open this one
	Own     bool       `json:"own,omitempty"`     // true: the recovery phrase of this peer restores it
	// Peer for which an admin has to grant the role reader, so that the recovery phrase can restore the files.
	// Left out: it has the role.
	Ungranted peer.ID `json:"ungranted,omitempty"`
	// Content ID of an ordinary pin with the same name. Members can read its replicas. Left out: there is none.
	Readable content.ID `json:"readable,omitzero"`
	api.Problems

	opened share.Indexed // only in lists
}

// EarlierSealed describes the version to which a sealed name went back.
type EarlierSealed struct {
	Name share.Name `json:"name"` // name of the file or directory
	// peers that can open this version, although they were removed as readers; they can't open later versions
	FormerReaders []peer.ID `json:"former_readers,omitempty"`
}

// Sealed reports that a sealed pin exists, before it has its replicas. So the client can show the warnings even
// if the user does not wait.
type Sealed struct {
	Pinned
	Link  string `json:"link"`            // link of the group, which a restore needs besides the recovery phrase
	First bool   `json:"first,omitempty"` // true: this peer has sealed nothing in this group before
}

func (*Sealed) Event() string { return "sealed" }

// KindNoOwner is the kind of the error for a peer without a recovery phrase for sealed files. The client then
// creates one, and repeats the request with SealRequest.Owner.
const KindNoOwner = "no_sealed_owner"

// KindOtherOwner is the kind of the error for a peer that uses another recovery phrase already.
const KindOtherOwner = "other_sealed_owner"

// sealAndPin encrypts the path of the request, pins the result, and waits until members have replicas of it.
func (s *Server) sealAndPin(ctx context.Context, c *coord.Coord, req PinRequest, out *api.Stream) (api.Event, error) {
	if !filepath.IsAbs(req.Path) || req.Adopt || req.Literal {
		return nil, fault.Errorf(fault.Usage, "an encrypted pin needs the absolute path of a file or folder on this device, and no other device's name")
	}
	g, err := pickKnownGroup(c, req.Group)
	if err != nil {
		return nil, err
	}
	owner, err := s.settleOwner(req.Sealed.Owner)
	if err != nil {
		return nil, err
	}
	out.Begin(api.ContentTypeLines)
	out.Progress(share.Progress{Phase: share.PhaseHashing}) // tells the client that the recovery phrase is stored
	req, err = s.withName(ctx, g, req, req.Path)
	if err != nil {
		return nil, err
	}

	p := &sealedPinning{Server: s, client: c.Client(g.ID), group: g, owner: owner, req: req, out: out}
	for range sealingsMax {
		done, err := p.pinVersion(ctx)
		if !errors.Is(err, coord.ErrLacksPacks) {
			return done, err
		}
		out.Send(&api.Note{Message: "files have changed before the members could copy them, or the members have lost a part: encrypting that again"})
	}
	return nil, fault.Errorf(fault.Failed, "%s keeps changing, so the members can't copy it", share.Escape(req.Path)).WithHint("close the program that writes it, and pin it again with --replace")
}

// sealingsMax limits the versions of one request. Each keeps the changed parts on the disk, but in a long upload others may change.
const sealingsMax = 20

// sealedPinning is one request for a sealed pin.
type sealedPinning struct {
	*Server
	client *coord.Client
	group  coord.Known
	owner  peer.ID // see settleOwner
	req    PinRequest
	out    *api.Stream

	incomplete *Pinned // the last version of this request, which the members could not complete; nil: there is none
}

// pinVersion returns coord.ErrLacksPacks if another version is needed.
func (p *sealedPinning) pinVersion(ctx context.Context) (api.Event, error) {
	s, cl, g, req, out := p.Server, p.client, p.group, p.req, p.out
	name := cmp.Or(string(req.named.Name), filepath.Base(req.Path))

	staged, err := s.cfg.Sealed.Stage(ctx, sealed.StageOptions{Group: g.Name, Path: req.Path, Name: req.named.Name, Readers: req.Sealed.Readers, Replace: req.Replace, Hidden: req.Hidden, Progress: out.Progress,
		Repetition: s.findRepetition(g, req, req.Path)})
	if err != nil {
		return nil, explainSealingError(err, name)
	}
	defer staged.Release()
	if staged.Head.ID == req.except {
		return nil, cmp.Or(s.cfg.Sealed.Unstage(ctx, staged.Dir), coord.ErrUnchanged)
	}

	if req.Replicas == 0 && req.named.Reason == report.NameIsKept && staged.Pinned.ID.IsZero() {
		req.Replicas = s.findReadableReplicas(ctx, cl, req.named.Name)
	}

	order := req.makeSealedOrder(staged, out)
	job, err := s.pinner.BeginPin(ctx, g, order)
	if errors.Is(err, share.ErrRefused) { // the next version must continue the pinned one
		s.cfg.Sealed.Unstage(ctx, staged.Dir) // after an error, gc removes it
	}
	if err != nil {
		return nil, explainSealedConflict(err, name)
	}
	defer job.Close(ctx)
	if p.incomplete != nil { // the user has never had that version
		job.Replaced = p.incomplete.Replaced
	}
	begun, err := s.completeSealedPin(ctx, cl, staged, p.owner, encodePinned(g, job.Pinned, nil))
	if err != nil {
		return nil, err
	}
	order.Sealed.CannotRestore = begun.Sealed.Ungranted != ""
	out.Send(begun)
	if !staged.Ready {
		p.incomplete = &begun.Pinned
	}
	naming, err := s.recordForRepeats(g, req, &begun.Pinned, out)
	if err != nil || req.isRepeated {
		return nil, err
	}

	s.warnOfOutsideReaders(cl, req.Sealed.Readers, out)
	s.warnOfSurprisesForReaders(ctx, req.Path, staged.Head, out)
	if err := job.Complete(ctx); err != nil {
		return nil, err
	}
	done := encodePinned(g, job.Pinned, begun.Sealed)
	done.Assumed = joinNotes(naming, job.Unchanged)
	return done, s.cfg.Sealed.Unstage(ctx, staged.Dir)
}

// warnOfSurprisesForReaders names the private files of a sealed folder, if other people can open it.
func (s *Server) warnOfSurprisesForReaders(ctx context.Context, path string, head seal.Head, out *api.Stream) {
	if !slices.ContainsFunc(head.Readers, func(p peer.ID) bool { return p != s.cfg.Node.ID() }) {
		return
	}

	warnings, _ := share.RecordsOf(s.cfg.Library).ExplainSealed(ctx, path, head.Original.Hidden) // the sealing has reported all errors
	for _, m := range warnings {
		out.WarnMessage(m)
	}
}

// warnOfOutsideReaders names the readers that could open a sealed pin, but can't download it. Only a member knows them.
func (s *Server) warnOfOutsideReaders(cl *coord.Client, readers []peer.ID, out *api.Stream) {
	if !cl.MayRead(s.cfg.Node.ID()) {
		return
	}
	for _, p := range readers {
		if !cl.MayRead(p) {
			out.Send(&api.Warning{Message: fmt.Sprintf("%s can't get the files until an admin runs p2pshare group grant %[1]s reader", p)})
		}
	}
}

// settleOwner stores the owner that a request has, if any. It returns the peer that the stored recovery phrase stands for.
func (s *Server) settleOwner(given *sealed.Owner) (peer.ID, error) {
	if given != nil {
		err := s.cfg.Sealed.SetOwner(*given)
		if errors.Is(err, sealed.ErrOtherOwner) {
			return "", fault.Errorf(fault.Refused, "%s", err.Error()).WithHint("leave out --recovery-file, or give it the file that was saved first").OfKind(KindOtherOwner)
		}
		if err != nil {
			return "", err
		}
	}
	owner, err := s.cfg.Sealed.Owner()
	if errors.Is(err, sealed.ErrNoOwner) {
		return "", fault.Errorf(fault.Refused, "%s", err.Error()).WithHint("p2pshare pin --sealed creates one").OfKind(KindNoOwner)
	}
	return owner.Peer, err
}

// completeSealedPin records that the staged files are pinned, and lets their owner read the group. It describes them in done, and
// returns the event for the client.
func (s *Server) completeSealedPin(ctx context.Context, cl *coord.Client, staged sealed.Staged, owner peer.ID, done *Pinned) (*Sealed, error) {
	isFirst := s.cfg.Sealed.IsFirst(staged)
	if err := s.cfg.Sealed.Bound(staged, done.ID); err != nil {
		return nil, err
	}
	h := staged.Head
	done.Sealed = &SealedPin{Name: h.Name, ID: h.ID, Kind: h.Kind, Size: h.Size, Readers: h.Readers, Own: true, Removed: staged.Removed}
	done.Sealed.Problems = api.Problems{First: staged.Problem, Count: staged.LeftOut}
	mayRead := ensureReaderRole(ctx, cl, owner)
	if !mayRead {
		done.Sealed.Ungranted = owner
	}
	if readable := findUnsealedPin(ctx, cl, h.Name); s.isSelf(readable.By) || readable.ID == h.ID { // otherwise it is another person's
		done.Sealed.Readable = readable.ID
	}
	link, err := cl.Link(ctx)
	if err != nil {
		return nil, err
	}
	return &Sealed{*done, link.String(), isFirst}, nil
}

// acceptEarlierSealed is called when a sealed name went back to the version id. The result is nil if this peer can't open it.
func (s *Server) acceptEarlierSealed(ctx context.Context, g coord.Known, pin share.Name, id content.ID) (*EarlierSealed, error) {
	if err := s.cfg.Sealed.AcceptEarlier(ctx, g, pin, id); err != nil {
		return nil, err
	}
	plain, former, err := s.cfg.Sealed.OpenCurrent(ctx, g, pin)
	if err != nil {
		return nil, nil // a writer may go back without being a reader
	}
	return &EarlierSealed{plain.Name, former}, nil
}

// findSealedSecondName returns the name in the group for a second name as readers see it, such as Photos.before-loss.
func (s *Server) findSealedSecondName(ctx context.Context, g coord.Known, what share.What) (pin share.Name, ok bool) {
	if !sealed.HasSuffix(what.Name) || !isInGroup(what, g) || what.Prefix != "" {
		return "", false
	}
	pin, _ = s.findPinName(ctx, g, what.Name) // after an error, it is the name itself
	return pin, sealed.HasSuffix(pin) && pin != what.Name
}

// findSealedForReplicas returns the sealed pin for which a request without a path has a number of replicas. The user may have
// deleted its files, as pin has advised.
func (s *Server) findSealedForReplicas(ctx context.Context, g coord.Known, req PinRequest) (pin share.Name, ok bool) {
	what := req.parseName()
	isPlainName := what.Name != "" && what.Prefix == "" && isInGroup(what, g)
	if req.Replicas == 0 || !isPlainName || s.cfg.Sealed == nil || !s.cfg.Sealed.HasOwn(ctx, g.Name, what.Name) {
		return "", false
	}

	pin, _ = s.findPinName(ctx, g, what.Name) // after an error, it is the name itself
	return pin, pin != what.Name
}

func explainSealedConflict(err error, name string) error {
	if fault.Of(err).Kind != kindPinConflict {
		return err
	}
	return fault.Errorf(fault.Refused, "another version of %s was pinned while this one was being encrypted", share.Escape(name)).
		WithHint("if this one is newer, repeat the command with --replace").OfKind(kindPinConflict)
}

func explainSealingError(err error, name string) error {
	name = share.Escape(name)
	switch {
	case errors.Is(err, sealed.ErrBusy):
		return fault.Errorf(fault.Refused, "%s is being encrypted already", name).WithKey("error.running", nil).WithHint("p2pshare pins shows the progress")
	case errors.Is(err, sealed.ErrOtherVersion):
		return fault.Errorf(fault.Refused, "%s: %s", name, err.Error()).WithHint("pin the new version with --replace; to keep both pinned, give this one another --name").OfKind(kindPinConflict)
	case errors.Is(err, sealed.ErrUnknownReaders):
		return fault.Errorf(fault.Refused, "%s", fault.OneLine(err.Error())).WithHint("name all readers with --reader DEVICE, or use --reader none")
	}
	if e := fault.Of(err); e.Code == fault.NoSpace {
		return e.WithHint("free some space and run the same command again: until members have copies, the data directory needs room for the encrypted files")
	}
	return err
}

func (r PinRequest) makeSealedOrder(staged sealed.Staged, out *api.Stream) coord.PinOrder {
	old := staged.Pinned
	target := coord.PinTarget{Path: staged.Dir}
	if staged.Ready {
		target = coord.PinTarget{Content: coord.PinOptions{Name: old.Name, ID: old.ID, Kind: coord.KindDir, Size: old.Size}, IsInGroup: true}
	}
	order := r.makeOrder(target, out)
	order.Hidden = false
	order.Wait = true
	order.Sealed = &coord.SealedOrder{Path: r.Path, Head: staged.Head, Seen: coord.Expect(old.LogIndex), LeftOut: staged.LeftOut,
		Files: staged.Files, Earlier: old.ID, EarlierFiles: staged.PinnedFiles, Omitted: staged.Omitted, Look: staged.Look, LacksPacks: staged.LacksPacks}
	return order
}

// ensureReaderRole grants the role reader to p, the peer that restores sealed files, unless p may read the group already. It
// returns false if the grant fails, for example because this peer is no admin.
func ensureReaderRole(ctx context.Context, cl *coord.Client, p peer.ID) (mayRead bool) {
	if cl.MayRead(p) {
		return true
	}
	if st, _, err := cl.Status(ctx); err == nil && st.Open { // this peer may only follow the group
		return true
	}
	err := cl.Grant(ctx, p, coord.RoleReader)
	return err == nil || errors.Is(err, coord.ErrExists)
}

// findUnsealedPin returns the ordinary pin with this name, or the zero value if this peer knows of
// none. It asks no other peer, which would learn the name.
func findUnsealedPin(ctx context.Context, cl *coord.Client, name share.Name) coord.Binding {
	b, _, _ := cl.Resolve(ctx, string(name), coord.ReadOptions{Stale: true, Local: true})
	return b
}

// RemoveStaged removes sealed files that an interrupted pin has left, unless members still need them. It
// returns the freed bytes.
func (s *Server) RemoveStaged(ctx context.Context) (freed int64, err error) {
	if s.cfg.Sealed == nil {
		return 0, nil
	}
	freed, err = s.cfg.Sealed.Collect(ctx, func(dir string) bool { return s.mayDeleteSealedDir(ctx, dir) })
	return freed, errors.Join(err, s.cfg.Sealed.ForgetUnpinned(ctx))
}

// mayDeleteSealedDir reports whether the group no longer needs a sealed directory as a source: either this peer is not
// in the group any more, or the directory is not pinned, or the planned members have their replicas.
func (s *Server) mayDeleteSealedDir(ctx context.Context, dir string) bool {
	shared, err := s.cfg.Library.Lookup(dir)
	if errors.Is(err, share.ErrNotShared) {
		return true
	}
	if err != nil || len(shared) != 1 {
		return false
	}
	g, err := s.cfg.Coord.FindKnown(sealed.GroupOf(dir))
	if errors.Is(err, coord.ErrNoGroup) {
		return true
	}
	pins, _, err := s.cfg.Coord.Client(g.ID).PinsOf(ctx, []content.ID{shared[0].ID}, coord.ReadOptions{}, false)
	if err != nil {
		return errors.Is(err, coord.ErrRemoved)
	}
	return len(pins) == 0 || pins[0].HasPlannedReplicas()
}
