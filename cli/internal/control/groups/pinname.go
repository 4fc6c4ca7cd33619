package groups

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/p2pshare/p2pshare/cli/internal/control/repeating"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// The Pinner names the pin of a path. This file adds what only the list of repeated pins knows.

// findNamedTarget returns what a request without the field Sealed means. For a path, it also returns the request with its name,
// which is ready for sealAndPin if the pin of the path is sealed.
func (s *Server) findNamedTarget(ctx context.Context, g coord.Known, req PinRequest) (toPin, PinRequest, error) {
	if req.findLocalPath() == "" { // the search would reveal the name of a sealed pin
		if err := s.pinner.RefuseIfNameSealed(ctx, g, req.What); err != nil {
			return toPin{}, req, err
		}
	}

	target, err := s.choosePinTarget(ctx, g, s.cfg.Coord.Client(g.ID), req)
	switch {
	case err != nil:
		return target, req, err
	case target.Path == "" && req.Name != "":
		return target, req, fault.Errorf(fault.Usage, "--name needs a file or folder on this device, and %q is none", share.Escape(req.What)).WithHint("check its path")
	case target.gonePath != "":
		return target, req, s.refuseOtherName(ctx, g, target)
	case target.Path == "":
		return target, req, nil
	}

	req, err = s.withName(ctx, g, req, target.Path)
	target.Name = req.named.Name
	if err != nil || !req.named.IsSealed {
		return target, req, err
	}

	if req.Adopt {
		return target, req, fault.Errorf(fault.Refused, "%s is encrypted in %s, so your own files can't count as a copy", share.Escape(string(target.Name)), share.Escape(g.Name)).
			WithHint("leave out --adopt")
	}
	req.Group = g.ID.String()
	req.Path = target.Path
	req.Literal = false
	req.Sealed = &SealRequest{}
	return target, req, nil
}

// refuseOtherName keeps the share of a path that is gone from becoming a second pin of that path.
func (s *Server) refuseOtherName(ctx context.Context, g coord.Known, target toPin) error {
	named, err := s.namePath(ctx, g, PinRequest{}, target.gonePath)
	isSamePin := !named.IsSealed && named.Name.Lookup() == target.Content.Name.Lookup()
	if err != nil || named.Reason != report.NameIsKept || isSamePin {
		return err
	}
	return explainMissingPath(target.gonePath)
}

// withName returns the request with the name of its path, unless it has that already.
func (s *Server) withName(ctx context.Context, g coord.Known, req PinRequest, path string) (_ PinRequest, err error) {
	if req.named.Name != "" {
		return req, nil
	}

	req.named, err = s.namePath(ctx, g, req, path)
	if req.named.Reason == report.NameIsOwn {
		req.except = content.ID{} // the new name needs a version, even if the files have not changed
		replicas, original := s.findEarlierTerms(ctx, g, path)
		req.Replicas = cmp.Or(req.Replicas, replicas)
		req.Hidden = req.Hidden || (original.Hidden && original.HiddenRule == "")
	}
	return req, err
}

// namePath returns the name and the kind of the pin of a path.
func (s *Server) namePath(ctx context.Context, g coord.Known, req PinRequest, path string) (report.NamedPin, error) {
	q := report.NameRequest{Path: path, Asked: report.PathPin{Name: share.Name(req.Name), IsSealed: req.Sealed != nil}}
	q.YieldsToPath = req.OwnName
	own, isRepeated := s.findRepeat(g, path)
	if isRepeated {
		q.Repeated = describeRepeatedPin(own)
	}

	switch isActive := isRepeated && !own.IsUnpinned; {
	case req.Every > 0 && !isActive:
		q.Repetition = report.FirstRepetition
	case (req.Every > 0 || req.isRepeated) && !own.Version.IsNameSettled:
		q.Repetition = report.UnsettledRepetition
	}

	for _, j := range s.listOtherRepeats(g, own.Key) {
		if q.Repetition == report.FirstRepetition || j.Began.Before(own.Began) {
			q.Earlier = append(q.Earlier, share.Name(j.Version.Name))
		}
	}
	return s.pinner.NamePath(ctx, g, q)
}

func (s *Server) findRepeat(g coord.Known, path string) (_ repeating.Job, found bool) {
	for _, j := range s.repeats.Jobs() {
		if j.Group == g.ID.String() && share.IsSamePlace(j.Path, path) {
			return j, true
		}
	}
	return repeating.Job{}, false
}

// listOtherRepeats returns the repetitions in a group that have not stopped.
func (s *Server) listOtherRepeats(g coord.Known, own repeating.Key) []repeating.Job {
	return slices.DeleteFunc(s.repeats.Jobs(), func(j repeating.Job) bool {
		return j.Group != g.ID.String() || j.Key == own || j.IsUnpinned
	})
}

func describeRepeatedPin(j repeating.Job) report.PathPin {
	if !j.Version.IsSealed {
		return report.PathPin{Name: share.Name(j.Version.Name)}
	}
	name, _ := share.ParseName(cmp.Or(j.Version.PlainName, filepath.Base(j.Path))) // it has been pinned, so it is valid
	return report.PathPin{Name: name, IsSealed: true}
}

// findEarlierTerms returns what a repetition has had under its earlier name, or zero values.
func (s *Server) findEarlierTerms(ctx context.Context, g coord.Known, path string) (replicas int, _ share.Original) {
	j, isRepeated := s.findRepeat(g, path)
	if !isRepeated {
		return 0, share.Original{}
	}

	pins, _, _ := s.cfg.Coord.Client(g.ID).PinsOf(ctx, []content.ID{j.Version.ID}, coord.ReadOptions{}, false) // empty after an error
	if len(pins) == 0 {
		return 0, share.Original{}
	}
	return pins[0].Replicas, pins[0].Source.OriginalOf(share.Name(j.Version.Name))
}

// handOverName is called when a path has got a version under a name in the group. before is its repetition until then, or zero.
// The result is a note for the user.
func (s *Server) handOverName(g coord.Known, named report.NamedPin, name string, before repeating.Job) (note string) {
	hasName := func(j repeating.Job, name string) bool {
		return share.Name(j.Version.Name).Lookup() == share.Name(name).Lookup()
	}

	for _, other := range s.listOtherRepeats(g, before.Key) {
		switch {
		case named.Reason == report.NameIsOwn && hasName(other, before.Version.Name):
			s.repeats.Restart(other.Key) // the name may still have the version of this path
		case named.Reason == report.NameIsAsked && hasName(other, name) && isMissing(other.Path): // the folder has moved
			if _, err := s.repeats.End(func(j repeating.Job) bool { return j.Key == other.Key }); err == nil {
				note = joinNotes(note, fmt.Sprintf("%s is gone, and is no longer repeated under this name", share.Escape(other.Path)))
			}
		}
	}
	return note
}
