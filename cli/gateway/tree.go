package gateway

import (
	"net/http"
	"time"

	"github.com/p2pshare/p2pshare/share"
)

// Tree lists some files and directories by WebDAV, at the root of a server. Its methods are safe for concurrent use.
type Tree struct{ drive *drive }

// NewTree returns a tree that reads directories through g.
func (g *Gateway) NewTree() *Tree { return &Tree{&drive{gateway: g, base: "/"}} }

// AnswerPropfind answers for a root that contains the items. If the only item is a directory, it is the root itself.
// Items without a time have the time made.
func (t *Tree) AnswerPropfind(w http.ResponseWriter, r *http.Request, items []share.Meant, made time.Time) {
	var nodes []*driveNode
	for _, m := range items {
		n := contentNode(m, made)
		n.single = !n.dir
		nodes = append(nodes, n)
	}
	root := newRootNode(nodes, made)
	if len(nodes) == 1 && nodes[0].dir {
		root = nodes[0]
	}
	t.drive.gateway.serveWithinLimit(w, r, func() error {
		t.drive.servePropfind(w, r, root)
		return nil
	})
}
