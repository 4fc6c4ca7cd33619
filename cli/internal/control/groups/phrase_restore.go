package groups

import (
	"context"
	"net/http"
	"path/filepath"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/seal"
)

// PathPhraseRestore is the path of the operation that restores sealed files with their recovery phrase.
const PathPhraseRestore = PathPhrase + "/restore"

// RestoreRequest is the body of POST /recovery-phrase/restore.
type RestoreRequest struct {
	// The text of a recovery file, or the twelve words and the links of groups. Without a link, the groups of this peer are
	// asked. The text is neither stored nor logged.
	Text string `json:"text"`
	Dir  string `json:"dir"` // absolute path of the directory to save in; what has other content there stays, and the restored one gets a number

	At  time.Time `json:"at,omitzero"`   // restore the versions of this time; left out: the newest ones
	Pin string    `json:"pin,omitempty"` // restore only the pin with this name in GET /pins; left out: all

	Group string `json:"group,omitempty"` // local name or ID of the only group to ask; the links in the text are then ignored
}

// NotRestored reports a file, a directory or a group that could not be restored. The restore continues.
type NotRestored struct {
	Name  share.Name   `json:"name,omitempty"`  // name of the file or directory; left out: unknown; untrusted text: escape it before showing
	Error *fault.Error `json:"error,omitempty"` // reason of the failure
}

// Restored is the last event of POST /recovery-phrase/restore. Before it, each saved file or directory has an event "done".
type Restored struct {
	Failed []NotRestored `json:"failed,omitempty"` // what could not be restored
}

func (*Restored) Event() string { return "restored" }

// SealedRestore is a RestoreRequest that was checked.
type SealedRestore struct {
	Phrase seal.Recovery
	Links  []coord.Link
	Dir    string
	At     time.Time
	Pin    share.Name
}

// RestoreFunc saves all sealed files of a phrase. It sends the progress, and an api.Done for each saved file or directory.
type RestoreFunc func(ctx context.Context, req SealedRestore, send func(api.Event)) ([]NotRestored, error)

// restoreWithPhrase answers POST /recovery-phrase/restore.
func (s *Server) restoreWithPhrase(r *http.Request, req RestoreRequest, out *api.Stream) (api.Event, error) {
	c, err := s.requireCoord()
	if err != nil {
		return nil, err
	}
	if !filepath.IsAbs(req.Dir) {
		return nil, fault.Errorf(fault.Usage, "%s is not an absolute path", osfile.Quote(req.Dir))
	}
	words, texts := SplitRecoveryFile(req.Text)
	phrase, err := parsePhrase(words)
	if err != nil {
		return nil, err
	}
	links, err := findLinksToRestoreFrom(r.Context(), c, req.Group, texts)
	if err != nil {
		return nil, err
	}
	if s.cfg.RestoreSealed == nil {
		return nil, fault.Errorf(fault.Refused, "this program can't restore encrypted files").WithHint("use p2pshare group restore --sealed")
	}
	if !s.restoring.TryLock() {
		return nil, fault.Errorf(fault.Refused, "another restore is running")
	}
	defer s.restoring.Unlock()
	out.Begin(api.ContentTypeLines)
	failed, err := s.cfg.RestoreSealed(r.Context(), SealedRestore{phrase, links, req.Dir, req.At, share.Name(req.Pin)}, out.Send)
	return &Restored{Failed: failed}, err
}

// findLinksToRestoreFrom returns the link of the named group, else the links that the user has given, else those of this peer's groups.
func findLinksToRestoreFrom(ctx context.Context, c *coord.Coord, group string, texts []string) (links []coord.Link, _ error) {
	if group != "" {
		g, err := pickKnownGroup(c, group)
		if err != nil {
			return nil, err
		}
		link, err := c.Client(g.ID).Link(ctx)
		return []coord.Link{link}, err
	}

	for _, text := range texts {
		link, err := coord.ParseLink(text)
		if err != nil {
			return nil, fault.Errorf(fault.Usage, "%s", fault.OneLine(err.Error())).WithKey("restore.bad_link", nil)
		}
		links = append(links, link)
	}
	if len(links) > 0 {
		return links, nil
	}
	for _, k := range c.Known() {
		link, err := c.Client(k.ID).Link(ctx)
		if err != nil {
			return nil, err
		}
		links = append(links, link)
	}
	if len(links) == 0 {
		return nil, fault.Errorf(fault.Usage, "the 12 words alone do not say where your files are: the link of the group is missing").
			WithKey("restore.no_link", nil)
	}
	return links, nil
}
