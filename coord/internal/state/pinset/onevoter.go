package pinset

import (
	"strconv"
	"strings"
)

// A group that has one voter because an admin has revoked a vote keeps one voter. The state has no field for that, because a
// member of an earlier release stops at a command that it does not know. At first the log of changes shows the cause. The leader
// then makes it last, by granting a role to a mark, which is no peer. Each epoch has its own mark, so a recovery ends it.

const oneVoterPrefix = "one-voter/"

// OneVoterMark returns the mark of the present epoch.
func (s *State) OneVoterMark() Peer {
	g, _ := s.Group()
	return Peer(oneVoterPrefix + strconv.FormatUint(g.Epoch, 10))
}

// HasOneVoterMark reports whether the mark has its role, which is RoleReader.
func (s *State) HasOneVoterMark() bool { return s.grantedRoles(s.OneVoterMark()) != 0 }

// IsAboutMark reports whether a change only grants or revokes the role of a mark.
func (c Change) IsAboutMark() bool {
	isOfRole := c.Op == OpGrant || c.Op == OpRevoke
	return isOfRole && strings.HasPrefix(c.Subject, RoleReader.String()+" "+oneVoterPrefix)
}

// KeepsOneVoter reports whether members that may vote get a vote only as the successor of the only voter.
func (s *State) KeepsOneVoter() bool { return s.CountVoters() == 1 && s.WantsOneVoter() }

// WantsOneVoter reports whether the mark is set, or a revoked vote is the last thing that has reduced the voters.
func (s *State) WantsOneVoter() bool {
	if s.HasOneVoterMark() {
		return true
	}

	withoutVote := map[string]uint64{} // when each has joined
	for m := range s.members.all() {
		if !m.MayVote {
			withoutVote[string(m.Peer)] = m.Index
		}
	}
	if len(withoutVote) == 0 {
		return false
	}

	wasRevoked := false
	for c := range s.Log(s.group.EpochIndex) {
		switch {
		case c.Op == OpRemove, c.IsAboutMark():
			wasRevoked = false
		case c.Op == OpMember && string(c.By) != c.Subject: // others change only a member's vote
			joined, hasNoVote := withoutVote[c.Subject]
			wasRevoked = wasRevoked || (hasNoVote && c.Index > joined)
		}
	}
	return wasRevoked
}

func (s *State) CountVoters() (n int) {
	for m := range s.members.all() {
		if m.Vote == Voter {
			n++
		}
	}
	return n
}
