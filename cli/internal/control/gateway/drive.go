package gateway

import (
	"cmp"
	"context"
	"net/http"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/coord/sealed"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
)

// The drive is a read-only WebDAV tree for file managers and rclone:
//
//	/dav/shares/…             shares of this peer
//	/dav/lan/PEER/…           shares of a neighbor
//	/dav/group/NAME/…         pins of a group
//	/dav/publishers/PETNAME/… shares of a trusted publisher
//
// Listing a directory transfers no file data. Reading a file fetches only the requested parts.

const (
	drivePath = "/dav"
	// listCacheTime is the cache time for lists of shares and pins, because each request looks its path up in one. A long
	// list is kept for listCacheTimeEach per entry, up to listCacheTimeMax, so that fetching it again adds little to a copy.
	listCacheTime     = 5 * time.Second
	listCacheTimeEach = 2 * time.Millisecond
	listCacheTimeMax  = time.Minute
	// peerSharesMax and pinNamesMax limit the entries that are read from another peer and from a group. A longer list is an error.
	peerSharesMax = 10_000
	pinNamesMax   = 100_000
	listTimeout   = 15 * time.Second
	// pinsTimeout is how long to wait for a group that is electing a leader, which takes about a second.
	// After that, the pins that this peer knows are listed.
	pinsTimeout = 4 * time.Second
)

// drive lists the directories at the top of /dav. Its methods are safe for concurrent use.
type drive struct {
	gateway *Gateway
	lists   cache[*davDir] // of peers and groups, by path
	shares  cache[*davDir] // the last list of this peer's shares, by Library.Revision
}

// newDriveHandler returns the handler for the drive and the directory above it; see IsDrive.
func (g *Gateway) newDriveHandler() http.Handler {
	d := &drive{gateway: g,
		lists:  cache[*davDir]{max: 64, timeOf: chooseListCacheTime},
		shares: cache[*davDir]{max: 1, timeOf: chooseListCacheTime}}
	root := newFixedDirNode("", newFixedDirNode(strings.TrimPrefix(drivePath, "/"),
		&davNode{name: "shares", dir: true, list: d.listShares, find: d.findShare},
		&davNode{name: "lan", dir: true, list: d.listNeighbors},
		&davNode{name: "group", dir: true, list: d.listGroups},
		&davNode{name: "publishers", dir: true, list: d.listPublishers}))
	return &davHandler{gateway: g, root: func(string) *davNode { return root }, download: d.serveFile, refusal: "the drive is read-only"}
}

// WithDrive returns a handler that serves the drive, and passes other requests to next. A ServeMux alone would redirect a path such
// as /./NAME, and escape its name twice.
func (g *Gateway) WithDrive(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if IsDrive(r) {
			g.drive().ServeHTTP(w, r)
		} else {
			next.ServeHTTP(w, r)
		}
	})
}

func chooseListCacheTime(dir *davDir) time.Duration {
	byLength := time.Duration(len(dir.names)) * listCacheTimeEach
	return min(max(listCacheTime, byLength), listCacheTimeMax)
}

// IsDrive reports whether a request is for the WebDAV drive. Windows first sends OPTIONS and PROPFIND for the root of
// the server, and connects no drive unless the answers are those of a WebDAV server.
func IsDrive(r *http.Request) bool {
	return (r.URL.Path == "/" && (r.Method == http.MethodOptions || r.Method == "PROPFIND")) || r.URL.Path == drivePath || strings.HasPrefix(r.URL.Path, drivePath+"/")
}

func (d *drive) serveFile(w http.ResponseWriter, r *http.Request, at string, n *davNode) error {
	if n.dir {
		w.Header().Set("Allow", "OPTIONS, PROPFIND")
		d.gateway.serveMessage(w, r, http.StatusMethodNotAllowed, "this is a folder: a WebDAV client lists it")
		return nil
	}
	isOwnShare := path.Dir("/"+at) == drivePath+"/shares"
	if isOwnShare && !d.gateway.cfg.Library.IsLocal(r.Context(), n.meant.ID) {
		return fault.Errorf(fault.NotFound, "the shared file is changed, missing or unreadable: see p2pshare ls")
	}
	w.Header().Set("Cache-Control", "no-cache")
	return d.gateway.serveContent(w, r, n.meant, d.gateway.openOptions())
}

