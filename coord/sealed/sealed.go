// Package sealed pins files and directories in a group whose members can't read them, and finds them again
// for their readers. Package seal has the format. For the group, a sealed content is an ordinary pinned
// directory with a name that reveals nothing.
//
//	x := sealed.New(sealed.Config{…})
//	library.SetIndex(x.Resolve, …)      // Library.Get, Open and Look now also find sealed contents by their names
//	library.SetSealed(x.ByID)           // … and by the IDs of their plain bytes
//	library.SetVersionIndex(x.Versions) // … and their earlier versions
//	staged, err := x.Stage(ctx, …)      // encrypts into the data directory; the caller shares and pins staged.Dir
//	defer staged.Release()
//	err = x.Bound(staged)               // remembers the version
//	err = x.Unstage(ctx, staged.Dir)    // removes the sealed files when the members have them
//
// Every writer of a group can pin something under any name, and seal it for any peer. Only an owner's name key
// proves that the owner has sealed it; see seal.Head.SealedBy. Peers with this key, and restores, accept
// nothing else under the owner's names.
//
// Begin with Index.Resolve. versions.go, secondname.go and namesakes.go find earlier versions, stage.go and next.go encrypt for
// the readers that choice.go finds, and owner.go stores what a recovery phrase needs.
package sealed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/coord/internal/pins/pinning"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/seal"
	"golang.org/x/sync/errgroup"
)

type Config struct {
	Node    *node.Node
	Library *share.Library
	Coord   *coord.Coord
	// Dir is the directory for the sealed files that members have not copied yet, and for the owner's public
	// keys. It must be the directory "sealed" of the data directory, because no other part of that directory
	// can be shared.
	Dir string
	// Recovery restores the contents of its owner. If it is set, only contents that this owner has sealed are
	// found, even if the group has others for the same reader. Nil: this peer's own key opens the contents.
	Recovery *seal.Recovery
}

// Index finds the sealed contents that this peer can open. Its methods are safe for concurrent use.
type Index struct {
	cfg     Config
	ownerMu sync.Mutex // held by SetOwner, so that only one of several new owners is stored

	mu     sync.Mutex
	heads  map[content.ID]openedContent // guarded by mu: result of opening a sealed directory, by its ID
	failed map[content.ID]time.Time     // guarded by mu: when Listed could not open a sealed directory
	lists  map[coord.GroupID]list       // guarded by mu: the sealed directories in each group
	busy   map[string]bool              // guarded by mu: paths of the sealed directories on this disk that are in use

	standIns map[content.ID]share.Indexed // guarded by mu: an opened earlier version, by the ID of an incomplete one

	forgetCount int // guarded by mu: number of calls of Forget
}

type list struct {
	pins   []share.Indexed
	err    error     // the list may be incomplete
	expire time.Time // when it has to be read again
}

type openedContent struct {
	head seal.Head
	err  error // matches ErrNotReader or ErrBadHead
}

func New(c Config) *Index {
	setAsideDamagedLastVersions(c.Dir)
	return &Index{cfg: c, heads: map[content.ID]openedContent{}, failed: map[content.ID]time.Time{}, lists: map[coord.GroupID]list{}, busy: map[string]bool{},
		standIns: map[content.ID]share.Indexed{}}
}

// IsSealed reports whether a name in a group is that of a sealed content, or a second name of one.
func IsSealed(name string) bool { return pinning.IsSealed(name) }

// nameKey returns the name key of the owner for whom this peer seals or restores contents, or nil if there is
// none.
func (x *Index) nameKey() (*seal.Key, error) {
	if x.cfg.Recovery != nil {
		return new(x.cfg.Recovery.NameKey()), nil
	}
	o, err := x.Owner()
	if errors.Is(err, ErrNoOwner) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return new(seal.Key(o.NameKey)), nil
}

// othersMax limits the time for opening the contents of other owners, because one unreachable content must not
// hide the other names. Package share waits 4 seconds for names in groups, and Coord.Resolve needs 2 of them if
// there is no quorum.
const othersMax = 1500 * time.Millisecond

