package groups

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/control/internal/pinning"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/coord/sealed"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
)

type toPin struct {
	coord.PinOptions
	unverified string // description of the publishers that use this name; empty if the user knows one of them
	assumed    string // see share.Meaning.Doubt
	unlisted   bool   // true if peers find the share only by its exact name or ID
}

// choosePinTarget decides what a request means: an existing path, else a share that the user has added, else an entry in the
// group's index. Downloads and other peers come last, so that a stranger's file can't take the place of a pinned one.
func (s *Server) choosePinTarget(ctx context.Context, g coord.Known, cl *coord.Client, req pinOrder) (toPin, pinnedHere, error) {
	added := s.findAddedShares(req.What)
	switch {
	case req.findLocalPath() != "" || filepath.IsAbs(req.What):
	case len(added) == 1 && isNameOf(added[0], req.What): // downloads may have the same name
		req.What, req.Path = added[0].Path, ""
	case len(added) == 0:
		o, found, err := s.findInIndex(ctx, g, cl, req.PinRequest)
		if found && req.Replace {
			o = underMainName(ctx, cl, o)
			o.Original.Hidden = o.Original.Hidden || s.replacesOwnHidden(ctx, cl, o)
		}
		if found || err != nil {
			return toPin{PinOptions: o}, pinnedHere{}, err
		}
	}
	if path := s.findPathToPin(req.PinRequest); path != "" {
		return s.recordForPin(ctx, g, req, path)
	}
	o, err := s.resolvePinTarget(ctx, req.PinRequest)
	return o, pinnedHere{}, err
}

// replacesOwnHidden reports whether o takes the place of a version that this device has pinned with its hidden files. That choice
// holds for later versions. If another device has made it, that device's kept version records it.
func (s *Server) replacesOwnHidden(ctx context.Context, cl *coord.Client, o coord.PinOptions) bool {
	if o.Kind != coord.KindDir || o.Name == "" {
		return false
	}
	current, _, err := cl.Resolve(ctx, string(o.Name), coord.ReadOptions{})
	replacesOwn := err == nil && current.ID != o.ID && s.isSelf(current.By)
	return replacesOwn && cl.OriginalOf(ctx, o.Name).Hidden
}

// parseName returns the zero value if the request means a path.
func (r PinRequest) parseName() share.What {
	if r.findLocalPath() != "" {
		return share.What{}
	}
	what, _ := api.ParseWhat(r.What, r.Literal) // choosePinTarget reports the error
	return what
}

// findLocalPath returns the existing file or directory that the request means, or "".
func (r PinRequest) findLocalPath() string {
	m, _ := share.ParseTyped(r.What, share.InterpretOptions{Literal: r.Literal, AsLocalPath: api.AsLocalPath(r.What, r.Path)}) // zero after an error
	return m.LocalPath
}

// findAddedShares returns the matching shares that the user has added.
func (s *Server) findAddedShares(what string) []share.Share {
	here, _ := s.lookUpShares(what) // empty after an error
	return slices.DeleteFunc(here, func(sh share.Share) bool { return !s.cfg.Library.IsPublisherOf(sh) })
}

// lookUpShares finds none for DEVICE/NAME, because that means what the device shares now.
func (s *Server) lookUpShares(text string) ([]share.Share, error) {
	what, _ := share.ParseWhat(text) // zero for a path
	if what.Petname != "" || what.Publisher != "" && what.Publisher != s.cfg.Node.ID() {
		return nil, share.ErrNotShared
	}
	found, err := s.cfg.Library.Lookup(text)
	isOfOtherCommand := func(sh share.Share) bool { return !sh.Owner.IsZero() && sh.Owner.Kind != report.OwnerPin }
	return slices.DeleteFunc(found, isOfOtherCommand), err
}

func isNameOf(sh share.Share, text string) bool {
	form, err := share.LookupForm(text)
	return err == nil && form == sh.Name.Lookup()
}

// pinKinds converts the kinds of shares to those of pins.
var pinKinds = map[share.Kind]coord.Kind{share.KindFile: coord.KindFile, share.KindDir: coord.KindDir}

