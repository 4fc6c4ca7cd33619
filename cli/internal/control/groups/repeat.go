package groups

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/finding"
	"github.com/p2pshare/p2pshare/cli/internal/control/repeating"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
)

// This file has the requests about repeated pins, and what screens show of them. repeat_run.go has their runs.

// PathRepeatedPins is the route of the pins that this device repeats.
const PathRepeatedPins = PathPins + "/repeated"

// EveryMin is the shortest span of a repeated pin.
const EveryMin = repeating.SpanMin

// Repeating describes a path that this device pins again in each span.
type Repeating struct {
	Group  string    `json:"group,omitempty"`  // local name of the group; left out: this device is no longer in it
	Path   string    `json:"path"`             // absolute path on this machine
	Every  float64   `json:"every_s"`          // seconds of one span
	Sealed bool      `json:"sealed,omitempty"` // true: the versions are encrypted
	SafeAt time.Time `json:"safe_at,omitzero"` // time at which a run last found its version on another device; left out: none has

	Findings []api.Finding `json:"findings,omitempty"` // only in lists of pins: what GET /doctor reports about the repetition
}

// RepeatBegun is the event that a repetition has begun.
type RepeatBegun struct{ Repeating }

// EndedRepeats lists the pins that are no longer repeated.
type EndedRepeats struct {
	Ended []Repeating `json:"ended"` // their names stay pinned
}

// RepeatsEnded is the answer of DELETE /pins/repeated.
type RepeatsEnded struct{ EndedRepeats }

// EndRepeatRequest is the body of DELETE /pins/repeated.
type EndRepeatRequest struct {
	Group string `json:"group,omitempty"` // local name or ID of the group; left out: all groups
	Path  string `json:"path"`            // absolute path, which need not exist any more
}

func (*RepeatBegun) Event() string  { return "repeating" }
func (*RepeatsEnded) Event() string { return "repeats_ended" }

func (s *Server) describeRepeat(j repeating.Job) Repeating {
	r := Repeating{Path: j.Path, Every: j.Span.Seconds(), Sealed: j.Version.IsSealed, SafeAt: j.SafeAt}
	if g, err := s.findGroupOfJob(j); err == nil {
		r.Group = g.Name
	}
	return r
}

func (s *Server) findGroupOfJob(j repeating.Job) (coord.Known, error) {
	if s.cfg.Coord == nil {
		return coord.Known{}, coord.ErrNoGroup
	}
	return s.cfg.Coord.FindKnown(j.Group)
}

// checkEvery refuses a request whose repetition could not work.
func (r PinRequest) checkEvery() error {
	switch {
	case r.Every == 0:
		return nil
	case r.Every < EveryMin.Seconds() || r.Every > api.TimeoutMax.Seconds():
		return fault.Errorf(fault.Usage, "--every takes a span from an hour to a year, such as 1d, or never")
	case !r.Expires.IsZero():
		return fault.Errorf(fault.Usage, "--every and --expire exclude each other").WithHint("a name expires with all its versions, so leave out --expire")
	case r.findLocalPath() == "":
		return fault.Errorf(fault.Usage, "--every needs a file or folder on this device, and %q is none", share.Escape(r.What)).WithHint("check its path")
	}
	return nil
}

// recordForRepeats is called as soon as the group has the pin of a path. It begins its repetition if the request asks for that. It
// returns a note for the user about the name.
func (s *Server) recordForRepeats(g coord.Known, req PinRequest, done *Pinned, out *api.Stream) (note string, _ error) {
	if done.Path == "" {
		return "", nil
	}
	key := repeating.Key{Group: g.ID.String(), Path: done.Path}
	before, isRepeated := s.findRepeat(g, done.Path)
	if isRepeated {
		key = before.Key
	}

	version := repeating.Version{Name: done.Name, ID: done.ID, Index: done.Index, Plain: done.ID}
	isChosen := req.named.Reason == report.NameIsAsked || req.named.Reason == report.NameIsOwn
	version.IsNameSettled = !isRepeated || before.IsUnpinned || before.Version.IsNameSettled || isChosen
	if done.Sealed != nil {
		version.Plain = done.Sealed.ID
		version.IsSealed = true
		version.PlainName = string(done.Sealed.Name)
	}

	warnings := listRunWarnings(done)
	if req.isRepeated && req.named.Reason == report.NameIsOwn {
		warnings = append(warnings, req.named.Note)
	}

	if req.Every == 0 {
		s.repeats.RecordPin(key, version, warnings)
	} else {
		span := time.Duration(req.Every * float64(time.Second))
		if err := s.repeats.Begin(key, span, version, warnings); err != nil {
			return "", fmt.Errorf("pinned, but it will not be repeated: %w", err)
		}
		out.Begin(api.ContentTypeLines)
		out.Send(&RepeatBegun{Repeating{Group: g.Name, Path: key.Path, Every: req.Every, Sealed: version.IsSealed}})
	}

	before.Key = key
	return joinNotes(req.named.Note, s.handOverName(g, req.named, done.Name, before)), nil
}

