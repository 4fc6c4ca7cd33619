package words

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/lookup/reader"
	"github.com/p2pshare/p2pshare/share/internal/lookup/resolve"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"golang.org/x/sync/errgroup"
)

const (
	foldersMax     = 100             // directories of other peers that are read although the user has not seen their files
	foldersTimeMax = 5 * time.Second // for reading their listings
)

// An idMatch is a content whose ID begins with a short ID: a share, or a file in a shared directory.
type idMatch struct {
	share  listedShare
	inside names.Path // empty: the share itself
	id     content.ID
}

func (m idMatch) String() string {
	return names.Escape(path.Join(string(m.share.Name), string(m.inside)))
}

// interpretShortID decides about a name that may be the beginning of a content ID. No DHT can be asked for that. So it looks
// in the lists that the user may have seen, and then in the directories of these lists.
func (q *inquiry) interpretShortID(ctx context.Context, m report.Meaning) (report.Meaning, error) {
	prefix := strings.ToLower(string(m.What.Name))
	hasName := func(s listedShare) bool { return s.Name.Lookup() == prefix }
	fits := func(s listedShare) bool { return hasName(s) || strings.HasPrefix(s.ID.Hex(), prefix) }
	lists := q.listOthers(ctx)
	found := q.findHere(ctx, fits)
	if len(found) == 0 {
		found = q.findInLists(ctx, lists, fits)
	} else {
		found = slices.Concat(lists.shares, found)
	}

	var matches []idMatch
	for _, s := range found {
		if hasName(s) {
			return m, nil
		}
		if fits(s) {
			matches = append(matches, idMatch{share: s, id: s.ID})
		}
	}
	if len(matches) == 0 {
		matches = q.findInFolders(ctx, prefix)
	}
	if len(matches) == 0 || q.isName(ctx, m.What) {
		return m, ctx.Err()
	}
	if i := slices.IndexFunc(matches, func(other idMatch) bool { return other.id != matches[0].id }); i >= 0 {
		return report.Meaning{}, fmt.Errorf(`%w: %s is the beginning of several IDs: %s ("%s") and %s ("%s")`,
			resolve.ErrAmbiguous, prefix, matches[0].id, matches[0], matches[i].id, matches[i])
	}
	m, err := q.describeMatches(matches, prefix, m.Inside)
	m.HasLostName = hasLostName(matches[0].share, lists.shares)
	return m, err
}

// hasLostName reports whether lists, which begin with the newest shares, have another one of that name and publisher first.
func hasLostName(s listedShare, lists []listedShare) bool {
	i := slices.IndexFunc(lists, func(other listedShare) bool {
		return other.Publisher == s.Publisher && other.Name.Lookup() == s.Name.Lookup()
	})
	return i >= 0 && lists[i].ID != s.ID && slices.Contains(lists, s)
}

// isName reports whether something has this very name. That comes first, so that a stranger's ID can't displace it.
func (q *inquiry) isName(ctx context.Context, w names.What) bool {
	found, _ := q.Resolver.Find(fetch.WithoutSearchDeadline(ctx), w, resolve.FindOptions{Peers: q.options.Peers, Any: true}) // none after an error
	return len(found) > 0
}

// describeMatches returns the meaning of a short ID whose matches all have the same content.
func (q *inquiry) describeMatches(matches []idMatch, prefix string, inside names.Path) (report.Meaning, error) {
	trust, err := q.Book.View()
	if err != nil {
		return report.Meaning{}, err
	}
	best := matches[max(0, slices.IndexFunc(matches, func(m idMatch) bool { return m.share.Group != "" }))]
	m := report.Meaning{What: best.share.what(), Inside: names.Path(path.Join(string(best.inside), string(inside))), Publisher: best.share.Publisher}
	isProven := len(prefix) >= resolve.StrictDigits
	for _, other := range matches {
		publisher := cmp.Or(other.share.Publisher, m.Publisher)
		if publisher != m.Publisher {
			m.Publisher = ""
		}
		isTrusted := other.share.Publisher == q.Node.ID() || trust.Petname(other.share.Publisher) != ""
		isProven = isProven || isTrusted || other.share.Group != ""
	}
	m.Doubt = fmt.Sprintf(`%s is taken for the short ID of "%s"`, prefix, best)
	if isProven {
		return m, nil
	}
	m.Doubt += ", which does not prove its origin"
	if q.options.Strict {
		return report.Meaning{}, &report.DoubtError{Meaning: m}
	}
	return m, nil
}

// what returns the request for exactly this content. A pin keeps its name, because the group stores times and modes under it.
func (s listedShare) what() names.What {
	if s.Group != "" {
		return names.What{Name: s.Name, Prefix: s.ID.Hex()}
	}
	w := names.What{ID: s.ID, Name: s.Name, Kind: s.Kind}
	if s.Holder != "" {
		w.Peers = []peer.AddrInfo{{ID: s.Holder}}
	}
	return w
}

// findInFolders returns the files with a short ID in the known directories. It looks in those first that the user has listed.
func (q *inquiry) findInFolders(ctx context.Context, prefix string) []idMatch {
	if matches := q.readFolders(ctx, listFolders(q.shown.list()), prefix); len(matches) > 0 {
		return matches
	}

	_, owners, _ := q.Catalog.FilesByShortID(prefix) // none after an error
	here := q.findHere(ctx, func(s listedShare) bool {
		return s.Group != "" || slices.ContainsFunc(owners, func(r catalog.Record) bool { return r.ID == s.ID })
	})
	others := listFolders(q.listOthers(ctx).shares)
	return q.readFolders(ctx, listFolders(slices.Concat(others[:min(len(others), foldersMax)], here)), prefix)
}

// listFolders returns each directory among the shares once.
func listFolders(shares []listedShare) (folders []listedShare) {
	isListed := map[content.ID]bool{}
	for _, s := range shares {
		if s.Kind == names.KindDir && !isListed[s.ID] {
			isListed[s.ID] = true
			folders = append(folders, s)
		}
	}
	return folders
}

// readFolders returns the files with a short ID in the directories.
func (q *inquiry) readFolders(ctx context.Context, folders []listedShare, prefix string) []idMatch {
	ctx, cancel := patience.WithTimeout(fetch.WithoutSearchDeadline(ctx), foldersTimeMax)
	defer cancel()
	found := make([][]idMatch, len(folders))
	var g errgroup.Group
	g.SetLimit(listParallel)
	for i, folder := range folders {
		g.Go(func() error {
			found[i] = q.readFolder(ctx, folder, prefix)
			return nil
		})
	}
	g.Wait()
	return slices.Concat(found...)
}

// readFolder returns at most two matches, which have different IDs. A directory that can't be read has none.
func (q *inquiry) readFolder(ctx context.Context, folder listedShare, prefix string) (matches []idMatch) {
	for e, err := range q.Opener.Entries(ctx, folder.what(), resolve.FindOptions{Peers: q.options.Peers}, func(reader.Resolved) {}) {
		if errors.Join(err, ctx.Err()) != nil || len(matches) == 2 {
			break
		}
		isNew := len(matches) == 0 || matches[0].id != e.ID
		if isNew && e.Kind == names.KindFile && strings.HasPrefix(e.ID.Hex(), prefix) {
			matches = append(matches, idMatch{share: folder, inside: e.Path, id: e.ID})
		}
	}
	return matches
}
