package gateway

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"net/http"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord"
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
	// listCacheTime is the cache time for the listings of other peers and groups, because file managers list
	// the same directory several times in a row.
	listCacheTime = 5 * time.Second
	// driveShares limits the number of listed shares of another peer, and driveNames the number of entries of
	// any directory.
	driveShares = 1000
	driveNames  = 100_000
	listTimeout = 15 * time.Second
	// pinsTimeout is how long to wait for a group that is electing a leader, which takes about a second.
	// After that, the pins that this peer knows are listed.
	pinsTimeout = 4 * time.Second
	// dirCacheMax limits the number of cached entries of shared directories, at some 400 bytes each.
	// dirCacheTime is how long they are cached after the last listing. Without this cache, copying a
	// directory would list it again for each file.
	dirCacheMax  = 20_000
	dirCacheTime = time.Minute
)

// drive serves the WebDAV tree at /dav. Its methods are safe for concurrent use.
type drive struct {
	gateway *Gateway
	base    string              // URL path of the root
	lists   cache[[]*driveNode] // listings of peers and groups, by path

	mu   sync.Mutex
	dirs map[string]*driveDir // guarded by mu: cached listings of shared directories, by path and content ID; they never become outdated
	last *time.Timer          // guarded by mu: timer that clears dirs if cacheDir was not called for dirCacheTime
}

type driveNode struct {
	name string
	dir  bool
	size int64
	at   time.Time // zero if unknown
	// single is true for a file that is not in a shared directory. Its modification time is read only when it
	// is needed.
	single bool
	// meant identifies the file or shared directory. It is empty for the drive's own directories, such as
	// /dav/lan, whose entries come from the function list.
	meant share.Meant
	list  func(context.Context) ([]*driveNode, error)
}

func newDrive(g *Gateway) *drive {
	return &drive{gateway: g, base: drivePath, lists: cache[[]*driveNode]{max: 64, time: listCacheTime}}
}

// IsDrive reports whether a request is for the WebDAV drive. Windows first sends OPTIONS and PROPFIND for the root of
// the server, and connects no drive unless the answers are those of a WebDAV server.
func IsDrive(r *http.Request) bool {
	return r.URL.Path == "/" && (r.Method == http.MethodOptions || r.Method == "PROPFIND") || r.URL.Path == drivePath || strings.HasPrefix(r.URL.Path, drivePath+"/")
}

const (
	driveMethods    = "OPTIONS, GET, HEAD, PROPFIND"
	driveDirMethods = "OPTIONS, PROPFIND"
)

func (d *drive) requestPath(r *http.Request) string {
	return path.Clean("/" + strings.TrimPrefix(r.URL.Path, d.base))
}

func (d *drive) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	d.gateway.serveWithinLimit(w, r, func() error { return d.serveMethod(w, r) })
}

func (d *drive) serveMethod(w http.ResponseWriter, r *http.Request) error {
	h := w.Header()
	switch r.Method {
	case http.MethodOptions:
		h.Set("DAV", "1") // WebDAV class 1, without locks
		h.Set("MS-Author-Via", "DAV")
		h.Set("Allow", driveMethods)
	case http.MethodGet, http.MethodHead:
		return d.serveGet(w, r)
	case "PROPFIND":
		d.servePropfind(w, r, d.rootNode())
	case http.MethodPut, http.MethodPost, http.MethodPatch, http.MethodDelete, "MKCOL", "COPY", "MOVE", "PROPPATCH", "LOCK", "UNLOCK":
		// Status 405 would be wrong, because the response to MKCOL would then mean that the directory exists.
		// Source: RFC 4918, section 9.3.1.
		d.gateway.serveMessage(w, r, http.StatusForbidden, "the drive is read-only")
	default:
		h.Set("Allow", driveMethods)
		d.gateway.serveMessage(w, r, http.StatusMethodNotAllowed, "the drive does not support this method")
	}
	return nil
}

func (d *drive) serveGet(w http.ResponseWriter, r *http.Request) error {
	n, err := d.findNode(r.Context(), d.rootNode(), d.requestPath(r))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		d.gateway.serveMessage(w, r, http.StatusNotFound, "there is no such file in the drive")
	case err != nil:
		return err
	case n.dir:
		w.Header().Set("Allow", driveDirMethods)
		d.gateway.serveMessage(w, r, http.StatusMethodNotAllowed, "this is a folder: a WebDAV client lists it")
	default:
		w.Header().Set("Cache-Control", "no-cache")
		return d.gateway.serveContent(w, r, n.meant, d.gateway.openOptions())
	}
	return nil
}

func (d *drive) rootNode() *driveNode {
	top := []*driveNode{
		{name: "shares", dir: true, list: d.listShares},
		{name: "lan", dir: true, list: d.listNeighbors},
		{name: "group", dir: true, list: d.listGroups},
		{name: "publishers", dir: true, list: d.listPublishers},
	}
	return newRootNode(top, time.Time{})
}

