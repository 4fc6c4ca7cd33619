package control

import (
	"context"
	"net/http"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// VerifyRequest is the body of POST /verify.
type VerifyRequest struct {
	What  string   `json:"what,omitempty"`  // name, ID, link or absolute path of what to verify; empty: all shares and replicas
	Peers []string `json:"peers,omitempty"` // addresses of peers that are asked first for undamaged data
}

// Verified is the result for one share, or for one replica that is stored for a group.
type Verified struct {
	ID           content.ID  `json:"id"`
	Kind         share.Kind  `json:"kind"`
	Name         share.Name  `json:"name,omitempty"`     // name of the share; left out: it is a replica for a group
	Path         string      `json:"path,omitempty"`     // absolute path of the share; left out: it is a replica for a group
	Held         bool        `json:"held"`               // true: it is a replica for a group, and not a share
	Synced       bool        `json:"synced,omitempty"`   // true for a synced folder: it has no ID, and damaged and repaired count files
	Followed     bool        `json:"followed,omitempty"` // it is a followed directory; damaged and repaired count files
	State        VerifyState `json:"state"`              // result of the verification
	Read         int64       `json:"read"`               // bytes that were read
	Damaged      int64       `json:"damaged"`            // number of damaged parts: files of a share, or blocks of a replica
	Repaired     int64       `json:"repaired"`           // number of damaged parts that were repaired
	BytesFetched int64       `json:"bytes_fetched"`      // bytes that were downloaded for the repair
	Message      string      `json:"message,omitempty"`  // reason why the damage could not be repaired
}

// VerifyState is the result of a verification. Clients depend on the words, so existing ones must not change.
type VerifyState string

const (
	VerifyOK       VerifyState = "ok"
	VerifyRepaired VerifyState = "repaired"
	VerifyDamaged  VerifyState = "damaged"
)

// VerifyDone is the summary of a verification.
type VerifyDone struct {
	Contents int64 `json:"contents"` // number of shares and replicas that were verified
	Read     int64 `json:"read"`     // bytes that were read
	Damaged  int64 `json:"damaged"`  // number of damaged parts: files of shares, and blocks of replicas
	Repaired int64 `json:"repaired"` // number of damaged parts that were repaired

	Verified []*Verified `json:"verified,omitempty"` // result for each share and replica; a stream sends separate lines instead
}

// CollectRequest is the body of POST /gc.
type CollectRequest struct {
	// true: also delete the replicas that no group needs on this peer any more; false: only list them
	Leftovers bool `json:"leftovers,omitempty"`
}

// Collected is the answer of POST /gc. It reports how much unneeded data was deleted.
type Collected struct {
	Bytes int64 `json:"bytes"`      // disk space that was freed, in bytes
	Holds int64 `json:"unfinished"` // number of incomplete replicas that were deleted
	Cache int64 `json:"cache"`      // part of the freed space that belonged to the cache of files that were opened without saving them
	Left  Kept  `json:"left"`       // disk space that is still in use

	// Replicas that no group needs on this peer any more, for example because the peer has left the group.
	// Oldest first, at most 1,000. They may be the last replicas, so they are deleted only if the request has
	// "leftovers": true.
	Leftovers     []Leftover `json:"leftovers,omitempty"`
	LeftoverCount int        `json:"leftover_count,omitempty"` // number of all leftover replicas
	LeftoverBytes int64      `json:"leftover_bytes,omitempty"` // total size of all leftover replicas
	Dropped       bool       `json:"dropped,omitempty"`        // true: the leftover replicas were deleted
}

func (*Verified) Event() string   { return "verified" }
func (*VerifyDone) Event() string { return "verify" }
func (*Collected) Event() string  { return "collected" }

// Leftover is a replica that no group needs on this peer any more.
type Leftover struct {
	ID    content.ID `json:"id"`
	Kind  share.Kind `json:"kind"`
	Size  int64      `json:"size"`
	Name  string     `json:"name"`           // name in its former group, as GROUP/NAME; untrusted text: escape it before showing
	Since time.Time  `json:"since,omitzero"` // time at which this peer began to keep the replica for its former group; left out: unknown
	// true: it is a damaged file, which no group has asked this peer to repair
	Damaged bool `json:"damaged,omitempty"`
}

const leftoversMax = 1000

// storageServer verifies the shares and the replicas, and deletes unneeded data.
type storageServer struct {
	library *share.Library
	coord   *coord.Coord // may be nil
	groups  *groups.Server
	peers   []peer.AddrInfo // see Config.Peers
}

func newStorageServer(cfg Config, groupServer *groups.Server) *storageServer {
	return &storageServer{library: cfg.Library, coord: cfg.Coord, groups: groupServer, peers: cfg.Peers}
}

func (s *storageServer) routes() []api.Route {
	return []api.Route{
		api.On("POST", pathVerify, api.Runs(s.verifyAndRepair)).Listing("verified", "verified"),
		api.On("POST", pathCollect, api.Answers(s.collectGarbage)),
	}
}

func (s *storageServer) verifyAndRepair(r *http.Request, req VerifyRequest, out *api.Stream) (api.Event, error) {
	peers, err := share.ParsePeers(req.Peers)
	if err != nil {
		return nil, err
	}
	out.Begin(api.ContentTypeLines)
	var done VerifyDone
	bad := 0
	o := share.VerifyOptions{Peers: append(peers, s.peers...), Progress: out.Progress}
	onlySynced := true
	kind := "synced"
	err = s.library.Verify(r.Context(), req.What, o, func(v share.Verified) error {
		line := newVerified(v)
		done.Contents++
		done.Read += v.Read
		done.Damaged += v.Damaged
		done.Repaired += v.Repaired
		if line.State == VerifyDamaged {
			bad++
			onlySynced = onlySynced && (v.Synced || v.Followed)
			if v.Followed {
				kind = "synced or followed"
			}
		}
		out.Send(line)
		return r.Context().Err()
	})
	if bad > 0 && err == nil && onlySynced {
		err = fault.Errorf(fault.Integrity, "not all %s files are known to be whole", kind).WithHint("the line of each folder names the first such file, and why")
	}
	if bad > 0 && err == nil {
		err = fault.Errorf(fault.Integrity, "%d of %d files and folders are damaged and could not be repaired", bad, done.Contents).
			WithHint("if you edited a shared file, share the new version: p2pshare add PATH; if it is damaged, download the shared version: p2pshare get ID -o OTHERPATH; a group's damaged copies are repaired automatically when another member that has them is online")
	}
	return &done, err
}

func newVerified(v share.Verified) *Verified {
	line := &Verified{ID: v.ID, Kind: v.Kind, Name: v.Name, Path: v.Path, Held: v.Path == "", Synced: v.Synced, Followed: v.Followed, State: VerifyOK,
		Read: v.Read, Damaged: v.Damaged, Repaired: v.Repaired, BytesFetched: v.Fetched}
	switch {
	case v.Err != nil:
		line.Message = fault.Of(v.Err).Message
		line.State = VerifyDamaged
	case v.Damaged > 0:
		line.State = VerifyRepaired
	}
	return line
}

func (s *storageServer) collectGarbage(r *http.Request, req CollectRequest) (api.Event, error) {
	isNeeded := func(id content.ID) bool { return s.coord != nil && s.coord.MayNeedReplica(id) }
	c, err := s.library.CollectExcept(r.Context(), isNeeded)
	if err != nil {
		return nil, err
	}
	done := &Collected{Bytes: c.Bytes, Holds: c.Holds, Cache: c.Cache}
	freed, err := s.groups.RemoveStaged(r.Context())
	if err != nil {
		return nil, err
	}
	done.Bytes += freed
	if s.coord != nil {
		look := s.coord.Leftovers
		if req.Leftovers {
			look = func(ctx context.Context) ([]coord.Leftover, error) { return s.coord.DropLeftovers(ctx, nil) }
		}
		list, err := look(r.Context())
		if err != nil {
			return nil, err
		}
		done.LeftoverCount = len(list)
		for _, l := range list {
			done.LeftoverBytes += l.Bytes
			if len(done.Leftovers) < leftoversMax {
				done.Leftovers = append(done.Leftovers, Leftover{l.ID, l.Kind, l.Size, l.Name, l.Since, l.Damaged})
			}
		}
		done.Dropped = req.Leftovers && len(list) > 0
		if done.Dropped {
			done.Bytes += done.LeftoverBytes
		}
	}
	done.Left, err = measureStorage(s.library, s.coord)
	return done, err
}