// listRunWarnings returns what the command pin warns of, for a run that no person watches.
func listRunWarnings(done *Pinned) (warnings []string) {
	unread := api.Problems{First: done.Problems, Count: done.LeftOut}
	if done.Sealed != nil {
		unread = done.Sealed.Problems
	}
	if unread.Count > 0 {
		text := "files are not pinned as they are"
		if len(unread.First) > 0 {
			text = fmt.Sprintf("%s (%d): %s", text, unread.Count, unread.First[0])
		}
		warnings = append(warnings, fault.OneLine(text))
	}

	if done.Sealed != nil && done.Sealed.Ungranted != "" {
		warnings = append(warnings, fmt.Sprintf("the recovery phrase can't restore it until an admin runs p2pshare group grant %s reader", done.Sealed.Ungranted))
	}
	return warnings
}

// endRepeat answers DELETE /pins/repeated.
func (s *Server) endRepeat(_ *http.Request, req EndRepeatRequest) (api.Event, error) {
	if !filepath.IsAbs(req.Path) {
		return nil, fault.Errorf(fault.Usage, "path must be absolute").OfKind("relative_path")
	}
	group := ""
	if req.Group != "" {
		_, g, err := s.findKnownGroup(req.Group)
		if err != nil {
			return nil, err
		}
		group = g.ID.String()
	}

	ended, err := s.endRepeats(func(j repeating.Job) bool {
		return (group == "" || j.Group == group) && share.IsSamePlace(j.Path, req.Path)
	})
	if err == nil && len(ended) == 0 {
		return nil, fault.Errorf(fault.NotFound, "this device does not repeat a pin of %s", share.Escape(req.Path)).
			WithHint("p2pshare pins shows the paths that it repeats")
	}
	return &RepeatsEnded{EndedRepeats{ended}}, err
}

func (s *Server) endRepeats(matches func(repeating.Job) bool) (ended []Repeating, _ error) {
	jobs, err := s.repeats.End(matches)
	for _, j := range jobs {
		ended = append(ended, s.describeRepeat(j))
	}
	return ended, err
}

// endRepeatsOfGroup ignores an error, because the next run then finds that the group is gone.
func (s *Server) endRepeatsOfGroup(id coord.GroupID, done *GroupDone) {
	ended, _ := s.endRepeats(func(j repeating.Job) bool { return j.Group == id.String() })
	if len(ended) > 0 {
		done.Repeats = &EndedRepeats{ended}
	}
}

// endRepeatsOfUnpinned is called after an unpin, which may have removed any number of names. If the group does not answer, the next run
// notices that.
func (s *Server) endRepeatsOfUnpinned(ctx context.Context, g coord.Known) ([]Repeating, error) {
	return s.endRepeats(func(j repeating.Job) bool {
		if j.Group != g.ID.String() {
			return false
		}
		_, err := s.resolveNameOfJob(ctx, g, j)
		return errors.Is(err, coord.ErrNotFound) && !j.IsUnpinned
	})
}

// listRepeatsByName returns the repetitions in a group by the lookup forms of their names.
func (s *Server) listRepeatsByName(g coord.Known) map[string]*Repeating {
	byName := map[string]*Repeating{}
	for _, j := range s.repeats.Jobs() {
		if j.Group == g.ID.String() && !j.IsUnpinned {
			r := s.describeRepeat(j)
			r.Findings = s.examineRepeat(j)
			byName[share.Name(j.Version.Name).Lookup()] = &r
		}
	}
	return byName
}

// ExamineRepeats returns the findings about repeated pins. It needs no network.
func (s *Server) ExamineRepeats() (findings []api.Finding) {
	if err := s.repeats.Err(); err != nil && s.cfg.Home != "" {
		findings = append(findings, finding.RepeatsUnreadable.Because(finding.Cause{Text: fault.OneLine(err.Error())}).Report(nil))
	}

	for _, j := range s.repeats.Jobs() {
		findings = append(findings, s.examineRepeat(j)...)
	}
	return findings
}

// examineRepeat returns the worst finding first.
func (s *Server) examineRepeat(j repeating.Job) (findings []api.Finding) {
	values := share.Values{"path": j.Path, "typed": fault.QuoteForShell(j.Path), "again": formatPinAgain(j)}
	report := func(kind finding.Kind, cause string) {
		findings = append(findings, kind.About(share.Escape(j.Path)).Because(finding.Cause{Text: cause}).Report(values))
	}

	if j.IsUnpinned {
		report(finding.RepeatUnpinned, "")
		return findings
	}
	if j.IsOverdue(time.Now()) {
		report(finding.RepeatOverdue, s.explainOverdue(j))
	}
	for _, text := range j.Warnings {
		report(finding.RepeatWarned, text)
	}
	return findings
}

func formatPinAgain(j repeating.Job) string {
	return "p2pshare pin " + fault.QuoteForShell(j.Path) + " --replace"
}

func (s *Server) explainOverdue(j repeating.Job) string {
	since := "so far"
	if !j.SafeAt.IsZero() {
		since = "since " + j.SafeAt.Local().Format("2006-01-02 15:04")
	}

	switch {
	case !s.cfg.Serves:
		return since + ": no daemon is running"
	case j.Cause == "":
		return since + ": p2pshare was not running, and is catching up"
	}
	return since + ": " + j.Cause
}

// RepeatAlarms returns the paths whose repeated pins the desktop should report, and a channel that is closed when they may have
// changed.
func (s *Server) RepeatAlarms() (paths []string, changed <-chan struct{}) {
	changed = s.repeats.NextChange()
	for _, j := range s.repeats.Alarms() {
		paths = append(paths, j.Path)
	}
	return paths, changed
}