func newRootNode(children []*driveNode, at time.Time) *driveNode {
	return &driveNode{name: "/", dir: true, at: at, list: func(context.Context) ([]*driveNode, error) { return children, nil }}
}

func contentNode(m share.Meant, at time.Time) *driveNode {
	return &driveNode{name: string(cmp.Or(m.Name, share.Name(m.ID.Hex()))), dir: m.Kind == share.KindDir, size: max(0, m.Size), at: at, meant: m}
}

func (d *drive) listShares(ctx context.Context) (nodes []*driveNode, err error) {
	for s, err := range d.gateway.cfg.Library.List(ctx) {
		if err != nil {
			return nil, err
		}
		if s.State == share.StateShared && len(nodes) < driveNames {
			n := contentNode(share.NewMeant(s.Name, s.ID, s.Kind, s.Size), s.Added)
			n.single = !n.dir
			nodes = append(nodes, n)
		}
	}
	return nodes, nil
}

func (d *drive) listNeighbors(context.Context) (nodes []*driveNode, err error) {
	for _, n := range d.gateway.cfg.Node.Neighbors() {
		id := n.ID.String()
		name := id
		if n.Alias != "" {
			name = n.Alias + " " + id[len(id)-8:]
		}
		nodes = append(nodes, &driveNode{name: name, dir: true, at: n.First,
			list: d.withCacheAndTimeout("lan/"+id, d.newPeerShareLister(peer.AddrInfo{ID: n.ID, Addrs: n.Addrs}))})
	}
	return nodes, nil
}

func (d *drive) listPublishers(context.Context) (nodes []*driveNode, err error) {
	trust, err := d.gateway.cfg.Library.Trust()
	for _, f := range trust.Friends {
		nodes = append(nodes, &driveNode{name: string(f.Name), dir: true, at: f.Since,
			list: d.withCacheAndTimeout("publishers/"+f.Peer.String(), d.newPeerShareLister(peer.AddrInfo{ID: f.Peer}))})
	}
	return nodes, err
}

func (d *drive) newPeerShareLister(p peer.AddrInfo) func(context.Context) ([]*driveNode, error) {
	return func(ctx context.Context) (nodes []*driveNode, err error) {
		shared, err := d.gateway.cfg.Library.SharesOf(ctx, p, driveShares)
		for _, s := range shared.First {
			nodes = append(nodes, contentNode(share.NewMeant(s.Name, s.ID, s.Kind, s.Size, p).WithDates(s.Dates), s.Dates.Time))
		}
		if len(nodes) > 0 {
			err = nil // show the shares that were received before the error
		}
		return nodes, err
	}
}

func (d *drive) listGroups(context.Context) (nodes []*driveNode, err error) {
	if d.gateway.cfg.Coord == nil {
		return nil, nil
	}
	for _, g := range d.gateway.cfg.Coord.Known() {
		nodes = append(nodes, &driveNode{name: g.Name, dir: true, list: d.withCacheAndTimeout("group/"+g.Name, func(ctx context.Context) ([]*driveNode, error) {
			nodes, err := d.listPins(ctx, d.gateway.cfg.Coord.Client(g.ID), coord.ReadOptions{})
			if err != nil {
				nodes, err = d.listPins(ctx, d.gateway.cfg.Coord.Client(g.ID), coord.ReadOptions{Stale: true})
			}
			d.unsealPins(ctx, g.Name, nodes)
			return nodes, err
		})})
	}
	return nodes, nil
}

// unsealPins replaces each sealed pin in nodes by its plain file or directory, if this peer can open the pin. The pins of
// this peer's owner move to the front, so that they keep their names if another pin has the same name.
func (d *drive) unsealPins(ctx context.Context, group string, nodes []*driveNode) {
	if d.gateway.cfg.Sealed == nil {
		return
	}
	own := 0
	for _, p := range d.gateway.cfg.Sealed.Listed(ctx, group) { // the others keep their sealed names
		i := slices.IndexFunc(nodes, func(n *driveNode) bool { return n.name == string(p.Sealed.Pin) })
		if i < 0 {
			continue
		}
		nodes[i] = contentNode(share.MeantOf(p), cmp.Or(p.Sealed.Head.Original.Modified, p.Sealed.Head.Made))
		if p.Sealed.Own {
			nodes[own], nodes[i] = nodes[i], nodes[own]
			own++
		}
	}
}

func (d *drive) listPins(ctx context.Context, c *coord.Client, o coord.ReadOptions) (nodes []*driveNode, err error) {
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
				if name, err := share.ParseName(text); err == nil && len(nodes) < driveNames {
					original := p.Source.OriginalOf(name)
					dates := report.Dates{List: original.Attrs, Time: cmp.Or(original.Modified, p.DateOf(i))}
					nodes = append(nodes, contentNode(share.NewMeant(name, p.ID, kind, p.Size, holders...).WithDates(dates), dates.Time))
				}
			}
		}
	}
	return nodes, nil
}

