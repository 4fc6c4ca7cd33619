package groups

import (
	"context"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/share"
	"golang.org/x/sync/errgroup"
)

// addGaps sets Gaps in each version of a name that has some. A list that has not arrived after pinsWait is unknown.
func (s *Server) addGaps(ctx context.Context, all PinVersions) {
	ctx, cancel := context.WithTimeout(ctx, pinsWait)
	defer cancel()

	var reading errgroup.Group
	reading.SetLimit(namesAskedAtOnce)
	for i, v := range all.Versions {
		if e := v.describeEntry(all.Name); e.Original.HasGaps {
			reading.Go(func() error {
				all.Versions[i].Gaps = s.cfg.Library.FetchGaps(ctx, e).Shorten()
				return nil
			})
		}
	}
	reading.Wait()
}

func (v PinVersion) describeEntry(name string) share.Indexed {
	if v.Sealed != nil {
		return v.Sealed.opened
	}

	e := share.Indexed{Name: share.Name(name), ID: v.ID, Kind: v.Kind, Original: v.original}
	for _, members := range [][]coord.Peer{v.Copies, v.Damaged, {v.By}} {
		for _, member := range members {
			if id, err := peer.Decode(string(member)); err == nil {
				e.Holders = append(e.Holders, peer.AddrInfo{ID: id})
			}
		}
	}
	return e
}

// hasGaps reports whether the version in a line of the pin p has gaps. Only its readers know that of a sealed one.
func (line PinLine) hasGaps(p coord.Pin) bool {
	if line.Sealed != nil {
		return line.Sealed.opened.Original.HasGaps
	}
	return p.Source.OriginalOf(share.Name(line.Name)).HasGaps
}
