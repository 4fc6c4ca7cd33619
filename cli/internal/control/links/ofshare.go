package links

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/share"
)

// A link to a share belongs to that share's record, and not to its content ID, which other shares may have too. It keeps the
// share's name, serves its present version, and ends when the share ends or is narrowed. A link to a path is in servepath.go.

// KindRestricted is the kind of the refusal to make a link that the user has not asked for; see ServeLinkRequest.Unasked.
const KindRestricted = "restricted_share"

// openLinkOfRow makes the link of a request that names its share by the key of a row.
func (s *Server) openLinkOfRow(ctx context.Context, l *servedLink) error {
	library := s.Cfg.Contents.Library
	if !filepath.IsAbs(l.req.Share) || l.req.What != "" {
		return fault.Errorf(fault.Usage, "share must be the absolute path of a share, and what must be empty")
	}
	rows, err := library.Lookup(l.req.Share)
	if err != nil {
		return err
	}
	row := rows[0]

	if l.req.Unasked && row.Scope.To != "" {
		return fault.Errorf(fault.Refused, "it is for %s, and whoever has a link would get it, too", api.ScopeText(library, row.Scope)).OfKind(KindRestricted)
	}
	if l.req.Unasked && !listensOnLocalNetwork(s.Cfg.Contents.Node.AddrInfo()) {
		return errNoNetworkAddress()
	}
	if row.Kind != share.KindDir && !library.IsLocal(ctx, row.ID) {
		return fmt.Errorf("%s: %w", share.Escape(row.Path), share.ErrModified)
	}

	l.bindToShare(row)
	return l.listenAndAddRoutes(l.req.Address, l.req.Port)
}

// listensOnLocalNetwork reports whether a peer has a private IPv4 address, at which phones can reach it.
func listensOnLocalNetwork(p peer.AddrInfo) bool {
	return slices.ContainsFunc(p.Addrs, func(a ma.Multiaddr) bool {
		ip, err := manet.ToIP(a)
		return err == nil && ip.To4() != nil && ip.IsPrivate()
	})
}

func (l *servedLink) bindToShare(s share.Share) {
	l.items = []share.Meant{share.NewMeant(s.Name, s.ID, s.Kind, s.Size)}
	l.path = s.Path
	l.local = &linkedPath{records: share.RecordsOf(l.contents.Library), owner: s.Owner, path: s.Path}
	l.sharePath = s.Path
	l.ofShare = true
	l.origins.shares = []share.Share{s}
}

// bindToMeant makes l serve what a typed text has been found to mean.
func (l *servedLink) bindToMeant(m share.Meaning, meant share.Meant) {
	library := l.contents.Library
	named, _ := findShares(library, l.req.What) // after an error, it names no share
	named = slices.DeleteFunc(named, func(s share.Share) bool { return s.ID != meant.ID })
	if len(named) > 0 && m.Inside == "" {
		l.bindToShare(chooseAmongTwins(named, m.What.Name))
		return
	}

	meant.Name = cmp.Or(meant.Name, share.Name(meant.ID.Hex()))
	l.items = []share.Meant{meant}
	l.origins.shares, _ = findShares(library, meant.ID.String())
	l.ofShare = len(l.origins.shares) > 0
	if m.Inside != "" && !l.ofShare { // a file in a directory
		l.origins.shares, _ = findShares(library, m.What.String())
	}
}

// chooseAmongTwins returns the share with the typed name, or else the one for the most people, whose name gives nothing away.
func chooseAmongTwins(twins []share.Share, typed share.Name) share.Share {
	chosen := twins[0]
	for _, s := range twins[1:] {
		isNamedAlike := (s.Name == typed) == (chosen.Name == typed)
		isWider := s.Scope.Wider(chosen.Scope) && (s.Scope.To == "" || chosen.Scope.To != "")
		if (isNamedAlike && isWider) || (!isNamedAlike && s.Name == typed) {
			chosen = s
		}
	}
	return chosen
}

// originShares are the shares from which a link has its files. A link to a path or to the files of another peer has none.
type originShares struct {
	mu       sync.Mutex
	shares   []share.Share // guarded by mu: as they were at the last check
	areEnded bool          // guarded by mu
}

func (o *originShares) exist() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.shares) > 0
}

// haveEnded reports whether each of the shares has ended, or has lost some of its audience.
func (o *originShares) haveEnded(records share.Records) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.shares) == 0 {
		return o.areEnded
	}

	var lasting []share.Share
	for _, was := range o.shares {
		now, err := records.Find(was.Owner, was.Path)
		switch {
		case errors.Is(err, share.ErrNotShared):
		case err != nil: // the next check tries again
			lasting = append(lasting, was)
		case !was.Scope.Wider(now.Scope):
			lasting = append(lasting, now)
		}
	}

	o.shares = lasting
	o.areEnded = len(lasting) == 0
	return o.areEnded
}
