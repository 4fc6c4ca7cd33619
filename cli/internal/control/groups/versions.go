package groups

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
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

const PathPinVersions = PathPins + "/versions"

// PinVersions is the answer of GET /pins/versions.
type PinVersions struct {
	Group    string       `json:"group"`            // local name of the group
	Name     string       `json:"name"`             // name of the pin; for a sealed pin that this peer can open, that of the file or directory
	Versions []PinVersion `json:"versions"`         // newest first: the current version, and the earlier ones that have a copy
	Silent   []coord.Peer `json:"silent,omitempty"` // members that did not answer, and may have further versions
	// members that need an update of p2pshare, and may delete earlier versions
	Outdated []coord.Peer `json:"outdated,omitempty"`
	Stale    bool         `json:"stale,omitempty"` // true: the group has not confirmed which version is the current one

	// the path from the request; "versions" then has only those in which it has changed, and those that can't be read now
	Path share.Path `json:"path,omitempty"`

	pins []share.Name // as the members know them; several if sealed and ordinary pins have the name
}

// PinVersion is a content that a pinned name has or had.
type PinVersion struct {
	// text with which a download gets this version, as in @GROUP/NAME#9f3c21ab; left out: the version is sealed, and this peer
	// can't open it
	What   string       `json:"what,omitempty"`
	Date   time.Time    `json:"date"` // time at which the version was pinned
	Pin    share.Name   `json:"pin"`  // name of its pin in GET /pins; a sealed pin and an ordinary one can have the same name for a reader
	By     coord.Peer   `json:"by"`   // peer that pinned it
	ID     content.ID   `json:"id"`
	Kind   share.Kind   `json:"kind"`
	Size   int64        `json:"size"`   // bytes; for a sealed version those of its packs, of which other versions share most
	Copies []coord.Peer `json:"copies"` // members that are online, and have a complete replica
	// members that are online, and have a damaged replica of this earlier version; they serve its intact files
	Damaged []coord.Peer `json:"damaged,omitempty"`

	Current    bool `json:"current,omitempty"`    // true: the name was pinned last with this version
	Incomplete bool `json:"incomplete,omitempty"` // true: no member that is online has a complete replica
	Leaving    bool `json:"leaving,omitempty"`    // true: the name or this version was unpinned, so the members delete it within a day
	First      bool `json:"first,omitempty"`      // true: it is the first version of the name, which stays until a person removes it

	Sealed *SealedPin `json:"sealed,omitempty"` // the file or directory of a sealed version that this peer can open; id, kind and size describe what the members see

	// the files that this version does not have as they were; left out: none, or it is sealed, and this peer can't open it
	Gaps *share.Gaps `json:"gaps,omitempty"`
	Path *PathChange `json:"path,omitempty"` // what this version has at the path from the request; left out: the request has none

	index    uint64 // log index of the binding
	original share.Original
}

// listPinVersions answers GET /pins/versions. The name is a plain one, or that of a sealed directory.
func (s *Server) listPinVersions(r *http.Request) (PinVersions, error) {
	ctx := r.Context()
	query := r.URL.Query()
	c, g, err := s.findKnownGroup(query.Get("group"))
	if err != nil {
		return PinVersions{}, err
	}
	name, err := share.ParseName(query.Get("name"))
	if err != nil {
		return PinVersions{}, err
	}
	var path share.Path
	if text := strings.TrimSuffix(query.Get("path"), "/"); text != "" {
		if path, err = share.ParsePath(text); err != nil {
			return PinVersions{}, err
		}
	}
	pin, err := s.findPinName(ctx, g, name)
	if err != nil {
		return PinVersions{}, err
	}
	versions, err := s.readPinVersions(ctx, g, c.Client(g.ID), pin)
	if errors.Is(err, coord.ErrNotFound) && s.cfg.Sealed != nil {
		if unpinned := s.cfg.Sealed.ListOnceSealed(g.Name, name); len(unpinned) > 0 {
			versions, err = s.readPinVersions(ctx, g, c.Client(g.ID), unpinned[0].Name)
		}
	}
	if err == nil {
		versions = s.addNamesakes(ctx, g, c.Client(g.ID), versions)
	}
	if errors.Is(err, coord.ErrNotFound) {
		err = fault.Errorf(fault.NotFound, "%q is not pinned in %s", share.Escape(string(name)), share.Escape(g.Name)).WithHint("p2pshare pins lists what is pinned")
		err = s.AddLockedHint(ctx, g.Name, fault.Of(err))
	}
	s.addGaps(ctx, versions)
	if err == nil && path != "" {
		return s.selectPathChanges(ctx, g, c.Client(g.ID), versions, path)
	}
	return versions, err
}

// findPinName returns the name under which the group knows a file or directory.
func (s *Server) findPinName(ctx context.Context, g coord.Known, name share.Name) (share.Name, error) {
	if s.cfg.Sealed == nil || sealed.IsSealed(string(name)) {
		return name, nil
	}
	pin, isSealed, err := s.cfg.Sealed.PinOf(ctx, g.Name, name)
	if isSealed {
		return pin, nil
	}
	return name, err
}