// Resolve is a share.IndexFunc. It looks for sealed contents of this peer's owner first, then for ordinary
// names, and then for sealed contents of others. So nobody else can replace what the owner has sealed. Other
// members do not learn the name of a sealed content that is found. Like a plain name, a sealed one means its newest
// version that has a complete copy.
func (x *Index) Resolve(ctx context.Context, group string, name share.Name) ([]share.Indexed, error) {
	pins, listErr := x.sealedPins(ctx, group)
	if found, err := x.resolveAmong(ctx, group, pins, name); !errors.Is(err, errNotSealed) {
		return found, err
	}

	all, missed, missing := x.cfg.Coord.ResolveOrListMissed(ctx, group, name, selectMissedPins(pins))
	if len(missed) > 0 {
		if found, err := x.resolveAmong(ctx, group, slices.DeleteFunc(missed, isNoDir), name); !errors.Is(err, errNotSealed) {
			return found, err
		}
		all, missing = x.cfg.Coord.Resolve(ctx, group, name)
	}

	if errors.Is(missing, share.ErrNotFound) && listErr != nil {
		missing = fmt.Errorf("%w, but this device does not know all of its encrypted pins now", missing)
	}
	return all, missing
}

// selectMissedPins selects the sealed directories that a list lacks. A new version of a listed one may have new readers.
func selectMissedPins(pins []share.Indexed) coord.Missed {
	listed := map[[2]string]content.ID{}
	for _, p := range pins {
		listed[[2]string{p.Group, string(p.Name)}] = p.ID
	}

	isMissed := func(group string, name share.Name, id content.ID) bool {
		return IsSealed(string(name)) && listed[[2]string{group, string(name)}] != id
	}
	return coord.Missed{Prefix: seal.PinPrefix, Match: isMissed}
}

func isNoDir(p share.Indexed) bool { return p.Kind != share.KindDir }

// errNotSealed means that none of some sealed directories has a name.
var errNotSealed = errors.New("no encrypted pin has this name")

// resolveAmong is the part of Resolve that looks into sealed directories. Only after errNotSealed may a group be asked for the name.
func (x *Index) resolveAmong(ctx context.Context, group string, pins []share.Indexed, name share.Name) ([]share.Indexed, error) {
	if found := x.openSecondName(ctx, pins, name); len(found) > 0 {
		return found, nil
	}
	own, err := x.filterOwnerPins(pins, name)
	if err != nil {
		return nil, err
	}
	if own = x.confirmVersions(ctx, preferMainNames(own)); len(own) > 0 {
		all, err := x.openMatchingPins(ctx, own, matchAny)
		found := slices.DeleteFunc(slices.Clone(all), func(p share.Indexed) bool { return !p.Sealed.Own })
		switch {
		case len(found) > 0:
			return found, nil
		case len(all) > 0:
			return nil, replacedError(name)
		case err == nil:
			err = fmt.Errorf("%s was last encrypted by another device, and this one can't open that version; its recovery phrase can: %w", share.Escape(string(name)), ErrLocked)
		}
		return nil, err
	}
	found, err := x.findOtherOwnersPins(ctx, group, pins, name)
	if len(found) > 0 {
		found, err = x.confirmOpened(ctx, found)
		if len(found) == 0 && err == nil { // the group must not learn the name
			err = report.Explainf(share.ErrNotFound, "the group has no such name for this device")
		}
	}
	switch {
	case len(found) > 0:
		return found, nil
	case err != nil && group == "":
		return nil, nil
	case err != nil:
		return nil, err
	}
	return nil, errNotSealed
}

