package gateway

import (
	"context"
	"net/http"
	"path"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/names"
)

// Tree is what a link serves by WebDAV, at the root of its server. Its functions get clean paths without slashes at their ends.
type Tree struct {
	// Items returns the entries of the root for a request of a path. Their names must differ. If the only item is a
	// directory, it is the root itself. Items without a time have Config.Made.
	Items func(at string) []share.Meant
	// DownloadRoot answers GET and HEAD for the root, and Download for everything else.
	DownloadRoot http.HandlerFunc
	Download     func(http.ResponseWriter, *http.Request, Found)
	// Upload answers PUT.
	Upload func(w http.ResponseWriter, r *http.Request, at string)
}

// Found is an item of a link, or an entry in one.
type Found struct {
	Position int // of Item among the items
	Item     share.Meant
	Path     string // of Entry in the listing of Item; empty: Entry is the item itself
	Entry    share.Meant
}

// AnswerDAV answers a WebDAV request for t with the handler of the drive.
func (g *Gateway) AnswerDAV(w http.ResponseWriter, r *http.Request, t Tree) {
	var items []share.Meant
	d := davHandler{gateway: g, upload: t.Upload, refusal: "a link can't make folders, and can't change or delete files"}
	d.root = func(at string) *davNode {
		items = t.Items(at)
		return g.newItemsNode(items)
	}
	d.download = func(w http.ResponseWriter, r *http.Request, at string, n *davNode) error {
		if at == "" {
			t.DownloadRoot(w, r)
		} else {
			t.Download(w, r, locateEntry(items, at, n.meant))
		}
		return nil
	}
	d.ServeHTTP(w, r)
}

func isOneDir(items []share.Meant) bool { return len(items) == 1 && items[0].Kind == share.KindDir }

// findItem returns the position of the item with a name, or -1.
func findItem(items []share.Meant, name string) int {
	return slices.IndexFunc(items, func(m share.Meant) bool { return string(m.Name) == name })
}

func (g *Gateway) newItemsNode(items []share.Meant) *davNode {
	if isOneDir(items) {
		return contentNode(items[0], g.cfg.Made)
	}
	root := &davNode{dir: true, at: g.cfg.Made}
	root.list = func(context.Context) (*davDir, error) {
		var nodes []*davNode
		for _, m := range items {
			nodes = append(nodes, g.newDatedNode(m, g.cfg.Made))
		}
		return newDAVDir(nodes), nil
	}
	root.find = func(_ context.Context, name string) (*davNode, error) {
		position := findItem(items, name)
		if position < 0 {
			return nil, errNoEntry
		}
		return g.newDatedNode(items[position], g.cfg.Made), nil
	}
	return root
}

// locateEntry describes an entry that was found at a path below the root.
func locateEntry(items []share.Meant, at string, entry share.Meant) Found {
	found := Found{Entry: entry}
	if !isOneDir(items) {
		name, inside, _ := strings.Cut(at, "/")
		found.Position = findItem(items, name)
		at = inside
	}
	found.Item = items[found.Position]
	if at != "" {
		found.Path = names.Normalize(path.Join(string(found.Item.Path), at))
	}
	return found
}
