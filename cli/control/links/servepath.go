package links

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"os"
	"slices"
	"sync"

	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/node/osfile"
	"github.com/p2pshare/p2pshare/share"
)

// LinkSharesName is the file in the data directory that lists the paths that are shared only because a link
// serves them, as a JSON array. If the peer is killed, the next run reads it to end these shares.
const LinkSharesName = "links.json"

// linkShares has the paths that are shared only for links, with the number of links to each path.
type linkShares struct {
	file  string // absolute path of the file LinkSharesName
	mu    sync.Mutex
	links map[string]int // guarded by mu: number of links by path
}

// savePaths saves the paths in p.links. It ignores errors, because the file is needed only if the peer is killed.
// The caller holds p.mu.
func (p *linkShares) savePaths() {
	if len(p.links) == 0 {
		os.Remove(p.file)
		return
	}
	if text, err := json.Marshal(slices.Sorted(maps.Keys(p.links))); err == nil {
		osfile.WriteFile(p.file, text)
	}
}

// endOldLinkShares ends the shares that this peer created for links before it was killed.
func (s *Server) endOldLinkShares() {
	paths, err := osfile.LoadJSON[[]string](s.forLinks.file, api.BodyMax)
	if err != nil {
		return // the shares that an earlier run made for links remain, but only this peer has access to them
	}
	defer os.Remove(s.forLinks.file)
	for _, path := range paths {
		s.unshareIfOnlyForSelf(path)
	}
}

// shareForLink returns the local file or directory at a path. If it is not shared yet, shareForLink shares it with this peer
// only. Others can then download it through the link, until the function end is called.
func (s *Server) shareForLink(ctx context.Context, path string) (m share.Meant, end func(), err error) {
	end = func() {}
	known, err := s.Cfg.Contents.Library.Lookup(path)
	if err != nil && !errors.Is(err, share.ErrNotShared) {
		return m, end, err
	}
	var now share.Share
	if s.forLinks.addLinkReference(path, len(known) > 0) {
		end = sync.OnceFunc(func() { s.releaseLinkShare(path) })
		now, err = s.Cfg.Contents.Library.Add(ctx, path, share.AddOptions{Scope: share.Scope{To: s.Cfg.Contents.Node.ID()}})
	} else {
		now, _, err = s.Cfg.Contents.Library.Refresh(ctx, path)
	}
	if err != nil {
		end()
		return m, nil, err
	}
	return share.NewMeant(now.Name, now.ID, now.Kind, now.Size), end, nil
}

// addLinkReference records that one more link serves a path. isShared is true if the path is shared already. If it is
// shared for another reason than a link, addLinkReference counts nothing.
func (p *linkShares) addLinkReference(path string, isShared bool) (counted bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if isShared && p.links[path] == 0 {
		return false
	}
	if p.links[path]++; p.links[path] == 1 {
		p.savePaths()
	}
	return true
}

// releaseLinkShare records that a link to a path has ended. After the last link to the path, it stops sharing the
// path, unless the user has shared it in the meantime.
func (s *Server) releaseLinkShare(path string) {
	p := &s.forLinks
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.links[path]--; p.links[path] > 0 {
		return
	}
	s.unshareIfOnlyForSelf(path)
	delete(p.links, path)
	p.savePaths()
}

// unshareIfOnlyForSelf ends the share of a path if only this peer has access to it.
func (s *Server) unshareIfOnlyForSelf(path string) {
	here, err := s.Cfg.Contents.Library.Lookup(path)
	if err != nil || len(here) != 1 || !s.Cfg.Contents.Library.Kept(here[0].Scope) {
		return
	}
	if _, err := s.Cfg.Contents.Library.Remove(context.Background(), path); err != nil {
		s.Cfg.Log.Warn("end what was shared for a link", "path", path, "err", err)
	}
}

// isOnlyForLink reports whether the requested path is shared only because a link serves it.
func (p *linkShares) isOnlyForLink(req ServeLinkRequest) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.links[req.Path] > 0 || p.links[req.What] > 0
}