// findOtherOwnersPins returns the sealed contents of other owners with this name. It returns nothing if an ordinary pin
// has the name. If some contents can't be opened now, one of them may have the name. Then the error matches
// ErrNotFound, so that the caller does not reveal the name to the group's leader. A peer that is no member gets
// no error, because it does not know all ordinary names.
func (x *Index) findOtherOwnersPins(ctx context.Context, group string, pins []share.Indexed, name share.Name) ([]share.Indexed, error) {
	if x.hasUnsealedPin(ctx, group, name) {
		return nil, nil
	}
	short, cancel := context.WithTimeout(ctx, othersMax)
	defer cancel()
	found, err := x.openMatchingPins(short, pins, matchName(name))
	if len(found) == 0 && err != nil && group != "" { // an earlier version of an incomplete content may have the name
		found = slices.DeleteFunc(x.Listed(ctx, group), func(p share.Indexed) bool { return p.Name.Lookup() != name.Lookup() })
	}
	if len(found) > 0 || err == nil || slices.ContainsFunc(x.selectGroups(group), func(k coord.Known) bool { return k.Follows }) {
		return found, nil
	}
	why := "can't be opened now"
	if errors.Is(err, seal.ErrNewVersion) {
		why = "need a newer release: update p2pshare"
	}
	return nil, report.Explainf(share.ErrNotFound, "%q is not the name of an ordinary pin, and some encrypted pins %s", share.Escape(string(name)), why)
}

// ByID finds the sealed content whose plain bytes have this content ID. See share.Library.SetSealed.
func (x *Index) ByID(ctx context.Context, id content.ID) (share.Indexed, bool) {
	for _, p := range x.Listed(ctx, "") {
		if p.ID == id {
			return p, true
		}
	}
	return share.Indexed{}, false
}

// filterOwnerPins returns the pins that have the name or second name of a sealed file or directory of this peer's owner.
// It does not open them.
func (x *Index) filterOwnerPins(pins []share.Indexed, name share.Name) (own []share.Indexed, err error) {
	key, err := x.nameKey()
	if key == nil {
		return nil, err
	}
	main, suffix := cutSuffix(name)
	var names []share.Name
	for _, kind := range []share.Kind{share.KindFile, share.KindDir} {
		names = append(names, seal.PinName(*key, kind, name), seal.PinName(*key, kind, main)+suffix)
	}
	for _, p := range pins {
		if slices.Contains(names, p.Name) {
			own = append(own, p)
		}
	}
	return own, nil
}

// HasOwn reports whether this peer's owner has sealed a file or directory with this name in a group, as far as
// this peer knows. Contents that this peer has sealed for an earlier recovery phrase count too.
func (x *Index) HasOwn(ctx context.Context, group string, name share.Name) bool {
	pins, _ := x.sealedPins(ctx, group)
	if own, _ := x.filterOwnerPins(pins, name); len(own) > 0 {
		return true
	}
	earlier := slices.DeleteFunc(slices.Clone(pins), func(p share.Indexed) bool {
		k, err := x.cfg.Coord.FindKnown(p.Group)
		return err != nil || readLastVersion(x.sealedDir(k, p.Name)).Made.IsZero()
	})
	ctx, cancel := context.WithTimeout(ctx, othersMax)
	defer cancel()
	found, _ := x.openMatchingPins(ctx, earlier, matchName(name))
	return len(found) > 0
}

func matchAny(share.Indexed) bool { return true }

func matchName(name share.Name) func(share.Indexed) bool {
	return func(p share.Indexed) bool { return p.Name.Lookup() == name.Lookup() }
}

// selectGroups returns the groups that this name or ID selects, or all groups if it is "".
func (x *Index) selectGroups(group string) []coord.Known {
	if k, err := x.cfg.Coord.FindKnown(group); err == nil {
		return []coord.Known{k}
	}
	if group != "" {
		return nil
	}
	return x.cfg.Coord.Known()
}

// hasUnsealedPin reports whether a group has an ordinary pin of this name, as far as this peer knows. It asks no
// other peer.
func (x *Index) hasUnsealedPin(ctx context.Context, group string, name share.Name) bool {
	return slices.ContainsFunc(x.selectGroups(group), func(k coord.Known) bool {
		_, _, err := x.cfg.Coord.Client(k.ID).Resolve(ctx, string(name), coord.ReadOptions{Stale: true, Local: true})
		return err == nil
	})
}