// resolvePinTarget finds a share of this peer, or else one of another peer.
func (s *Server) resolvePinTarget(ctx context.Context, req PinRequest) (toPin, error) {
	notHere := fault.Errorf(fault.NotFound, "%s is not shared by this device", share.Escape(req.What)).WithHint("add or download it first, or pin it by name").OfKind(fault.KindNotShared)
	if o, found, err := s.findOwnPinTarget(req.What); found || err != nil {
		return o, err
	}
	if filepath.IsAbs(req.What) {
		return toPin{}, notHere
	}
	m, err := s.cfg.Library.Interpret(ctx, req.What, share.InterpretOptions{Literal: req.Literal, Peers: s.cfg.Peers})
	switch {
	case err != nil:
		return toPin{}, err
	case m.Inside != "":
		return toPin{}, api.WholeShareError(m)
	case m.What.Name == "":
		return toPin{}, notHere
	}
	what := m.What
	if !what.ID.IsZero() {
		what.Prefix = what.ID.Hex() // the name may stand for other contents too
	}
	found, err := s.cfg.Library.Find(ctx, what, share.FindOptions{NoGroups: true, Peers: s.cfg.Peers})
	switch {
	case err != nil:
		return toPin{}, err
	case len(found) > 1:
		return toPin{}, fault.Of(&share.AmbiguousError{Name: what.Name, Candidates: found})
	case found[0].Size < 0 || found[0].Kind == "": // only an earlier choice of the user was found, but no peer that publishes the chosen content now
		return toPin{}, notHere
	case found[0].Restricted():
		return toPin{}, fault.Errorf(fault.Refused, "%q is not shared with everybody, but group members serve pinned files to everybody who has the ID", share.Escape(string(what.Name))).
			WithHint("ask its publisher to pin it")
	}
	o := toPin{PinOptions: coord.PinOptions{Name: found[0].Name, ID: found[0].ID, Kind: pinKinds[found[0].Kind], Size: found[0].Size},
		unlisted: found[0].Unlisted(), assumed: m.Doubt}
	namesPublisher := what.Publisher != "" || what.Petname != ""
	if !namesPublisher || m.Doubt != "" {
		o.unverified = found[0].Unverified()
	}
	return o, nil
}

func (s *Server) findOwnPinTarget(what string) (o toPin, found bool, _ error) {
	here, err := s.localSharesForPin(what)
	switch {
	case len(here) > 1:
		return o, false, fault.Errorf(fault.Ambiguous, "%q matches %d shares of this device", share.Escape(what), len(here)).WithHint("give the ID or path of one of them")
	case err != nil || len(here) == 0:
		return o, false, nil // another peer may have it
	}
	return toPin{PinOptions: s.describeForPin(here[0]), unlisted: isUnlisted(here[0].Scope)}, true, s.checkPinnable(here[0])
}

// isUnlisted reports whether peers find something by its exact name, but not in lists.
func isUnlisted(scope share.Scope) bool { return scope.Unlisted && !scope.ByID }

func (s *Server) describeForPin(sh share.Share) coord.PinOptions {
	o := coord.PinOptions{Name: sh.Name, ID: sh.ID, Kind: pinKinds[sh.Kind], Size: sh.Size}
	if !sealed.IsSealed(string(o.Name)) { // its head has the times and modes
		o.Original = s.cfg.Library.OriginalOf(sh)
	}
	return o
}

// localSharesForPin finds the matching shares of this peer. If they all have the same content, it returns only one,
// preferably one that everybody may download.
func (s *Server) localSharesForPin(what string) ([]share.Share, error) {
	here, err := s.lookUpShares(what)
	if err != nil || slices.ContainsFunc(here, func(sh share.Share) bool { return sh.ID != here[0].ID }) {
		return here, err
	}
	if open := slices.IndexFunc(here, func(sh share.Share) bool { return s.checkPinnable(sh) == nil }); open >= 0 {
		return here[open : open+1], nil
	}
	return here[:min(1, len(here))], nil
}

// checkPinnable returns an error if only some peers may download a share. Members might not be among them, and would
// serve the share to everybody who knows its ID.
func (s *Server) checkPinnable(sh share.Share) error {
	if sh.HeldBack != "" {
		return restrictedShareError(share.Escape(string(sh.Name))+" belongs to another closed network", sh.Path)
	}
	if sh.Scope.To == "" && !sh.Scope.LANOnly {
		return nil
	}
	return restrictedShareError(share.Escape(string(sh.Name))+" is shared with "+api.ScopeText(s.cfg.Library, sh.Scope), sh.Path)
}

