package groups

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/coord/sealed"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
	"golang.org/x/sync/errgroup"
)

// This file finds the versions of a pinned folder in which one path has changed.

// PathChange says what a version has at one path.
type PathChange struct {
	// "added", "changed" or "removed", compared with the last version before it that could be read; "oldest": the version has the
	// path, and no earlier one could be read; "unknown": this version can't be read now
	Change string `json:"change"`

	What string     `json:"what,omitempty"` // text with which a download gets the path from this version; left out: it is removed or unknown
	Kind share.Kind `json:"kind,omitempty"`
	ID   content.ID `json:"id,omitzero"` // of a file
	Size int64      `json:"size"`        // bytes of the file, or of all files in the directory
}

// The values of PathChange.Change.
const (
	PathOldest  = "oldest"
	PathAdded   = "added"
	PathChanged = "changed"
	PathRemoved = "removed"
	PathUnknown = "unknown"
)

const (
	versionsReadAtOnce = 8
	listingStallMax    = 4 * time.Second // for the next data of one listing
)

// pathState is what a version has at a path. The zero value means that this is unknown.
type pathState struct {
	isKnown bool
	kind    share.Kind // empty: nothing
	digest  content.ID // ID of a file, or a hash of the entries of a directory
	size    int64
}

// selectPathChanges reduces the versions of a pin to those in which a path has changed, or may have.
func (s *Server) selectPathChanges(ctx context.Context, g coord.Known, cl *coord.Client, all PinVersions, path share.Path) (PinVersions, error) {
	versions := slices.Concat(all.Versions, listVersionsOfSilent(ctx, cl, all))
	slices.SortStableFunc(versions, func(a, b PinVersion) int { return cmp.Compare(b.index, a.index) })

	states := make([]pathState, len(versions))
	var reading errgroup.Group
	reading.SetLimit(versionsReadAtOnce)
	for i, v := range versions {
		reading.Go(func() error {
			states[i] = s.readPathState(ctx, g, v, path)
			return nil
		})
	}
	reading.Wait()
	if err := ctx.Err(); err != nil {
		return PinVersions{}, err
	}

	all.Path = path
	all.Versions = nil
	for i, change := range judgePathChanges(states) {
		if change == "" {
			continue
		}
		v, state := versions[i], states[i]
		v.Path = &PathChange{Change: change, Kind: state.kind, Size: state.size}
		if state.kind != "" {
			v.Path.What = v.What + "/" + string(path)
		}
		if state.kind == share.KindFile {
			v.Path.ID = state.digest
		}
		all.Versions = append(all.Versions, v)
	}

	if len(all.Versions) == 0 {
		return PinVersions{}, explainPathInNoVersion(all)
	}
	return all, nil
}

// judgePathChanges returns PathChange.Change for each state, or "" if the path is as before. The newest state is the first.
func judgePathChanges(states []pathState) []string {
	changes := make([]string, len(states))
	var before pathState
	for i, now := range slices.Backward(states) {
		switch {
		case !now.isKnown:
			changes[i] = PathUnknown
			continue
		case now.kind == before.kind && now.digest == before.digest:
		case now.kind == "":
			changes[i] = PathRemoved
		case !before.isKnown:
			changes[i] = PathOldest
		case before.kind == "":
			changes[i] = PathAdded
		default:
			changes[i] = PathChanged
		}
		before = now
	}
	return changes
}

// listVersionsOfSilent returns the versions that the group's state names, and that only a silent member can still have.
func listVersionsOfSilent(ctx context.Context, cl *coord.Client, all PinVersions) (list []PinVersion) {
	if len(all.Silent) == 0 {
		return nil
	}
	members, _, err := cl.Members(ctx, coord.ReadOptions{Stale: true})
	mayHaveVersions := func(m coord.Member) bool {
		return m.Roles.Has(coord.RoleStorage) && slices.Contains(all.Silent, m.Peer)
	}
	if err == nil && !slices.ContainsFunc(members, mayHaveVersions) {
		return nil
	}

	var history []coord.Binding
	for _, pin := range all.pins {
		history = append(history, cl.History(string(pin))...)
	}

	for _, b := range history {
		isSame := func(v PinVersion) bool { return v.ID == b.ID }
		if b.ID.IsZero() || slices.ContainsFunc(all.Versions, isSame) || slices.ContainsFunc(list, isSame) {
			continue
		}
		list = append(list, PinVersion{Date: time.UnixMilli(b.At).UTC(), Pin: share.Name(b.Name), By: b.By, ID: b.ID, Kind: share.Kind(b.Kind.String()), Size: b.Size,
			Copies: []coord.Peer{}, Incomplete: true, index: b.Index})
	}
	return list
}

// readPathState reads only the part of the version's listing that has the path.
func (s *Server) readPathState(ctx context.Context, g coord.Known, v PinVersion, path share.Path) pathState {
	holders := slices.Concat(v.Copies, v.Damaged)
	if len(holders) == 0 || v.What == "" {
		return pathState{}
	}
	e := share.Indexed{Group: g.Name, Name: v.Pin, ID: v.ID, Kind: v.Kind, Size: v.Size, IsEarlier: !v.Current}
	for _, member := range holders {
		if id, err := peer.Decode(string(member)); err == nil && id != s.cfg.Node.ID() {
			e.Holders = append(e.Holders, peer.AddrInfo{ID: id})
		}
	}
	if sealed.IsSealed(string(v.Pin)) {
		opened, err := s.cfg.Sealed.Open(ctx, e)
		if err != nil {
			return pathState{}
		}
		e = opened
	}

	o := share.OpenOptions{StallMax: listingStallMax}
	found, err := s.cfg.Library.LookIn(ctx, share.MeantOf(e), path, o)
	switch {
	case err != nil:
		return pathState{isKnown: errors.Is(err, share.ErrNotInside)}
	case found.Kind == share.KindFile:
		return pathState{true, share.KindFile, found.ID, found.Size}
	}

	state := pathState{isKnown: true, kind: share.KindDir}
	hash := sha256.New()
	for entry, err := range s.cfg.Library.ReadMeant(ctx, found, o) {
		if err != nil {
			return pathState{}
		}
		io.WriteString(hash, string(entry.Path)+"\x00")
		hash.Write(entry.ID[:])
		state.size += entry.Size
	}
	state.digest = content.ID(hash.Sum(nil))
	return state
}

func explainPathInNoVersion(all PinVersions) error {
	text := fmt.Sprintf("%q is in no version of %s", share.Escape(string(all.Path)), share.Escape(all.Name))
	if len(all.Silent) > 0 {
		return fault.Errorf(fault.Unreachable, "%s on the members that are online; %s did not answer", text, report.Count(len(all.Silent), "member"))
	}
	whole := share.What{Group: all.Group, Name: share.Name(all.Name)}
	return fault.Errorf(fault.NotFound, "%s", text).WithHint("p2pshare ls %s lists its files", fault.QuoteForShell(whole.String()))
}
