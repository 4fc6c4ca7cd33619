package links

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
)

// linkedPath is the local file or directory of a link. It is the link's own record if the user has named a path, and otherwise
// the share that the user has named.
type linkedPath struct {
	records share.Records
	owner   report.Owner // zero for a share
	path    string

	warnings []share.Message // about the files that the link lacks, or should not be expected to have

	mu sync.Mutex // held while the record is renewed or ended
	// watchedID is the last version of a watched share of the path, whose changes the link follows. It is zero if there was none
	// when the link was made. Guarded by mu.
	watchedID content.ID
}

// recordPath gives a link its own record of path.
func (s *Server) recordPath(ctx context.Context, path string) (*linkedPath, share.Share, error) {
	library := s.Cfg.Contents.Library
	p := &linkedPath{records: share.RecordsOf(library), owner: report.Owner{Kind: report.OwnerLink, ID: rand.Text()}, path: library.PathOfShare(path)}
	var made share.Share
	var err error
	if p.findWatchedID().IsZero() {
		made, p.warnings, err = p.records.MakeAndExplain(ctx, p.owner, path, false, nil)
	} else {
		made, err = p.copyWatchedShare(ctx, library)
	}

	p.path = made.Path
	return p, made, err
}

// copyWatchedShare first brings the share up to date, because the user may have saved a file a moment ago.
func (p *linkedPath) copyWatchedShare(ctx context.Context, library *share.Library) (share.Share, error) {
	shared, _, err := library.Refresh(ctx, p.path)
	if err != nil {
		return shared, err
	}

	p.watchedID = shared.ID
	if shared.Kind == share.KindDir {
		text := "the link shows the files of your watched share, also later ones, but no hidden ones"
		omitted, _ := library.OmittedFromShare(ctx, shared.Path) // only this text depends on it
		omitted = slices.DeleteFunc(omitted, report.IsProgramEntry)
		if len(omitted) > 0 {
			text += "; that share leaves out " + share.Escape(strings.Join(omitted, ", "))
		}
		p.warnings = []share.Message{{Text: text}}
	}
	return p.records.CopyShare(ctx, p.owner, p.path)
}

func (p *linkedPath) find() (share.Share, error) { return p.records.Find(p.owner, p.path) }

// findWatchedID returns the zero ID unless the path is a watched share for everybody. Files that arrive for certain people
// are not meant for the guests.
func (p *linkedPath) findWatchedID() content.ID {
	shared, err := p.records.Find(report.Owner{}, p.path)
	isForEverybody := shared.Scope.To == "" && shared.HeldBack == "" && shared.SuspendedBy == ""
	if err == nil && shared.Watched && isForEverybody {
		return shared.ID
	}
	return content.ID{}
}

// findCurrent returns the version to serve now. ok is false if the record can't be read.
func (p *linkedPath) findCurrent() (_ share.Share, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now, err := p.find()
	if err != nil {
		return now, false
	}
	if p.watchedID.IsZero() {
		return now, true
	}
	latest := p.findWatchedID()
	if latest.IsZero() || latest == p.watchedID {
		return now, true
	}
	renewed, err := p.records.CopyShare(context.Background(), p.owner, p.path)
	if _, errOfShare := p.records.Find(report.Owner{}, p.path); errors.Is(errOfShare, share.ErrNotShared) { // rm has come in between
		p.records.End(p.owner, p.path)
	}
	if err != nil { // the next request tries again
		return now, true
	}
	p.watchedID = latest
	return renewed, true
}

// end removes the link's own record. After an error, the next start does.
func (p *linkedPath) end() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.records.End(p.owner, p.path)
}

// warnOfRestrictions names what a new link passes on although it is restricted, and what it leaves out.
func (s *Server) warnOfRestrictions(l *servedLink, out *api.Stream) {
	library := s.Cfg.Contents.Library
	var scope *share.Scope
	var problems []share.Problem
	if l.local != nil {
		restriction, _ := library.FindRestriction(l.path, true)
		scope = &restriction
		recorded, _ := l.local.find() // only warnings depend on the errors here
		problems = recorded.Problems
	} else if len(l.items) > 0 {
		scope, _ = library.WhoMayHave(l.items[0])
	}
	if scope != nil && (scope.To != "" || scope.LANOnly) {
		out.Warn("link.private", "it is for "+api.ScopeText(library, *scope)+", and whoever has this link gets it, too")
	}
	for _, p := range problems {
		out.WarnMessage(p.Warning())
	}
}

// explainFiles names what the folder of a new link lacks, and its private files.
func (l *servedLink) explainFiles(out *api.Stream) {
	if l.local == nil {
		return
	}
	for _, m := range l.local.warnings {
		out.WarnMessage(m)
	}
}

// findShares returns the shares and downloads that a text means, without the records of other commands.
func findShares(library *share.Library, what string) ([]share.Share, error) {
	found, err := library.Lookup(what)
	found = slices.DeleteFunc(found, func(s share.Share) bool { return !s.Owner.IsZero() })
	if err == nil && len(found) == 0 {
		err = share.ErrNotShared
	}
	return found, err
}
