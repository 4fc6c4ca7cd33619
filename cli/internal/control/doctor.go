package control

import (
	"context"
	"net/http"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/finding"
	"github.com/p2pshare/p2pshare/cli/internal/control/health"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

// These types are aliases.
type (
	Finding      = api.Finding        // one line of GET /doctor
	FindingState = api.FindingState   // how bad a finding is
	MissingFile  = health.MissingFile // a file that every used data directory has
)

// The values of FindingState.
const (
	OK   = api.OK
	Warn = api.Warn
	Fail = api.Fail
)

// BootstrapChangeRemedy is the remedy for DescribeBootstrapChange.
const BootstrapChangeRemedy = finding.BootstrapChangeRemedy

// DescribeBootstrapChange returns a sentence about a bootstrap peer with an unexpected ID.
func DescribeBootstrapChange(c node.BootstrapChange) string {
	return health.DescribeBootstrapChange(c).Message
}

// FindMissingFiles returns the files that a data directory has lost. Call it before the peer is opened.
func FindMissingFiles(home string) []MissingFile { return health.FindMissingFiles(home) }

// runDoctor answers GET /doctor.
func (s *Server) runDoctor(r *http.Request) ([]Finding, error) {
	return s.listFindings(r.Context(), health.Probing, func(share.Share) {}), r.Context().Err()
}

// listFindings is the one source of findings. It calls visit for each share, so that a caller need not read their states again.
func (s *Server) listFindings(ctx context.Context, most health.Effort, visit func(share.Share)) []Finding {
	followed := s.cfg.Library.ExamineFollowed(ctx)
	return s.health.Examine(ctx, most,
		health.LocalCheck(func() []Finding { return s.examineShares(ctx, most, visit) }),
		health.LocalCheck(s.examineReach),
		health.LocalCheck(func() []Finding { return s.examineFolders(followed) }),
		health.LocalCheck(s.groups.ExamineRepeats),
		health.LocalCheck(func() []Finding { return s.groups.ExamineHidden(ctx) }),
		health.Check{Effort: health.Asking, Run: s.groups.Examine})
}

// examineShares reports the shares that are not served as they were added.
func (s *Server) examineShares(ctx context.Context, most health.Effort, visit func(share.Share)) []Finding {
	var shares health.Shares
	for sh, err := range s.cfg.Library.ListPage(ctx, share.ListOptions{AcceptRecent: most < health.Probing}) {
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			unreadable := finding.CatalogUnreadable.Because(finding.Cause{Text: fault.OneLine(err.Error())})
			return append(shares.Findings(), unreadable.Report(share.Values{"path": s.cfg.Home}))
		}
		visit(sh)
		var watch finding.Cause
		if w := describeWatchState(s.cfg.Library, sh); w != nil && w.Running {
			watch = finding.Cause{Key: w.ProblemKey, Text: w.Problem}
		}
		shares.Add(sh, s.cfg.Library.StandingOf(sh), watch)
	}
	return shares.Findings()
}

// examineFolders checks the followed and the synced folders.
func (s *Server) examineFolders(followed []share.Followed) (findings []Finding) {
	if s.cfg.Service > api.ServiceHome { // a peer without a network has asked no publisher
		findings = examineFollowed(followed)
	}
	for _, f := range followed {
		findings = append(findings, ExamineFollowedFiles(f)...)
	}
	for _, d := range describeSyncedDirs(s.cfg.Library, s.reach) {
		findings = append(findings, examineSynced(d, time.Now())...)
	}
	return findings
}
