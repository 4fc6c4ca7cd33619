package groups

import (
	"context"
	"errors"
	"io/fs"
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
	here, err := s.shareForPin(ctx, g, &req)
	if err != nil {
		return toPin{}, here, err
	}
	o, err := s.resolvePinTarget(ctx, req.PinRequest)
	return o, here, err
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
	return slices.DeleteFunc(here, func(sh share.Share) bool { return sh.Scope.ByID || !s.cfg.Library.IsPublisherOf(sh) })
}

// lookUpShares finds none for DEVICE/NAME, because that means what the device shares now.
func (s *Server) lookUpShares(text string) ([]share.Share, error) {
	what, _ := share.ParseWhat(text) // zero for a path
	if what.Petname != "" || what.Publisher != "" && what.Publisher != s.cfg.Node.ID() {
		return nil, share.ErrNotShared
	}
	return s.cfg.Library.Lookup(text)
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
	o.PinOptions = coord.PinOptions{Name: here[0].Name, ID: here[0].ID, Kind: pinKinds[here[0].Kind], Size: here[0].Size}
	if !sealed.IsSealed(string(o.Name)) { // its head has the times and modes
		o.Original = s.cfg.Library.OriginalOf(here[0])
	}
	o.unlisted = here[0].Scope.Unlisted && !here[0].Scope.ByID
	return o, true, s.checkPinnable(here[0])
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

// pinnedHere is the share of this peer that a pin request refers to. The zero value means that there is none.
type pinnedHere struct {
	path    string
	anew    bool         // true if the path was shared for the pin, or shared again because the file was edited
	added   bool         // the path was not shared before
	leftOut api.Problems // files in a directory that could not be shared
	release func()       // see pinShares.keepShared; nil if the share is not only for pins

	restless   []share.Path // the files among leftOut that kept changing
	downloaded content.ID   // content that was downloaded to the path; zero: none, or unknown
}

// leaveOutRestless records files that the share excludes.
func (h *pinnedHere) leaveOutRestless(paths []share.Path) {
	h.restless = paths
	h.leftOut.Count += int64(len(paths))
	for _, path := range paths {
		h.leftOut.First = append(h.leftOut.First, share.Problem{Path: share.Escape(string(path)), Why: "it keeps changing"})
	}
	h.leftOut.First = h.leftOut.First[:min(len(h.leftOut.First), share.ProblemsMax)]
}

// shareForPin shares the path of a pin request as it is now. A share that the user has added keeps its audience. The caller
// must pass the result to finishPinShare, also after an error.
func (s *Server) shareForPin(ctx context.Context, g coord.Known, req *pinOrder) (pinnedHere, error) {
	path := req.findLocalPath()
	isLocal := path != ""
	if isLocal {
		req.What = path
	}
	old, _ := s.lookUpShares(req.What) // empty after an error
	var downloaded content.ID
	if len(old) == 1 && !s.cfg.Library.IsPublisherOf(old[0]) {
		downloaded = old[0].ID
	}
	if len(old) > 0 && !old[0].Scope.ByID {
		here, err := s.reshareEditedForPin(ctx, req.PinRequest, old)
		here.downloaded = downloaded
		return here, err
	}
	if !isLocal {
		return pinnedHere{}, nil
	}
	here := pinnedHere{path: path, anew: true, added: len(old) == 0, release: s.shares.keepShared(path), downloaded: downloaded}
	hidden := req.Hidden || req.renewedName == "" && s.pinHasHiddenFiles(ctx, g, path, old)
	now, err := s.cfg.Library.ShareForPinExcept(ctx, path, hidden, pinning.Exclude(req.leftOut))
	if errors.Is(err, share.ErrRefused) {
		err = restrictedShareError(err.Error(), path)
	}
	if err != nil {
		return here, err
	}
	s.shares.add(pinShare{path, now.ID, g.ID})
	here.leftOut = api.ProblemsOf(now)
	here.leaveOutRestless(req.leftOut)
	return here, nil
}

// pinHasHiddenFiles reports whether the version of a directory that the group has includes hidden files. If one is kept
// for this device, that one counts.
func (s *Server) pinHasHiddenFiles(ctx context.Context, g coord.Known, path string, shared []share.Share) bool {
	if info, err := os.Stat(path); err != nil || !info.IsDir() {
		return false
	}
	name, _ := share.ParseName(filepath.Base(path)) // an invalid name is refused later
	if len(shared) > 0 {
		name = shared[0].Name
	}
	cl := s.cfg.Coord.Client(g.ID)
	if history := cl.History(string(name)); len(history) > 0 && !s.isSelf(history[0].By) {
		if kept, found, _ := findKept(ctx, cl, name, s.self()); found { // after an error, the pin fails anyway
			return kept.Original.Hidden
		}
	}
	return cl.OriginalOf(ctx, name).Hidden
}

// reshareEditedForPin shares a file or directory again if it was edited, because a path or local name refers to the
// current version. An ID always refers to the same version. A path that no longer exists is not an error,
// because other peers may have the file.
func (s *Server) reshareEditedForPin(ctx context.Context, req PinRequest, here []share.Share) (pinnedHere, error) {
	if len(here) != 1 {
		return pinnedHere{}, nil // several shares match, so refresh none; if their contents differ, the request is refused later
	}
	if what, err := api.ParseWhat(req.What, req.Literal); !filepath.IsAbs(req.What) && err == nil && !what.ID.IsZero() {
		return pinnedHere{}, nil
	}
	if err := s.checkPinPublishesNoMore(ctx, here[0], req.Hidden); err != nil {
		return pinnedHere{}, err
	}
	now, changed, err := s.cfg.Library.ShareAgain(ctx, here[0].Path)
	if errors.Is(err, fs.ErrNotExist) {
		return pinnedHere{}, nil
	}
	return pinnedHere{path: here[0].Path, anew: changed, leftOut: api.ProblemsOf(now)}, err
}

// checkPinPublishesNoMore refuses a pin that would add files to one of the user's shares.
func (s *Server) checkPinPublishesNoMore(ctx context.Context, sh share.Share, hidden bool) error {
	if err := s.checkPinnable(sh); err != nil {
		return err
	}
	shared := share.Escape(sh.Path) + " is shared with " + api.ScopeText(s.cfg.Library, sh.Scope)
	path := fault.QuoteForShell(sh.Path)
	if hidden && sh.Kind == share.KindDir && !s.cfg.Library.OriginalOf(sh).Hidden {
		return fault.Errorf(fault.Refused, "%s, without its hidden files", shared).
			WithHint("stop sharing it first with p2pshare rm %s, or pin it with --sealed", path)
	}
	unadded, err := s.cfg.Library.FindUnaddedFile(ctx, sh.Path)
	if unadded != "" {
		return fault.Errorf(fault.Refused, "%s, without new files such as %s", shared, share.Escape(unadded)).
			WithHint("to keep them for the group, first run p2pshare rm %s; or pin it with --sealed", path)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
