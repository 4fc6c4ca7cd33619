package control

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/node/patience"
	"github.com/p2pshare/p2pshare/share"
	"golang.org/x/sync/errgroup"
)

// Lists print the names of devices and short IDs, and users type them. Any peer can choose such a name, or make a file
// with such an ID. So they count only if the text has no other meaning, and the user is told what was assumed.

// expandWhat replaces DEVICE/NAME by PEERID/NAME, and a short ID by NAME#ID. It returns other requests unchanged.
func (s *Server) expandWhat(ctx context.Context, what share.What, peers []peer.AddrInfo) (api.Expanded, error) {
	trust, err := s.cfg.Library.Trust()
	switch {
	case err == nil && trust.Knows(what) != nil:
		return s.expandDeviceName(ctx, what, trust)
	case isShortID(what):
		return s.expandShortID(ctx, what, peers)
	}
	return api.Expanded{What: what}, nil
}

// regroupPath decides what the parts of FIRST/NAME/PATH mean if FIRST is no contact. The name of a device may have several parts.
// If no device has such a name, FIRST may be a shared folder. The result is unchanged if it is neither.
func (s *Server) regroupPath(ctx context.Context, what share.What, inside string, peers []peer.AddrInfo) (share.What, string) {
	if trust, err := s.cfg.Library.Trust(); err != nil || trust.Knows(what) == nil {
		return what, inside
	}
	parts := strings.Split(path.Join(string(what.Petname), string(what.Name), inside), "/")
	if onDevice, rest, ok := s.cutDeviceName(ctx, parts); ok {
		return onDevice, rest
	}
	folder := share.What{Name: share.Name(what.Petname)}
	_, err := s.cfg.Library.Find(ctx, folder, share.FindOptions{Peers: peers, Any: true})
	if errors.Is(err, share.ErrNotFound) || errors.Is(err, share.ErrUnreachable) {
		return what, inside
	}
	return folder, path.Join(parts[1:]...)
}

// cutDeviceName takes as many parts as possible for the name of a device, and the next one for the name of its share.
func (s *Server) cutDeviceName(ctx context.Context, parts []string) (what share.What, inside string, ok bool) {
	for _, mayWait := range []bool{false, true} {
		if mayWait {
			s.awaitNeighbors(ctx)
		}
		for n := len(parts) - 1; n > 0; n-- {
			alias := strings.Join(parts[:n], "/")
			if _, err := s.cfg.Library.ResolveReceiver(share.Escape(alias)); !errors.Is(err, share.ErrNotFound) {
				return share.What{Petname: share.Petname(alias), Name: share.Name(parts[n])}, path.Join(parts[n+1:]...), true
			}
		}
	}
	return what, "", false
}

// parseWhat is like api.ParseWhat, but also accepts DEVICE/NAME for a device whose name has a slash.
func (s *Server) parseWhat(ctx context.Context, text string, literal bool) (share.What, error) {
	if _, inside := api.SplitOffPath(text); inside != "" && !literal {
		what, rest, ok := s.cutDeviceName(ctx, strings.Split(strings.TrimSuffix(text, "/"), "/"))
		if named, err := share.ParseLiteral(string(what.Name)); ok && rest == "" && err == nil {
			named.Petname = what.Petname
			return named, nil
		}
	}
	return api.ParseWhat(text, literal)
}

func (s *Server) expandDeviceName(ctx context.Context, what share.What, trust share.Trust) (api.Expanded, error) {
	alias := string(what.Petname)
	device, err := s.offers.FindDevice(ctx, share.Escape(alias))
	if err != nil && fault.Of(err).Code == fault.NotFound {
		err = fault.Of(trust.Knows(what)).WithHint("%s", api.HintForPath(alias, string(what.Name)))
	}
	if err != nil {
		return api.Expanded{}, err
	}
	what.Petname, what.Publisher = "", device
	doubt := fmt.Sprintf(`unverified name: any device can call itself "%s"; this one is %s`, share.Escape(alias), device)
	listed := slices.DeleteFunc(s.fetchShares(ctx, []peer.AddrInfo{{ID: device}}), func(one share.Listed) bool { return one.Name.Lookup() != what.Name.Lookup() })
	if len(listed) > 0 && !slices.ContainsFunc(listed, func(one share.Listed) bool { return one.Publisher == device }) {
		what.Publisher = listed[0].Publisher
		doubt += ", which has the file from " + trust.Who(what.Publisher)
	}
	return api.Expanded{What: what, Publisher: what.Publisher, Doubt: doubt}, nil
}

// isShortID reports whether a request is a bare name that may be the beginning of a content ID.
func isShortID(what share.What) bool {
	text := what.String()
	return len(text) >= share.PrefixMin && what.ID.IsZero() && strings.Trim(text, "0123456789abcdefABCDEF") == ""
}