// restrictedShareError offers to publish only a single file, because the user may not know all that a directory contains.
func restrictedShareError(why, path string) error {
	hint := "--sealed keeps it private"
	if info, err := os.Stat(path); err == nil && !info.IsDir() {
		hint += "; to pin it anyway, share it with everybody first: p2pshare add " + fault.QuoteForShell(path) + " --drop-restrictions"
	}
	return fault.Errorf(fault.Refused, "%s, but group members serve pinned files to everybody who has the ID", why).WithHint("%s", hint).OfKind("pin_for_few")
}

// pinnedHere is the record that a pin request has made. The zero value means that there is none.
type pinnedHere struct {
	owner   report.Owner
	group   coord.GroupID
	path    string
	anew    bool         // no share of the path has this version
	leftOut api.Problems // files in a directory that could not be recorded

	restless   []share.Path // the files among leftOut that kept changing
	downloaded content.ID   // content that was downloaded to the path; zero: none, or unknown
}

// leaveOutRestless records files that the record excludes.
func (h *pinnedHere) leaveOutRestless(paths []share.Path) {
	h.restless = paths
	h.leftOut.Count += int64(len(paths))
	for _, path := range paths {
		h.leftOut.First = append(h.leftOut.First, share.Problem{Path: share.Escape(string(path)), Why: "it keeps changing"})
	}
	h.leftOut.First = h.leftOut.First[:min(len(h.leftOut.First), share.ProblemsMax)]
}

// findPathToPin returns the existing path whose present state a request means, or "". A path or the name of a share refers to
// the current version, and an ID always to the same one. If the path is gone, other peers may still have the files.
func (s *Server) findPathToPin(req PinRequest) string {
	if path := req.findLocalPath(); path != "" {
		return path
	}
	found, _ := s.lookUpShares(req.What) // empty after an error
	namesOneShare := len(found) == 1 && found[0].Owner.IsZero() && req.parseName().ID.IsZero()
	if !namesOneShare || isMissing(found[0].Path) {
		return ""
	}
	return found[0].Path
}

// recordForPin records path as it is now. The caller must pass the result to finishRecord, also after an error.
func (s *Server) recordForPin(ctx context.Context, g coord.Known, req pinOrder, path string) (toPin, pinnedHere, error) {
	var shared share.Share
	if found, _ := s.lookUpShares(path); len(found) == 1 && found[0].Owner.IsZero() { // Make reports an error
		shared = found[0]
		path = shared.Path
	}
	if err := s.checkPinnable(shared); err != nil {
		return toPin{}, pinnedHere{}, err
	}
	here := pinnedHere{owner: report.Owner{Kind: report.OwnerPin, ID: rand.Text(), Group: g.ID.String()}, group: g.ID, path: filepath.Clean(path)}
	if !s.cfg.Library.IsPublisherOf(shared) {
		here.downloaded = shared.ID
	}
	s.running.paths.Store(here.owner, here.path)
	hidden := req.Hidden || req.renewedName == "" && s.pinHasHiddenFiles(ctx, g, path, shared)
	now, err := s.records.Make(ctx, here.owner, path, hidden, pinning.Exclude(req.leftOut))
	if errors.Is(err, share.ErrRefused) {
		err = restrictedShareError(err.Error(), path)
	}
	if err != nil {
		return toPin{}, here, err
	}
	here.anew = now.ID != shared.ID
	here.leftOut = api.ProblemsOf(now)
	here.leaveOutRestless(req.leftOut)
	return toPin{PinOptions: s.describeForPin(now), unlisted: isUnlisted(shared.Scope)}, here, nil
}

// pinHasHiddenFiles reports whether the version of a directory that the group has includes hidden files. If one is kept
// for this device, that one counts. It is also true if the user shares them with everybody.
func (s *Server) pinHasHiddenFiles(ctx context.Context, g coord.Known, path string, shared share.Share) bool {
	if info, err := os.Stat(path); err != nil || !info.IsDir() {
		return false
	}
	name, _ := share.ParseName(filepath.Base(path)) // an invalid name is refused later
	name = cmp.Or(shared.Name, name)
	if s.records.OptionsOf(shared).Hidden {
		return true
	}
	cl := s.cfg.Coord.Client(g.ID)
	if history := cl.History(string(name)); len(history) > 0 && !s.isSelf(history[0].By) {
		if kept, found, _ := findKept(ctx, cl, name, s.self()); found { // after an error, the pin fails anyway
			return kept.Original.Hidden
		}
	}
	return cl.OriginalOf(ctx, name).Hidden
}
