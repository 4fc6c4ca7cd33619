package control

import (
	"context"
	"net/http"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/finding"
	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/control/health"
	"github.com/p2pshare/p2pshare/cli/internal/control/metrics"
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

// doctor adds the findings about shares, folders and groups to those of package health. It owns the cached list for
// the metrics.
type doctor struct {
	home    string
	library *share.Library
	service api.Service
	health  *health.Peer
	groups  *groups.Server
	reach   *reachChecker

	forMetrics *metrics.Findings // Server.Run runs it
}

func newDoctor(cfg Config, checks *health.Peer, groupServer *groups.Server, reach *reachChecker) *doctor {
	d := &doctor{home: cfg.Home, library: cfg.Library, service: cfg.Service, health: checks, groups: groupServer, reach: reach}
	d.forMetrics = metrics.NewFindings(d.listFindingsForMetrics, cfg.Coord)
	return d
}

func (d *doctor) routes() []api.Route {
	return []api.Route{
		api.On("GET", pathDoctor, api.Lists(d.runDoctor)).Listing("findings", ""),
	}
}

// runDoctor answers GET /doctor.
func (d *doctor) runDoctor(r *http.Request) ([]Finding, error) {
	return d.listFindings(r.Context(), health.Probing, func(share.Share) {}), r.Context().Err()
}

// listFindings is the one source of findings. It calls visit for each share, so that a caller need not read their states again.
func (d *doctor) listFindings(ctx context.Context, most health.Effort, visit func(share.Share)) []Finding {
	followed := d.library.ExamineFollowed(ctx)
	return d.health.Examine(ctx, most,
		health.LocalCheck(func() []Finding { return d.examineShares(ctx, most, visit) }),
		health.LocalCheck(d.examineReach),
		health.LocalCheck(func() []Finding { return d.examineFolders(followed) }),
		health.LocalCheck(d.groups.ExamineRepeats),
		health.LocalCheck(func() []Finding { return d.groups.ExamineHidden(ctx) }),
		health.Check{Effort: health.Asking, Run: d.groups.Examine})
}

// listFindingsForMetrics returns the findings of p2pshare status.
func (d *doctor) listFindingsForMetrics(ctx context.Context) []Finding {
	effort := health.Local
	if d.service >= api.ServiceServing {
		effort = health.Asking
	}
	return d.listFindings(ctx, effort, func(share.Share) {})
}

// examineShares reports the shares that are not served as they were added.
func (d *doctor) examineShares(ctx context.Context, most health.Effort, visit func(share.Share)) []Finding {
	var shares health.Shares
	for sh, err := range d.library.ListPage(ctx, share.ListOptions{AcceptRecent: most < health.Probing}) {
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			unreadable := finding.CatalogUnreadable.Because(finding.Cause{Text: fault.OneLine(err.Error())})
			return append(shares.Findings(), unreadable.Report(share.Values{"path": d.home}))
		}
		visit(sh)
		var watch finding.Cause
		if w := describeWatchState(d.library, sh); w != nil && w.Running {
			watch = finding.Cause{Key: w.ProblemKey, Text: w.Problem}
		}
		shares.Add(sh, d.library.StandingOf(sh), watch)
	}
	return shares.Findings()
}

// examineReach returns a finding for the suspended shares, and for each other open question.
func (d *doctor) examineReach() (findings []Finding) {
	limits, _ := d.library.ListReachLimits() // examineShares reports a catalog that can't be read
	for _, q := range limits {
		findings = append(findings, DescribeReachQuestion(q))
	}
	return findings
}

// examineFolders checks the followed and the synced folders.
func (d *doctor) examineFolders(followed []share.Followed) (findings []Finding) {
	if d.service > api.ServiceHome { // a peer without a network has asked no publisher
		findings = examineFollowed(followed)
	}
	for _, f := range followed {
		findings = append(findings, ExamineFollowedFiles(f)...)
	}
	for _, dir := range describeSyncedDirs(d.library, d.reach) {
		findings = append(findings, examineSynced(dir, time.Now())...)
	}
	return findings
}