// listShares also lists the shares whose files are changed or missing, so that a synchronizing client keeps its copies.
func (d *drive) listShares(ctx context.Context) (*davDir, error) {
	revision := d.formatRevision()
	var nodes []*davNode
	for s, err := range d.gateway.cfg.Library.ListPage(ctx, share.ListOptions{AcceptRecent: true}) {
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return nil, err
		}
		nodes = append(nodes, d.newShareNode(s))
	}
	dir := newDAVDir(nodes)
	d.shares.put(revision, dir)
	return dir, nil
}

func (d *drive) formatRevision() string {
	return strconv.FormatInt(d.gateway.cfg.Library.Revision(), 10)
}

func (d *drive) newShareNode(s share.Share) *davNode {
	return d.gateway.newDatedNode(share.NewMeant(s.Name, s.ID, s.Kind, s.Size), s.Added)
}

// findShare asks the catalog for a name, and examines no other share. If the name is not that of exactly one share, the list
// decides, because it has numbered the equal names.
func (d *drive) findShare(ctx context.Context, name string) (*davNode, error) {
	shares, _ := d.gateway.cfg.Library.Lookup(name) // empty after an error
	shares = slices.DeleteFunc(shares, func(s share.Share) bool { return string(s.Name) != name })
	if len(shares) != 1 {
		return dirLister(d.listSharesCached).findEntry(ctx, name)
	}
	return d.newShareNode(shares[0]), nil
}

func (d *drive) listSharesCached(ctx context.Context) (*davDir, error) {
	return d.shares.getOrLoad(d.formatRevision(), func() (*davDir, error) { return d.listShares(ctx) })
}

func (d *drive) listNeighbors(context.Context) (*davDir, error) {
	var nodes []*davNode
	for _, n := range d.gateway.cfg.Node.Neighbors() {
		id := n.ID.String()
		name := id
		if n.Alias != "" {
			name = n.Alias + " " + id[len(id)-8:]
		}
		nodes = append(nodes, &davNode{name: name, dir: true, at: n.First,
			list: d.withCacheAndTimeout("lan/"+id, d.newPeerShareLister(peer.AddrInfo{ID: n.ID, Addrs: n.Addrs}))})
	}
	return newDAVDir(nodes), nil
}

func (d *drive) listPublishers(context.Context) (*davDir, error) {
	var nodes []*davNode
	trust, err := d.gateway.cfg.Library.Trust()
	for _, f := range trust.Friends {
		nodes = append(nodes, &davNode{name: string(f.Name), dir: true, at: f.Since,
			list: d.withCacheAndTimeout("publishers/"+f.Peer.String(), d.newPeerShareLister(peer.AddrInfo{ID: f.Peer}))})
	}
	return newDAVDir(nodes), err
}

func (d *drive) newPeerShareLister(p peer.AddrInfo) dirLister {
	return func(ctx context.Context) (*davDir, error) {
		shared, err := d.gateway.cfg.Library.SharesOf(share.WithAllShares(ctx), p, peerSharesMax)
		if err != nil && len(shared.First) == 0 {
			return nil, err
		}
		var nodes []*davNode
		for _, s := range shared.First {
			nodes = append(nodes, contentNode(share.NewMeant(s.Name, s.ID, s.Kind, s.Size, p).WithDates(s.Dates), s.Dates.Time))
		}
		dir := newDAVDir(nodes)
		dir.incomplete = err
		if err == nil && shared.More {
			dir.incomplete = fault.Errorf(fault.Failed, "the drive can't list more than %d shares of a device: ask its owner to share their folder instead", peerSharesMax)
		}
		return dir, nil
	}
}

func (d *drive) listGroups(context.Context) (*davDir, error) {
	if d.gateway.cfg.Coord == nil {
		return newDAVDir(nil), nil
	}
	var nodes []*davNode
	for _, g := range d.gateway.cfg.Coord.Known() {
		list := func(ctx context.Context) (*davDir, error) {
			return d.listGroup(ctx, g.Name, d.gateway.cfg.Coord.Client(g.ID))
		}
		nodes = append(nodes, &davNode{name: g.Name, dir: true, list: d.withCacheAndTimeout("group/"+g.Name, list)})
	}
	return newDAVDir(nodes), nil
}

