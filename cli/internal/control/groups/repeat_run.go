package groups

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/repeating"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// repeatWait limits each question of a repeated pin to its group.
const repeatWait = 15 * time.Second

const noMajorityText = "the group does not answer, because too few of its voters are online"

// repeater is the repeating.Pinner of a Server.
type repeater struct{ *Server }

// runFailure is the text for the user about a run, and what it means for the next one.
type runFailure struct {
	text string
	kind error
}

func (f runFailure) Error() string { return f.text }
func (f runFailure) Unwrap() error { return f.kind }

// Pin does what pin PATH --replace does in a script.
func (s repeater) Pin(ctx context.Context, j repeating.Job) error {
	g, err := s.findGroupOfJob(j)
	if err != nil {
		return repeating.ErrNoGroup
	}
	current, err := s.resolveNameOfJob(ctx, g, j)
	if errors.Is(err, coord.ErrNotFound) {
		return repeating.ErrUnpinned
	}
	if err == nil {
		err = s.checkPathIsThere(j.Path)
	}
	if err != nil {
		return runFailure{explainRunFailure(err), repeating.ErrNotBegun}
	}

	req := PinRequest{Group: j.Group, What: j.Path, Path: j.Path, Replace: true, isRepeated: true}
	if current.ID != j.Version.ID { // a person has changed the name since, and unchanged files must not undo that
		req.except = j.Version.Plain
	}

	_, err = s.findAndPin(ctx, s.cfg.Coord, req, new(api.Stream)) // a Stream without a request sends nothing
	switch {
	case errors.Is(err, coord.ErrUnchanged):
		s.repeats.RecordUnchanged(j)
	case err != nil:
		return runFailure{text: explainRunFailure(err)}
	}
	return nil
}

func (s *Server) resolveNameOfJob(ctx context.Context, g coord.Known, j repeating.Job) (coord.Binding, error) {
	ctx, cancel := context.WithTimeout(ctx, repeatWait)
	defer cancel()
	current, _, err := s.cfg.Coord.Client(g.ID).Resolve(ctx, j.Version.Name, coord.ReadOptions{})
	return current, err
}

// checkPathIsThere comes before the pin, which would take a missing path for the name of a share.
func (s repeater) checkPathIsThere(path string) error {
	if err := s.cfg.Library.CheckMounted(path); err != nil {
		return err
	}
	_, err := os.Stat(path)
	if errors.Is(err, os.ErrNotExist) {
		return errors.New("it is gone, or its disk is not connected")
	}
	return err
}

func explainRunFailure(err error) string {
	if coord.Unavailable(err) || errors.Is(err, context.DeadlineExceeded) {
		return noMajorityText
	}
	return fault.OneLine(fault.Of(err).Message)
}

// LookForCopy believes only a member that answers now.
func (s repeater) LookForCopy(ctx context.Context, j repeating.Job) repeating.Sighting {
	seen := repeating.Sighting{Version: j.Version}
	g, err := s.findGroupOfJob(j)
	if err != nil {
		seen.Cause = repeating.ErrNoGroup.Error()
		return seen
	}

	ctx, cancel := context.WithTimeout(ctx, repeatWait)
	defer cancel()
	cl := s.cfg.Coord.Client(g.ID)
	pins, _, err := cl.PinsOf(ctx, []content.ID{j.Version.ID}, coord.ReadOptions{}, false)
	switch {
	case err != nil:
		seen.Cause = explainRunFailure(err)
		return seen
	case len(pins) == 0:
		return s.lookForReplacedVersion(ctx, cl, j.Version)
	}

	holdings := cl.Holdings(ctx, pins)[j.Version.ID]
	for member, x := range holdings {
		seen.IsSafe = seen.IsSafe || (!s.isSelf(member) && x.Verified != 0 && !x.AwaitsAttrs)
		if x.Fetching {
			seen.Copied += x.Done
		}
	}
	if !seen.IsSafe {
		seen.Cause = s.explainMissingCopy(pins[0], holdings, seen.Copied > 0)
		return seen
	}

	versions, _ := cl.Versions(ctx, share.Name(j.Version.Name)) // only a warning depends on them
	seen.IsSafe = !versions.IsMakingRoom
	if count := len(versions.Displaced); count > 0 {
		seen.Warning = fmt.Sprintf("earlier versions were deleted to make room for it (%d)", count)
	}
	if j.Version.IsSealed {
		s.RemoveStaged(ctx) // what members still need stays until the next run
	}
	return seen
}

// lookForReplacedVersion is LookForCopy for a version that is not pinned any more.
func (s repeater) lookForReplacedVersion(ctx context.Context, cl *coord.Client, v repeating.Version) repeating.Sighting {
	seen := repeating.Sighting{Version: v, Cause: "its last version was removed or replaced, and no other device that is online has it"}
	versions, _ := cl.Versions(ctx, share.Name(v.Name)) // after an error, there are none

	isKnown := false
	for _, one := range versions.List {
		if one.ID == v.ID {
			isKnown = true
			if one.IsRemoved {
				seen.Cause = "its last version was unpinned, and only a change of its files or your own pin makes another"
			}
			seen.IsSafe = !one.IsRemoved && slices.ContainsFunc(one.Copies, func(p coord.Peer) bool { return !s.isSelf(p) })
		}
	}

	if !isKnown && !v.HadCopy && !v.IsSealed && len(versions.List) > 0 {
		if newest := versions.List[0]; s.isSelf(newest.By) && newest.Index > v.Index { // the files have changed before they were copied
			seen.Version = repeating.Version{Name: v.Name, ID: newest.ID, Index: newest.Index, Plain: newest.ID, IsNameSettled: v.IsNameSettled}
			seen.Cause = "its copy is still being made"
		}
	}
	return seen
}

func (s repeater) explainMissingCopy(p coord.Pin, holdings map[coord.Peer]coord.Holding, isCopying bool) string {
	health := coord.HealthOf(p, holdings)
	others := slices.DeleteFunc(slices.Concat(p.Holders, p.Absent), s.isSelf)
	silent := slices.IndexFunc(others, func(member coord.Peer) bool {
		_, hasAnswered := holdings[member]
		return !hasAnswered
	})

	switch {
	case isCopying:
		return "its copy is still being made"
	case health.DiskFull != "":
		return "the disk of " + s.nameMember(health.DiskFull) + " is too full for it"
	case health.DiskBroken != "":
		return "the disk of " + s.nameMember(health.DiskBroken) + " fails, is read-only or is not mounted"
	case silent >= 0:
		return s.nameMember(others[silent]) + " does not answer"
	case health.Health == coord.HealthNoRoom:
		return "no other member has room for it"
	case len(others) == 0:
		return "no other member is planned to keep a copy, or is online"
	}
	return s.nameMember(others[0]) + " has not copied it yet"
}

func (s repeater) nameMember(member coord.Peer) string {
	p, err := share.ParsePeerID(string(member))
	if err != nil {
		return share.Escape(string(member))
	}
	return s.nameOf(p)
}