// All returns the sealed contents in a group that this peer can open, or those in all groups if group is "".
// Each is the newest version that has a complete copy. If some of them can't be reached, it returns the others with the error.
func (x *Index) All(ctx context.Context, group string) ([]share.Indexed, error) {
	pins, err := x.sealedPins(ctx, group)
	found, unopened := x.openMatchingPins(ctx, x.withCompleteVersions(ctx, pins), matchAny)
	return found, errors.Join(err, unopened)
}

const (
	listedWait  = 3 * time.Second // how long a list waits for contents that were not opened yet
	listedAgain = time.Minute     // how long lists do not try again to open an unreachable content
)

// Listed is like All, for lists that users look at again and again. It returns soon, without the contents that
// can't be reached. It returns an earlier version only if the current one can't be opened.
func (x *Index) Listed(ctx context.Context, group string) []share.Indexed {
	all, _ := x.sealedPins(ctx, group)
	pins := slices.DeleteFunc(slices.Clone(all), x.hasFailedLately)
	short, cancel := context.WithTimeout(ctx, listedWait)
	defer cancel()
	var earlier sync.WaitGroup
	unopened := slices.DeleteFunc(slices.Clone(pins), x.hasHead)
	earlier.Go(func() { x.findStandIns(short, unopened) })
	found, _ := x.openMatchingPins(short, pins, matchAny)
	earlier.Wait()
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, p := range pins {
		if _, known := x.heads[p.ID]; !known && ctx.Err() == nil {
			x.failed[p.ID] = time.Now()
		}
	}
	for _, p := range all {
		_, known := x.heads[p.ID]
		if standIn, ok := x.standIns[p.ID]; ok && !known {
			found = append(found, standIn)
		}
	}
	return found
}

// IsKnownForOthers reports whether this peer has read the keys of a sealed directory, and found that it is not meant for
// this peer. It asks no other peer.
func (x *Index) IsKnownForOthers(ctx context.Context, p share.Indexed) bool {
	if !x.hasHead(p) {
		return false
	}
	_, err := x.Open(ctx, p)
	return isForOthers(err)
}

func (x *Index) hasHead(p share.Indexed) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	_, known := x.heads[p.ID]
	return known
}

func (x *Index) hasFailedLately(p share.Indexed) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	_, known := x.heads[p.ID]
	return !known && time.Since(x.failed[p.ID]) < listedAgain
}

// openParallel is the number of sealed contents that are opened at the same time.
const openParallel = 16

// openMatchingPins opens some of the pins that sealedPins has returned, and returns the plain contents that match.
func (x *Index) openMatchingPins(ctx context.Context, pins []share.Indexed, match func(share.Indexed) bool) (found []share.Indexed, err error) {
	var mu sync.Mutex
	var errs []error
	var g errgroup.Group
	g.SetLimit(openParallel)
	for _, p := range pins {
		g.Go(func() error {
			plain, err := x.Open(ctx, p)
			mu.Lock()
			defer mu.Unlock()
			switch {
			case isForOthers(err):
			case err != nil:
				errs = append(errs, err)
			case match(plain):
				found = append(found, plain)
			}
			return nil
		})
	}
	g.Wait()
	slices.SortFunc(found, func(a, b share.Indexed) int { return cmp.Compare(a.Name, b.Name) })
	return found, errors.Join(errs...)
}

// isForOthers reports whether an error of Open means that the content is not meant for this peer.
func isForOthers(err error) bool {
	return errors.Is(err, seal.ErrNotReader) || (errors.Is(err, seal.ErrBadHead) && !errors.Is(err, seal.ErrNewVersion))
}

// staleAfter is how long a member may not have heard from the group's leader before its state counts as
// outdated.
const staleAfter = 10 * time.Second

// listReuse limits the time for reading long lists of pins: a list is used again for this many times as long
// as it took to read.
const listReuse = 10