func (s *Server) readPinVersions(ctx context.Context, g coord.Known, cl *coord.Client, pin share.Name) (PinVersions, error) {
	all, err := cl.Versions(ctx, pin)
	if err != nil {
		return PinVersions{}, err
	}
	result := PinVersions{Group: g.Name, Name: all.List[0].Name, Silent: all.Silent, Outdated: all.Outdated, Stale: all.Stale, pins: []share.Name{pin}}
	opened := s.openSealedVersions(ctx, g, pin, all.List)
	for _, v := range all.List {
		line := PinVersion{Date: time.UnixMilli(v.At).UTC(), By: v.By, ID: v.ID, Kind: share.Kind(v.Kind.String()), Size: v.Size, Damaged: v.Damaged,
			Copies: append([]coord.Peer{}, v.Copies...), Current: v.IsCurrent, Incomplete: len(v.Copies) == 0, Leaving: v.IsRemoved, First: v.IsFirst, Sealed: opened[v.ID]}
		line.Size = report.SizeWithLinks(v.Size, v.ParseOriginal().LinkedSize)
		line.original = v.ParseOriginal()
		line.index = v.Index
		line.Pin = share.Name(v.Name)
		if line.Sealed != nil {
			result.Name = string(line.Sealed.Name)
		}
		result.Versions = append(result.Versions, line)
	}
	result.nameVersions()
	return result, nil
}

// nameVersions sets What in each version that this peer can read.
func (all PinVersions) nameVersions() {
	for i, v := range all.Versions {
		if v.Sealed != nil || !sealed.IsSealed(string(v.Pin)) {
			all.Versions[i].What = share.What{Group: all.Group, Name: share.Name(all.Name), Prefix: shortenID(v.plainID(), all.Versions)}.String()
		}
	}
}

// openSealedVersions returns the versions that this peer can open, by the IDs of their sealed directories.
func (s *Server) openSealedVersions(ctx context.Context, g coord.Known, pin share.Name, versions []coord.Version) map[content.ID]*SealedPin {
	if s.cfg.Sealed == nil || !sealed.IsSealed(string(pin)) {
		return nil
	}
	var entries []share.Indexed
	for _, v := range versions {
		e := share.Indexed{Group: g.Name, Name: pin, ID: v.ID, IsEarlier: !v.IsCurrent}
		for _, member := range slices.Concat(v.Copies, v.Damaged) {
			if id, err := peer.Decode(string(member)); err == nil {
				e.Copies = append(e.Copies, id)
				e.Holders = append(e.Holders, peer.AddrInfo{ID: id})
			}
		}
		entries = append(entries, e)
	}
	opened, _ := s.cfg.Sealed.OpenVersions(ctx, entries) // the others are listed as the members see them
	plain := map[content.ID]*SealedPin{}
	for _, p := range opened {
		plain[p.Sealed.ID] = describeSealedPin(p)
	}
	return plain
}

func describeSealedPin(p share.Indexed) *SealedPin {
	return &SealedPin{Name: p.Name, ID: p.ID, Kind: p.Kind, Size: p.Size, Readers: p.Sealed.Head.Readers, Own: p.Sealed.Own, opened: p}
}

// plainID returns the ID of the file or directory that a download of the version saves.
func (v PinVersion) plainID() content.ID {
	if v.Sealed != nil {
		return v.Sealed.ID
	}
	return v.ID
}

// shortenID returns the short ID of a version, or all its digits if another version has the same short ID.
func shortenID(id content.ID, all []PinVersion) string {
	if slices.ContainsFunc(all, func(v PinVersion) bool { return v.plainID() != id && strings.HasPrefix(v.plainID().Hex(), id.Short()) }) {
		return id.Hex()
	}
	return id.Short()
}

// namesAskedAtOnce is about how many names the members are asked for their versions at the same time.
const namesAskedAtOnce = 32

// addEarlierVersions sets PinLine.Earlier for the pins that have no complete copy. It begins no question after pinsWait,
// because each takes seconds if a member is offline.
func (s *Server) addEarlierVersions(ctx context.Context, g coord.Known, cl *coord.Client, lines []PinLine) {
	var asking errgroup.Group
	asking.SetLimit(namesAskedAtOnce)
	begun := time.Now()
	for i, line := range lines {
		hasHistory := g.Follows || len(cl.History(line.Name)) > 1
		if line.Verified > 0 || line.Name == "" || !hasHistory {
			continue
		}
		if time.Since(begun) > pinsWait {
			break
		}
		asking.Go(func() error {
			all, _ := s.readPinVersions(ctx, g, cl, share.Name(line.Name)) // after an error, the line names no earlier version
			if at := slices.IndexFunc(all.Versions, func(v PinVersion) bool { return !v.Incomplete }); at >= 0 && !all.Versions[at].Current {
				lines[i].Earlier = &all.Versions[at]
			}
			return nil
		})
	}
	asking.Wait()
}