// withCacheAndTimeout returns a function that calls list with the timeout listTimeout, and caches the result for
// listCacheTime.
func (d *drive) withCacheAndTimeout(key string, list func(context.Context) ([]*driveNode, error)) func(context.Context) ([]*driveNode, error) {
	return func(ctx context.Context) ([]*driveNode, error) {
		return d.lists.getOrLoad(key, func() ([]*driveNode, error) {
			ctx, cancel := context.WithTimeout(ctx, listTimeout)
			defer cancel()
			return list(ctx)
		})
	}
}

func (d *drive) findNode(ctx context.Context, root *driveNode, at string) (*driveNode, error) {
	n, above := root, "/"
	for part := range strings.SplitSeq(strings.Trim(at, "/"), "/") {
		if part == "" {
			continue
		}
		if !n.dir {
			return nil, fs.ErrNotExist
		}
		dir, err := d.listDirCached(ctx, above, n)
		if err != nil {
			return nil, err
		}
		if n = dir.byName[part]; n == nil {
			return nil, fs.ErrNotExist
		}
		above = path.Join(above, part)
	}
	return n, nil
}

// listDirCached lists a directory of the drive. Listings of shared directories are cached by their path in the drive and
// their content ID.
func (d *drive) listDirCached(ctx context.Context, at string, n *driveNode) (*driveDir, error) {
	if n.list != nil {
		nodes, err := n.list(ctx)
		return newDriveDir(nodes), err
	}
	key := at + "\x00" + n.meant.ID.Hex()
	if dir := d.cachedDir(key); dir != nil {
		return dir, nil
	}
	nodes, err := d.listSharedDir(ctx, n)
	if err != nil {
		return nil, err
	}
	dir := newDriveDir(nodes)
	d.cacheDir(key, dir)
	return dir, nil
}

// listSharedDir lists a shared directory.
func (d *drive) listSharedDir(ctx context.Context, n *driveNode) (nodes []*driveNode, err error) {
	timeOf, end := d.gateway.cfg.Library.FetchTimes(ctx, n.meant)
	defer end()
	err = forEachChild(d.gateway.cfg.Library.ReadChildren(ctx, n.meant, d.gateway.openOptions()), n.meant.Path, func(e dirRow) bool {
		child := &driveNode{name: e.name, dir: e.dir, size: e.entry.Size, at: n.at}
		if e.dir {
			child.meant = n.meant
			child.meant.Path, child.meant.Name = e.path, share.Name(e.name)
		} else {
			child.meant = n.meant.Within(e.entry)
			child.at = cmp.Or(timeOf(e.path), n.at)
		}
		nodes = append(nodes, child)
		return len(nodes) < driveNames
	})
	return nodes, err
}

// driveDir is the listing of a directory, with unique names that are valid in WebDAV.
type driveDir struct {
	names  []string // sorted
	byName map[string]*driveNode
}

// sanitizeDAVName replaces characters that are not allowed in paths or XML. Names of shares contain none of them, but
// the aliases of peers may.
func sanitizeDAVName(s string) string {
	s = strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f || r == '/' || r == '\\' || r >= 0xfffe && r <= 0xffff || r == 0xfffd {
			return '_'
		}
		return r
	}, strings.ToValidUTF8(s, "_"))
	if s == "" || s == "." || s == ".." {
		return strings.Repeat("_", max(1, len(s)))
	}
	return s
}

func newDriveDir(nodes []*driveNode) *driveDir {
	d := &driveDir{byName: make(map[string]*driveNode, len(nodes))}
	for _, n := range nodes {
		name := sanitizeDAVName(n.name)
		for i := 1; d.byName[name] != nil; i++ {
			ext := path.Ext(n.name)
			name = sanitizeDAVName(strings.TrimSuffix(n.name, ext) + " (" + strconv.Itoa(i) + ")" + ext)
		}
		d.byName[name] = n
		d.names = append(d.names, name)
	}
	slices.Sort(d.names)
	return d
}

func (d *drive) cachedDir(key string) *driveDir {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.dirs[key]
}

// cacheDir caches a directory for dirCacheTime. If the cache would become too large, it first removes all
// other directories.
func (d *drive) cacheDir(key string, dir *driveDir) {
	if len(dir.names) > dirCacheMax {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	names := len(dir.names)
	for _, other := range d.dirs {
		names += len(other.names) + 1
	}
	if d.dirs == nil || names > dirCacheMax {
		d.dirs = map[string]*driveDir{}
	}
	d.dirs[key] = dir
	if d.last != nil {
		d.last.Stop()
	}
	d.last = time.AfterFunc(dirCacheTime, func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.dirs = nil
	})
}
