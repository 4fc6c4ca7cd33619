// Package answer does the part of the work for a request that only needs the group's state: it checks roles,
// converts requests to commands, and fills the pages of answers.
//
// The files serve_*.go of coord read requests from streams and use Raft.
//
// Start reading with CheckAllowed and Command in this file.
package answer

import (
	"slices"
	"sync"

	"github.com/p2pshare/p2pshare/coord/internal/members/lead"
	"github.com/p2pshare/p2pshare/coord/internal/pins/pinning"
	"github.com/p2pshare/p2pshare/coord/internal/pins/replica"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share/content"
)

// pageBytes is the approximate maximum size of an answer.
const pageBytes = wire.LineMax / 2

// maxEscapedSize returns the largest possible size of a string after encoding it as JSON.
func maxEscapedSize(s string) int { return 6*len(s) + 3 }

func Limited(limit int) int {
	if limit <= 0 || limit > wire.PageMax {
		return wire.PageMax
	}
	return limit
}

// AddPins adds pins to an answer: those whose IDs are in the request, otherwise one page of all pins. It limits
// the size of the answer, because a pin can have 256 names.
func AddPins(a *wire.Answer, s *pinset.State, plan *pinset.Plan, heard lead.MemberReports, r wire.Request) {
	sound := replica.ReliableMembers(s)
	room := pageBytes
	storing := sync.OnceValue(func() int { return countStoringMembers(s) })
	add := func(p pinset.Pin) {
		w := NewPin(s, p)
		place, _ := plan.Place(p.ID)
		addPlacement(&w, p, place, sound, heard, r.Explain)
		if r.Explain {
			w.Scores = selectScores(plan.Scores(p.ID), w.Holders)
		}
		if w.Lack != "" {
			w.Storing = storing()
		}
		room -= 512 + peerBytes*(len(p.Copies)+len(w.Holders)+len(w.Unproven)+len(w.Reserve)+2*len(w.Scores))
		for _, n := range w.Names {
			room -= maxEscapedSize(n) + dateBytes
		}
		a.Pins = append(a.Pins, w)
	}
	if r.Weakest {
		r.IDs = findWeakestPins(s, plan, func(p pinset.Peer) bool { return sound[p] && !heard.Silent[p] })
	}
	if len(r.IDs) > 0 || r.Weakest {
		for _, id := range r.IDs[:min(len(r.IDs), wire.PageMax)] {
			if p, ok := s.Pin(id); ok && room >= 0 {
				add(p)
			}
		}
		return
	}
	limit := Limited(r.Limit)
	var after content.ID
	if r.ID != nil {
		after = *r.ID
	}
	for p := range s.Pins(after) {
		if len(a.Pins) == limit || room < 0 {
			a.More = true
			return
		}
		add(p)
	}
}

// weakestMax is how many pins findWeakestPins returns of each kind.
const weakestMax = 50

// findWeakestPins returns some pins of each kind that lacks replicas. The kinds are apart, so that many new pins hide no lost one.
func findWeakestPins(s *pinset.State, plan *pinset.Plan, isOnline func(pinset.Peer) bool) []content.ID {
	var offline, uncopied, single, short []content.ID
	for p := range s.Pins(content.ID{}) {
		online := 0
		for _, holder := range p.Copies {
			if isOnline(holder) {
				online++
			}
		}
		if online >= p.Replicas {
			continue
		}
		kind := &short
		switch place, _ := plan.Place(p.ID); {
		case len(p.Copies) == 0:
			kind = &uncopied
		case online == 0:
			kind = &offline
		case online >= place.Wanted:
			continue
		case online == 1:
			kind = &single
		}
		if len(*kind) < weakestMax {
			*kind = append(*kind, p.ID)
		}
	}
	return slices.Concat(offline, uncopied, single, short)
}

func countStoringMembers(s *pinset.State) (n int) {
	for _, m := range s.Members() {
		if s.Roles(m.Peer).Has(pinset.RoleStorage) {
			n++
		}
	}
	return n
}

// The approximate sizes of a peer ID and of a time in JSON.
const (
	peerBytes = 64
	dateBytes = 16
)

// AddMembers adds one page of members to an answer, starting after a peer ID.
func AddMembers(a *wire.Answer, s *pinset.State, plan *pinset.Plan, silent map[pinset.Peer]bool, after pinset.Peer, limit int) {
	planned := map[pinset.Peer]int64{}
	for _, l := range plan.Loads() {
		planned[l.Peer] = l.Bytes
	}
	keepsOneVoter := s.KeepsOneVoter()
	room := pageBytes
	for _, x := range s.Members() {
		if x.Peer <= after {
			continue
		}
		if len(a.Members) == limit || room < 0 {
			a.More = true
			return
		}
		w := newMember(s, x)
		w.Suspect = silent[x.Peer] && !x.Away && w.Roles.Has(pinset.RoleStorage)
		w.Planned = planned[x.Peer]
		w.IsSuccessor = keepsOneVoter && x.Vote != pinset.Voter && x.MayVote && !w.AtOnce
		a.Members = append(a.Members, w)
		room -= maxMemberJSONSize(x)
	}
}