func (d *drive) listGroup(ctx context.Context, group string, c *coord.Client) (*davDir, error) {
	nodes, err := d.listPins(ctx, c, coord.ReadOptions{})
	if err != nil {
		nodes, err = d.listPins(ctx, c, coord.ReadOptions{Stale: true})
	}
	if err != nil && len(nodes) == 0 {
		return nil, err
	}
	unopened := d.unsealPins(ctx, group, nodes)
	dir := newDAVDir(nodes)
	dir.incomplete = cmp.Or(err, unopened)
	if len(nodes) > pinNamesMax {
		dir.incomplete = fault.Errorf(fault.Failed, "the drive can't list more than %d pins of a group: pin their folder instead", pinNamesMax)
	}
	return dir, nil
}

// unsealPins replaces each sealed pin in nodes by its plain file or directory, if this peer can open the pin. The pins of
// this peer's owner move to the front, so that they keep their names if another pin has the same name. It returns an error
// if a pin stays sealed although it may be for this peer, because its plain name is then missing.
func (d *drive) unsealPins(ctx context.Context, group string, nodes []*davNode) error {
	if d.gateway.cfg.Sealed == nil {
		return nil
	}
	own := 0
	for _, p := range d.gateway.cfg.Sealed.Listed(ctx, group) { // the others keep their sealed names
		i := slices.IndexFunc(nodes, func(n *davNode) bool { return n.name == string(p.Sealed.Pin) })
		if i < 0 {
			continue
		}
		nodes[i] = contentNode(share.MeantOf(p), cmp.Or(p.Sealed.Head.Original.Modified, p.Sealed.Head.Made))
		if p.Sealed.Own {
			nodes[own], nodes[i] = nodes[i], nodes[own]
			own++
		}
	}
	for _, n := range nodes {
		isSealed := n.dir && sealed.IsSealed(n.name)
		if isSealed && !d.gateway.cfg.Sealed.IsKnownForOthers(ctx, share.Indexed{Group: group, Name: n.meant.Name, ID: n.meant.ID}) {
			return fault.Errorf(fault.Failed, "the drive can't list this group, because the pin %s can't be opened now: see p2pshare pins", n.name)
		}
	}
	return nil
}

// listPins stops when it has more than pinNamesMax entries. If this peer has only a part of the list, it returns that part
// and an error.
func (d *drive) listPins(ctx context.Context, c *coord.Client, o coord.ReadOptions) (nodes []*davNode, err error) {
	ctx, cancel := context.WithTimeout(ctx, pinsTimeout)
	defer cancel()
	for page, err := range c.PinPages(ctx, o) {
		if err != nil {
			return nil, err
		}
		for _, p := range page.Pins {
			var holders []peer.AddrInfo
			for _, c := range p.Copies {
				if id, err := peer.Decode(string(c)); err == nil && id != d.gateway.cfg.Node.ID() {
					holders = append(holders, peer.AddrInfo{ID: id})
				}
			}
			kind := share.KindFile
			if p.Kind == coord.KindDir {
				kind = share.KindDir
			}
			for i, text := range p.Names {
				if name, err := share.ParseName(text); err == nil {
					original := p.Source.OriginalOf(name)
					dates := report.Dates{List: original.Attrs, Time: cmp.Or(original.Modified, p.DateOf(i))}
					nodes = append(nodes, contentNode(share.NewMeant(name, p.ID, kind, p.Size, holders...).WithDates(dates), dates.Time))
				}
			}
		}
		if page.Cut {
			return nodes, fault.Errorf(fault.Failed, "the group does not answer, and this device has only stored a part of its list")
		}
		if len(nodes) > pinNamesMax {
			break
		}
	}
	return nodes, nil
}

// withCacheAndTimeout returns a function that calls list with the timeout listTimeout, and caches the result.
func (d *drive) withCacheAndTimeout(key string, list dirLister) dirLister {
	return func(ctx context.Context) (*davDir, error) {
		return d.lists.getOrLoad(key, func() (*davDir, error) {
			limited, cancel := context.WithTimeout(ctx, listTimeout)
			defer cancel()
			dir, err := list(limited)
			return dir, cmp.Or(err, ctx.Err()) // a client that leaves must not cut the list for others
		})
	}
}