// sealedPins returns the sealed directories in a group, or those in all groups if group is "". If a list
// can't be read completely, it returns an error and the known directories.
func (x *Index) sealedPins(ctx context.Context, group string) (pins []share.Indexed, err error) {
	for _, k := range x.selectGroups(group) {
		l := x.readOrReuseSealedPins(ctx, k)
		pins = append(pins, l.pins...)
		err = errors.Join(err, l.err)
	}
	return pins, err
}

func (x *Index) readOrReuseSealedPins(ctx context.Context, k coord.Known) list {
	x.mu.Lock()
	old := x.lists[k.ID]
	forgetCount := x.forgetCount
	x.mu.Unlock()
	start := time.Now()
	if start.Before(old.expire) {
		return old
	}
	var l list
	l.err = x.cfg.Coord.SearchPrefix(ctx, k, seal.PinPrefix, func(n share.Name, _ int64) bool { return IsSealed(string(n)) }, func(p share.Indexed) {
		if p.Kind == share.KindDir {
			l.pins = append(l.pins, p)
		}
	})
	if l.err != nil && len(old.pins) > len(l.pins) {
		l.pins = old.pins // an incomplete list must not hide contents during a long restore
	}
	if ctx.Err() == nil {
		l.expire = time.Now().Add(listReuse * time.Since(start))
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.forgetCount != forgetCount { // the pins have changed while the list was read
		l.expire = time.Time{}
	}
	x.lists[k.ID] = l
	return l
}

// headWait is how long to wait for the keys of one content.
const headWait = 10 * time.Second

func replacedError(name share.Name) error {
	return report.Explainf(share.ErrRefused, "another member has replaced the encrypted copies of %s", share.Escape(string(name)))
}

// Open opens the keys of a sealed directory in a group, and describes the plain content. A caller that looks for a
// content of this peer's owner must check Sealed.Own, because other members can use the same name in the group.
// Errors match ErrNotReader or ErrBadHead of package seal, or those of Library.Open. They match share.ErrRefused
// for a directory with a name of this peer's owner that the owner has not sealed, or that is older than the last
// version that this peer has pinned, unless p.IsEarlier or a second name says so openly.
func (x *Index) Open(ctx context.Context, p share.Indexed) (share.Indexed, error) {
	h, err := x.openHead(ctx, p)
	if err != nil {
		return share.Indexed{}, err
	}
	key, err := x.nameKey()
	if err != nil {
		return share.Indexed{}, err
	}
	main, _ := cutSuffix(p.Name)
	own := key != nil && h.SealedBy(*key, main)
	claimsCurrent := !p.IsEarlier && !isSecondName(p)
	if own && claimsCurrent && x.isOlderThanLastPinned(p, h) {
		return share.Indexed{}, report.Explainf(share.ErrRefused, "another member has pinned an older version of %s", share.Escape(string(h.Name)))
	}
	isForged := !own && key != nil && seal.PinName(*key, h.Kind, h.Name) == main
	if isForged && isSecondName(p) { // a forged version is kept like any other when the owner takes the name back
		return share.Indexed{}, fmt.Errorf("%w: the owner has not encrypted them", seal.ErrBadHead)
	}
	if isForged {
		return share.Indexed{}, replacedError(h.Name)
	}
	if !own && x.cfg.Recovery != nil {
		return share.Indexed{}, fmt.Errorf("%w: they belong to another name", seal.ErrBadHead)
	}
	p.Stale = p.Age < 0 || p.Age > staleAfter
	p.Sealed = &share.Sealed{ID: p.ID, Pin: p.Name, Own: own, Head: h}
	p.Name = PlainName(p.Name, h.Name)
	p.ID = h.ID
	p.Kind = h.Kind
	p.Size = h.Size
	p.Original = h.Original
	return p, nil
}

func (x *Index) isOlderThanLastPinned(p share.Indexed, h seal.Head) bool {
	k, err := x.cfg.Coord.FindKnown(p.Group)
	return err == nil && h.Made.Before(readLastVersion(x.sealedDir(k, p.Name)).Made)
}

// openHead returns the head of a sealed directory, whoever has sealed it. It keeps the result in memory. The
// result does not depend on the name of the pin, because a directory can have several names.
func (x *Index) openHead(ctx context.Context, p share.Indexed) (seal.Head, error) {
	x.mu.Lock()
	known, ok := x.heads[p.ID]
	x.mu.Unlock()
	if ok {
		return known.head, known.err
	}
	ctx, cancel := context.WithTimeout(ctx, headWait)
	defer cancel()
	// Library.Open can't be used, because it looks for sealed contents with ByID.
	o := share.OpenOptions{StallMax: headWait}
	file, err := x.cfg.Library.LookIn(ctx, share.NewMeant(p.Name, p.ID, share.KindDir, -1, p.Holders...), share.SealedKeys, o)
	if err != nil {
		return seal.Head{}, err
	}
	keys, err := x.cfg.Library.OpenMeant(ctx, file, o)
	if err != nil {
		return seal.Head{}, err
	}
	defer keys.Close()
	head, err := x.decryptHead(keys)
	if err != nil && !errors.Is(err, seal.ErrNotReader) && !errors.Is(err, seal.ErrBadHead) {
		return head, err
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.heads[p.ID] = openedContent{head, err}
	return head, err
}

// decryptHead decrypts the file "keys" of a sealed directory, with the recovery phrase or with this peer's own key.
func (x *Index) decryptHead(keys io.Reader) (seal.Head, error) {
	if x.cfg.Recovery != nil {
		return seal.OpenHead(keys, x.cfg.Recovery.Identity())
	}
	own, err := seal.IdentityOf(x.cfg.Node.Key())
	if err != nil {
		return seal.Head{}, err
	}
	return seal.OpenHead(keys, own)
}

// Verify downloads and decrypts a content that All has returned, checks its content ID and those of its
// files, and saves nothing. If the argument progress is set, it is called with the number of bytes of each
// file.
func (x *Index) Verify(ctx context.Context, p share.Indexed, progress func(int64)) error {
	if progress == nil {
		progress = func(int64) {}
	}
	return x.cfg.Library.VerifySealed(ctx, p, progress)
}

// PinOf returns the name in the group of the sealed content that Resolve finds. It returns false if there is
// none, or if the group has an ordinary pin of this name. It does not open the contents of this peer's owner,
// so that they can be unpinned even if no member has them any more.
func (x *Index) PinOf(ctx context.Context, group string, name share.Name) (pin share.Name, ok bool, err error) {
	pins, _ := x.sealedPins(ctx, group) // if the list is incomplete, the group answers
	found, err := x.findPinsCalled(ctx, group, pins, name)
	if err == nil && len(found) == 0 && !x.hasUnsealedPin(ctx, group, name) {
		_, missed, _ := x.cfg.Coord.ResolveOrListMissed(ctx, group, name, selectMissedPins(pins)) // the caller meets the error again
		found, err = x.findPinsCalled(ctx, group, slices.DeleteFunc(missed, isNoDir), name)
	}

	switch {
	case len(found) == 0:
		return "", false, err
	case len(found) > 1:
		return "", false, fmt.Errorf("%q: %d encrypted pins have this name: %w", share.Escape(string(name)), len(found), share.ErrAmbiguous)
	case found[0].Sealed != nil:
		return found[0].Sealed.Pin, true, nil
	}
	return found[0].Name, true, nil
}

// findPinsCalled returns the pins of this peer's owner that have a name, unopened, or else those of others, opened.
func (x *Index) findPinsCalled(ctx context.Context, group string, pins []share.Indexed, name share.Name) ([]share.Indexed, error) {
	own, err := x.filterOwnerPins(pins, name)
	if err != nil || len(own) > 0 {
		return own, err
	}
	return x.findOtherOwnersPins(ctx, group, pins, name)
}

// readersWithSelf returns the readers of a content that this peer seals, sorted.
func (x *Index) readersWithSelf(readers []peer.ID) []peer.ID {
	all := append([]peer.ID{x.cfg.Node.ID()}, readers...)
	slices.Sort(all)
	return slices.Compact(all)
}
