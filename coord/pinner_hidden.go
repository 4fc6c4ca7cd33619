package coord

import (
	"context"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/pins/pinning"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
)

// This file connects the rules for hidden files, which are in package pinning.

// Repetition says how a request relates to a repeated pin of its path.
type Repetition = pinning.Repetition

const (
	NotRepeated      = pinning.NotRepeated
	RepetitionBegins = pinning.RepetitionBegins // the request begins it
	RepetitionGoesOn = pinning.RepetitionGoesOn // a person pins a path that is repeated
	RepetitionRuns   = pinning.RepetitionRuns   // no person has made the request
)

// OwnFolder is a directory that this peer has pinned. This type is an alias; see package coord/report.
type OwnFolder = report.OwnFolder

// ListWithoutHidden returns the directories of which this member has pinned the last version without hidden files, unless they
// follow their share. It also returns all sealed ones. It needs no network.
func (pn *Pinner) ListWithoutHidden(g GroupID) []OwnFolder { return pn.pins.ListWithoutHidden(g) }

// MayEveryoneRead reports whether the group is open, as far as this member knows. If this peer is no member, the result is false.
func (cl *Client) MayEveryoneRead() (may bool) {
	cl.viewOwnState(func(s *pinset.State) { may = s.ReadingOpen() })
	return may
}

// checkMayOpen leaves it to the group to refuse a grant that exists, or that this member may not make.
func (cl *Client) checkMayOpen(ctx context.Context) (err error) {
	ctx, end, err := cl.c.life.Use(ctx)
	if err != nil {
		return err
	}
	defer end(&err)

	willFail := false
	cl.viewOwnState(func(s *pinset.State) {
		_, isMember := s.Member(cl.c.me)
		willFail = s.ReadingOpen() || (isMember && !s.Roles(cl.c.me).Has(RoleAdmin))
	})
	if willFail {
		return nil
	}
	return cl.c.pinner.pins.CheckMayOpen(ctx, pinningClient{cl})
}

// IsOpen asks the leader if it can, because another member may not know of a recent grant yet.
func (cl pinningClient) IsOpen(ctx context.Context) (bool, error) {
	st, _, err := cl.Status(ctx)
	if err != nil || st.Leader == st.Peer {
		return st.Open, err
	}

	if leader, err := peer.Decode(string(st.Leader)); err == nil {
		if latest, err := cl.StatusOf(ctx, leader); err == nil {
			return latest.Open, nil
		}
	}
	return st.Open, nil
}

func (cl pinningClient) UnpinnedSince(at time.Time) (list []Binding) {
	cl.viewOwnState(func(s *pinset.State) { list = s.UnpinnedSince(at.UnixMilli()) })
	return list
}

func (cl pinningClient) ListFolders() (list []OwnFolder) {
	cl.viewOwnState(func(s *pinset.State) {
		for _, b := range s.Names("") {
			if b.Kind != KindDir {
				continue
			}
			if p, ok := s.Pin(b.ID); ok {
				list = append(list, OwnFolder{Name: share.Name(b.Name), Pin: Pin{ID: p.ID, Expires: p.Expires, Source: p.Source}})
			}
		}
	})
	return list
}