func maxMemberJSONSize(x pinset.Member) int {
	n := 512 + maxEscapedSize(x.Zone)
	for _, addr := range x.Addrs {
		n += maxEscapedSize(addr)
	}
	return n
}

// AddJoinMembers adds members to the answer to a join. Until the new member has the group's state, it accepts
// streams only from these members. Voters come first, because one of them leads. Then comes the new member,
// which checks that it is in the list. A long list is cut at the end.
func AddJoinMembers(a *wire.Answer, s *pinset.State, joined pinset.Peer) {
	all := s.Members()
	if i := slices.IndexFunc(all, func(x pinset.Member) bool { return x.Peer == joined }); i > 0 {
		x := all[i]
		all = slices.Insert(slices.Delete(all, i, i+1), 0, x)
	}
	slices.SortStableFunc(all, func(x, y pinset.Member) int { return int(y.Vote) - int(x.Vote) })
	room := pageBytes
	for _, x := range all {
		room -= maxMemberJSONSize(x)
		if room < 0 {
			return
		}
		a.Members = append(a.Members, newMember(s, x))
	}
}

// AddChanges adds one page of changes to an answer, starting after a log index.
func AddChanges(a *wire.Answer, s *pinset.State, after uint64, limit int) {
	room := pageBytes
	for c := range s.Log(after) {
		if len(a.Changes) == limit || room < 0 {
			a.More = true
			return
		}
		a.Changes = append(a.Changes, c)
		room -= 512 + maxEscapedSize(c.Subject)
	}
}

func NewPin(s *pinset.State, p pinset.Pin) report.Pin {
	w := report.Pin{ID: p.ID, Kind: p.Kind, Size: p.Size, Replicas: p.Replicas, Expires: p.Expires, By: p.By, Index: p.Index, Source: p.Source}
	for _, b := range s.NamesOf(p.ID) {
		w.Names = append(w.Names, b.Name)
		w.Dates = append(w.Dates, findDate(s, b))
	}
	return w
}

// findDate returns when a version was pinned. For a second name, that is when it got its main name, if the history still has that.
func findDate(s *pinset.State, b report.Binding) int64 {
	second, _ := pinning.ParseSecondName(b.Name)
	main, ok := second.MainName()
	if !ok {
		return b.At
	}
	for _, earlier := range s.History(main.Lookup()) {
		if earlier.ID == b.ID && earlier.Index < b.Index {
			return earlier.At
		}
	}
	return b.At
}

func newMember(s *pinset.State, m pinset.Member) report.Member {
	return report.Member{Peer: m.Peer, Vote: m.Vote, MayVote: m.MayVote, AtOnce: s.VotesAtOnce(m), Roles: s.Roles(m.Peer), Capacity: m.Capacity,
		Zone: m.Zone, Addrs: m.Addrs, NoStore: m.NoStore, By: m.By, Index: m.Index, Away: m.Away, Unproven: m.Unproven}
}

// selectScores returns the scores of the holders, and of the first reserveMax other members.
func selectScores(all []report.Score, holders []report.Peer) (scores []report.Score) {
	others := 0
	for _, s := range all {
		isHolder := slices.Contains(holders, s.Peer)
		if !isHolder {
			others++
		}
		if isHolder || others <= reserveMax {
			scores = append(scores, s)
		}
	}
	return scores
}

// addPlacement sets the fields of p that list members.
func addPlacement(p *report.Pin, pin pinset.Pin, place pinset.Placement, sound map[pinset.Peer]bool, heard lead.MemberReports, explain bool) {
	p.Wanted = place.Wanted
	p.Holders = place.Holders
	p.Unproven = pin.Unproven
	for _, c := range pin.Copies {
		switch {
		case !sound[c] || heard.Silent[c]:
			p.Absent = append(p.Absent, c)
		case heard.Unknown[c]:
			p.Unknown = append(p.Unknown, c)
		default:
			p.Copies = append(p.Copies, c)
		}
	}
	if explain {
		p.Reserve = place.Reserve[:min(len(place.Reserve), reserveMax)]
	}
	switch place.Lack {
	case pinset.LackMembers:
		p.Lack = "members"
	case pinset.LackRoom:
		p.Lack = "room"
	}
}

const reserveMax = 8

// requiredRoles lists the writes that need a role. For other writes, membership is enough.
var requiredRoles = map[wire.Op]pinset.Roles{
	wire.OpPin: pinset.RoleWriter, wire.OpUnpin: pinset.RoleWriter, wire.OpDiscard: pinset.RoleWriter,
	wire.OpInvite: pinset.RoleAdmin, wire.OpRemove: pinset.RoleAdmin, wire.OpGrant: pinset.RoleAdmin, wire.OpRevoke: pinset.RoleAdmin, wire.OpSet: pinset.RoleAdmin,
	wire.OpVote: pinset.RoleAdmin, wire.OpUnvote: pinset.RoleAdmin,
}

