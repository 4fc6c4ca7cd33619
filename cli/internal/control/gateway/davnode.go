package gateway

import (
	"cmp"
	"context"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/share"
)

// errNoEntry means that a directory was read, and lacks a name. share.ErrNotFound may also mean that the directory has no
// source, and a synchronizing client must not delete its copy for that.
var errNoEntry = fault.Errorf(fault.NotFound, "there is no such file or folder")

// davNode is a file or directory of a WebDAV tree. It is not changed once a request can see it.
type davNode struct {
	name string
	dir  bool
	at   time.Time // zero if unknown
	// readTime, if set, returns a better time than at, or zero. It is called only when the time is needed.
	readTime func(context.Context) time.Time
	// meant identifies the file or shared directory. It is empty for the tree's own directories, such as
	// /dav/lan, whose entries come from list.
	meant share.Meant
	list  dirLister
	// find, if set, returns one entry of list without the cost of all others.
	find func(ctx context.Context, name string) (*davNode, error)
}

type dirLister func(context.Context) (*davDir, error)

func contentNode(m share.Meant, at time.Time) *davNode {
	return &davNode{name: string(cmp.Or(m.Name, share.Name(m.ID.Hex()))), dir: m.Kind == share.KindDir, at: at, meant: m}
}

// newDatedNode is like contentNode, but a file has the time that its publisher has recorded, if there is one.
func (g *Gateway) newDatedNode(m share.Meant, at time.Time) *davNode {
	n := contentNode(m, at)
	if !n.dir {
		n.readTime = func(ctx context.Context) time.Time {
			timeOf, end := g.cfg.Library.FetchTimes(ctx, m)
			defer end()
			return timeOf("")
		}
	}
	return n
}

func newFixedDirNode(name string, children ...*davNode) *davNode {
	dir := newDAVDir(children)
	return &davNode{name: name, dir: true, list: func(context.Context) (*davDir, error) { return dir, nil }}
}

// findNode returns the entry at a clean path below n, or errNoEntry.
func (g *Gateway) findNode(ctx context.Context, n *davNode, at string) (*davNode, error) {
	switch {
	case at == "":
		return n, nil
	case !n.dir:
		return nil, errNoEntry
	case n.list == nil:
		return g.findInSharedDir(ctx, n, at)
	}
	find := n.find
	if find == nil {
		find = n.list.findEntry
	}
	name, rest, _ := strings.Cut(at, "/")
	child, err := find(ctx, name)
	if err != nil {
		return nil, err
	}
	return g.findNode(ctx, child, rest)
}

func (list dirLister) findEntry(ctx context.Context, name string) (*davNode, error) {
	dir, err := list(ctx)
	switch {
	case err != nil:
		return nil, err
	case dir.byName[name] != nil:
		return dir.byName[name], nil
	case dir.incomplete != nil:
		return nil, dir.incomplete
	}
	return nil, errNoEntry
}

func (g *Gateway) findInSharedDir(ctx context.Context, dir *davNode, at string) (*davNode, error) {
	p, err := share.ParsePath(path.Join(string(dir.meant.Path), at))
	if err != nil { // no listing has such a path
		return nil, errNoEntry
	}
	m, err := g.lookInside(ctx, dir.meant, p)
	if err != nil {
		return nil, err
	}
	return g.newDatedNode(m, dir.at), nil
}

// lookInside is like Library.LookIn, and also bisects the listing. But it returns errNoEntry for a missing path, and for
// a path of the share that is outside the subdirectory dir.
func (g *Gateway) lookInside(ctx context.Context, dir share.Meant, p share.Path) (share.Meant, error) {
	isInside := dir.Path == "" || strings.HasPrefix(string(p)+"/", string(dir.Path)+"/")
	if dir.Kind != share.KindDir || !isInside {
		return share.Meant{}, errNoEntry
	}
	selected := selectSubdir(dir, p)
	for first, err := range g.cfg.Library.ReadMeant(ctx, selected, g.openOptions()) {
		if err == nil && first.Path == p && first.Kind == share.KindFile {
			return dir.Within(first), nil
		}
		return selected, err
	}
	return share.Meant{}, errNoEntry
}

func selectSubdir(dir share.Meant, p share.Path) share.Meant {
	dir.Name = share.Name(path.Base(string(p)))
	dir.Path = p
	dir.Size = -1
	return dir
}

// childWalk calls visit for each entry of a directory, until visit returns false.
type childWalk func(visit func(name string, child *davNode) bool) error

// openChildren returns a walk through all entries of the directory n, or an error if it can't list them all.
func (g *Gateway) openChildren(ctx context.Context, n *davNode) (childWalk, error) {
	if n.list == nil {
		return g.openSharedDir(ctx, n)
	}
	dir, err := n.list(ctx)
	if err != nil {
		return nil, err
	}
	return dir.walkEntries, dir.incomplete
}

// openSharedDir keeps no entries in memory, so a directory may have any size. It reads them once before the walk, so that
// an error can still be sent as a status.
func (g *Gateway) openSharedDir(ctx context.Context, n *davNode) (childWalk, error) {
	entries := g.cfg.Library.ReadChildren(ctx, n.meant, g.openOptions())
	for _, err := range entries {
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return nil, err
		}
	}
	return func(visit func(string, *davNode) bool) error {
		timeOf, end := g.cfg.Library.FetchTimes(ctx, n.meant)
		defer end()
		return forEachChild(entries, n.meant.Path, func(e dirRow) bool {
			if e.dir {
				return visit(e.name, contentNode(selectSubdir(n.meant, e.path), n.at))
			}
			return visit(e.name, contentNode(n.meant.Within(e.entry), cmp.Or(timeOf(e.path), n.at)))
		})
	}, nil
}

// davDir has the entries of one of the tree's own directories, with unique names that are valid in WebDAV.
type davDir struct {
	names  []string // sorted
	byName map[string]*davNode
	// incomplete, if set, is why entries are missing. The others can be opened, but the directory can't be listed.
	incomplete error
}

// newDAVDir gives each name to the first node that has it. Later nodes get a number.
func newDAVDir(nodes []*davNode) *davDir {
	byName := make(map[string]*davNode, len(nodes))
	var repeated []*davNode
	for _, n := range nodes {
		name := sanitizeDAVName(n.name)
		if byName[name] == nil {
			byName[name] = n
		} else {
			repeated = append(repeated, n)
		}
	}
	lastNumber := map[string]int{}
	for _, n := range repeated {
		plain := sanitizeDAVName(n.name)
		ext := path.Ext(plain)
		name := plain
		for byName[name] != nil {
			lastNumber[plain]++
			name = strings.TrimSuffix(plain, ext) + " (" + strconv.Itoa(lastNumber[plain]) + ")" + ext
		}
		byName[name] = n
	}
	return &davDir{names: slices.Sorted(maps.Keys(byName)), byName: byName}
}

func (d *davDir) walkEntries(visit func(string, *davNode) bool) error {
	for _, name := range d.names {
		if !visit(name, d.byName[name]) {
			break
		}
	}
	return nil
}

// sanitizeDAVName replaces characters that are not allowed in paths or XML. Names of shares contain none of them, but
// the aliases of peers may.
func sanitizeDAVName(s string) string {
	s = strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f || r == '/' || r == '\\' || (r >= 0xfffe && r <= 0xffff) {
			return '_'
		}
		return r
	}, strings.ToValidUTF8(s, "_"))
	if s == "" || s == "." || s == ".." {
		return strings.Repeat("_", max(1, len(s)))
	}
	return s
}