// expandShortID looks for the ID among this peer's shares, its recent search results, the pins of its groups, and the shares of
// other peers.
func (s *Server) expandShortID(ctx context.Context, what share.What, peers []peer.AddrInfo) (api.Expanded, error) {
	prefix, peers := strings.ToLower(string(what.Name)), slices.Concat(peers, s.cfg.Peers)
	matches := slices.DeleteFunc(slices.Concat(s.fetchShares(ctx, slices.Concat(peers, s.awaitNeighbors(ctx))), s.hits.list()),
		func(one share.Listed) bool { return !strings.HasPrefix(one.ID.Hex(), prefix) })
	for own, err := range s.cfg.Library.ListPage(ctx, share.ListOptions{IDPrefix: prefix, Limit: similarShares}) {
		if err == nil {
			matches = append(matches, share.Listed{Name: own.Name, ID: own.ID})
		}
	}
	matches = append(matches, s.findPinsByIDPrefix(ctx, prefix)...)
	if len(matches) == 0 {
		return api.Expanded{What: what}, nil
	}
	// A file with this very name comes first, so that a stranger's ID can't displace it.
	_, err := s.cfg.Library.Find(ctx, what, share.FindOptions{Peers: peers})
	if !errors.Is(err, share.ErrNotFound) && !errors.Is(err, share.ErrUnreachable) && !coord.Unavailable(err) {
		return api.Expanded{What: what}, nil
	}
	first := matches[0]
	if i := slices.IndexFunc(matches, func(one share.Listed) bool { return one.ID != first.ID }); i >= 0 {
		return api.Expanded{}, fault.Errorf(fault.Ambiguous, "%s is the beginning of several IDs, such as those of %q and %q", prefix, share.Escape(string(first.Name)), share.Escape(string(matches[i].Name))).
			WithHint("type one of them in full: %s or %s", first.ID, matches[i].ID)
	}
	e := api.Expanded{What: share.What{Name: first.Name, Prefix: prefix}, Doubt: fmt.Sprintf(`%s is taken for the short ID of "%s"`, prefix, share.Escape(string(first.Name)))}
	if !slices.ContainsFunc(matches, func(one share.Listed) bool { return one.Publisher != "" && one.Publisher != first.Publisher }) {
		e.Publisher = first.Publisher
	}
	return e, nil
}

func (s *Server) findPinsByIDPrefix(ctx context.Context, prefix string) (matches []share.Listed) {
	if s.cfg.Coord == nil {
		return nil
	}
	// Ignore the error, because the other groups are still searched, and the search that follows reports a failed one.
	s.cfg.Coord.Search(ctx, func(share.Name, int64) bool { return true }, func(pin share.Indexed) {
		if strings.HasPrefix(pin.ID.Hex(), prefix) && len(matches) < similarShares {
			matches = append(matches, share.Listed{Name: pin.Name, ID: pin.ID})
		}
	})
	return matches
}

// awaitNeighbors returns the peers on the local network as soon as they are known.
func (s *Server) awaitNeighbors(ctx context.Context) (peers []peer.AddrInfo) {
	if s.cfg.Node.LANStatus().Err != nil || s.discoverNeighbors(ctx, netip.Prefix{}) != nil {
		return nil
	}
	for _, n := range s.cfg.Node.Neighbors() {
		peers = append(peers, peer.AddrInfo{ID: n.ID, Addrs: n.Addrs})
	}
	return peers
}

// fetchShares returns the newest shares of the peers that answer in time, in the order of the peers.
func (s *Server) fetchShares(ctx context.Context, peers []peer.AddrInfo) []share.Listed {
	ctx, cancel := patience.WithTimeout(ctx, browseMax)
	defer cancel()
	lists := make([][]share.Listed, len(peers))
	var g errgroup.Group
	g.SetLimit(browseParallel)
	for i, p := range peers {
		g.Go(func() (err error) {
			if p.ID == "" {
				if p, err = s.cfg.Node.Learn(ctx, p); err != nil {
					return err
				}
			}
			shared, err := s.cfg.Library.SharesOf(ctx, p, similarShares)
			lists[i] = shared.First
			return err
		})
	}
	g.Wait() // ignore the error, because the search that follows reports peers that do not answer
	return slices.Concat(lists...)
}

// recentHitsMax is how many search results a peer remembers.
const recentHitsMax = 2000

// recentHits has the latest search results, because the DHT can't be searched for a short ID.
type recentHits struct {
	mu   sync.Mutex
	hits []share.Listed // guarded by mu; oldest first
}

func (r *recentHits) add(hits []share.Hit) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, h := range hits {
		one := share.Listed{Name: h.Name, ID: h.ID}
		if len(h.Publishers) == 1 {
			one.Publisher = h.Publishers[0]
		}
		r.hits = append(r.hits, one)
	}
	r.hits = slices.Delete(r.hits, 0, max(len(r.hits)-recentHitsMax, 0))
}

func (r *recentHits) list() []share.Listed {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.hits)
}