// CheckAllowed returns an error if the peer may not make the request.
func CheckAllowed(s *pinset.State, p pinset.Peer, r wire.Request) error {
	required := requiredRoles[r.Op]
	if r.Op == wire.OpRemove && r.Peer == p {
		required = 0 // a member may always remove itself
	}
	roles := s.Roles(p)
	switch _, member := s.Member(p); {
	case required == 0 && !member:
		return wire.Denied("this device is not a member of the group")
	case required != 0 && roles == 0:
		return wire.Denied("this device has no role in the group")
	case !roles.Has(required):
		return wire.Denied("only one with the role %q may do that", required)
	case r.Op == wire.OpVote || r.Op == wire.OpUnvote:
		return checkVoteChange(s, r)
	}
	return nil
}

// MayChangeVoter reports whether the group will let p remove a member or change its vote, once that has a successor.
func MayChangeVoter(s *pinset.State, p, member pinset.Peer, r wire.Request) bool {
	_, isMember := s.Member(member)
	if r.Op == wire.OpVote || r.Op == wire.OpUnvote {
		return isMember && s.Roles(p).Has(requiredRoles[r.Op])
	}

	isLastAdmin := s.Counts().Admins == 1 && s.Roles(member).Has(pinset.RoleAdmin)
	return isMember && !isLastAdmin && CheckAllowed(s, p, r) == nil
}

func checkVoteChange(s *pinset.State, r wire.Request) error {
	if _, member := s.Member(r.Peer); !member {
		return wire.Errorf(wire.WordNotFound, "only a member can have a vote")
	}
	isOtherVoter := func(m pinset.Member) bool { return m.Vote == pinset.Voter && m.Peer != r.Peer }
	if r.Op == wire.OpUnvote && !slices.ContainsFunc(s.Members(), isOtherVoter) {
		return wire.Denied("no voter would be left")
	}
	return nil
}

func Command(h pinset.Header, r wire.Request) (pinset.Command, error) {
	switch r.Op {
	case wire.OpPin:
		if r.ID == nil {
			break
		}
		if r.Expires > 0 && r.TTL > 0 && r.TTL < pinset.IntMax-h.At {
			r.Expires = h.At + r.TTL // computed with this member's clock, because the client's clock may be wrong
		}
		return &pinset.SetPin{Header: h, Name: r.Name, Lookup: r.Lookup, ID: *r.ID, Kind: r.Kind, Size: r.Size,
			Replicas: r.Replicas, Expires: r.Expires, Source: r.Source, Expect: r.Expect}, nil
	case wire.OpUnpin:
		return &pinset.Unpin{Header: h, Lookup: r.Lookup, ID: r.ID, Expect: r.Expect}, nil
	case wire.OpInvite:
		if r.Token == nil || r.TTL <= 0 || r.TTL > pinset.IntMax-h.At {
			break
		}
		return &pinset.Invite{Header: h, Token: *r.Token, Role: r.Admit, Expires: h.At + r.TTL}, nil
	case wire.OpJoin:
		if r.Token == nil {
			break
		}
		return &pinset.Join{Header: h, Token: *r.Token, Capacity: r.Capacity, Zone: r.Zone, Addrs: r.Addrs, NoStore: r.NoStore}, nil
	case wire.OpRemove:
		return &pinset.Remove{Header: h, Peer: r.Peer}, nil
	case wire.OpLeave:
		return &pinset.Remove{Header: h, Peer: h.By}, nil
	case wire.OpGrant:
		if !record.ValidPeer(r.Peer) && r.Peer != pinset.Everyone {
			break
		}
		return &pinset.Grant{Header: h, Peer: r.Peer, Role: r.Role}, nil
	case wire.OpRevoke:
		return &pinset.Revoke{Header: h, Peer: r.Peer, Role: r.Role}, nil
	case wire.OpUpdate:
		if x := r.Change; x != nil {
			return &pinset.SetMember{Header: h, Peer: h.By, Capacity: x.Capacity, Zone: x.Zone, NoStore: x.NoStore}, nil
		}
		return &pinset.SetMember{Header: h, Peer: h.By, Addrs: new(r.Addrs)}, nil
	case wire.OpVote:
		return &pinset.SetMember{Header: h, Peer: r.Peer, MayVote: new(true)}, nil
	case wire.OpUnvote:
		return &pinset.SetMember{Header: h, Peer: r.Peer, Vote: pinset.Learner, MayVote: new(false)}, nil
	case wire.OpSet:
		return &pinset.Settings{Header: h, Grace: new(r.Grace)}, nil
	}
	return nil, wire.Errorf(wire.WordInvalid, "it is unknown, or a field of it is wrong")
}

func IsRead(o wire.Op) bool {
	switch o {
	case wire.OpResolve, wire.OpPins, wire.OpMembers, wire.OpLog:
		return true
	}
	return false
}
