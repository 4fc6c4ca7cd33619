package mainline

import (
	"cmp"
	"context"
	"iter"
	"net/netip"
)

// Nodes name the address at which they see the asker (BEP 42). Some never do, and µTorrent does so for find_node, but not for get.

const (
	// votersMin nodes must have named an address before a NAT counts as strict.
	votersMin = 3
	// blindPollsMax is after how many answers in a row without the address a holder is asked for it.
	blindPollsMax = 3
)

// electOutsideAddr returns the address that most nodes have seen. The NAT is strict if that is no majority.
func electOutsideAddr(answers []answer) (best netip.AddrPort, isStrict bool) {
	votes := map[netip.AddrPort]int{}
	for _, a := range answers {
		if !a.seenAs.IsValid() {
			continue
		}
		votes[a.seenAs]++
		if votes[a.seenAs] > votes[best] {
			best = a.seenAs
		}
	}
	voters := countVoters(answers)
	return best, voters >= votersMin && 2*votes[best] <= voters
}

func countVoters(answers []answer) (voters int) {
	for _, a := range answers {
		if a.seenAs.IsValid() {
			voters++
		}
	}
	return voters
}

// askOutsideAddr yields the index of each node that names an address, and that address.
func (c *Client) askOutsideAddr(ctx context.Context, nodes []answer) iter.Seq2[int, netip.AddrPort] {
	return func(yield func(int, netip.AddrPort) bool) {
		for i, a := range c.askAll(ctx, nodes, "find_node", func(answer) dict { return dict{"target": c.id} }) {
			if a.seenAs.IsValid() && !yield(i, a.seenAs) {
				return
			}
		}
	}
}

// completeVotes asks the closest nodes again if too few answers of a lookup have named the outside address.
func (c *Client) completeVotes(ctx context.Context, answers []answer) {
	if countVoters(answers) >= votersMin {
		return
	}
	for i, seenAs := range c.askOutsideAddr(ctx, answers[:min(len(answers), closest)]) {
		answers[i].seenAs = seenAs
		if countVoters(answers) >= votersMin {
			return
		}
	}
}

// hasNewOutsideAddr judges the address that a poll has named. One node may lie, so another address is put to all holders.
func (a *attendee) hasNewOutsideAddr(ctx context.Context, holder *answer, seenAs netip.AddrPort) bool {
	a.blindPolls++
	if !seenAs.IsValid() && a.blindPolls%blindPollsMax == 0 {
		now, _ := a.client.ask(ctx, holder.from.addr, "find_node", dict{"target": a.client.id}) // silence names no address
		seenAs = now.seenAs
	}
	if !seenAs.IsValid() {
		return false
	}
	a.blindPolls = 0
	if a.place.isAsBefore(*holder, seenAs) {
		return false
	}
	if a.confirmNewOutsideAddr(ctx) {
		return true
	}
	holder.seenAs = seenAs // so that a node which stays with its error is not checked again
	return false
}

// confirmNewOutsideAddr reports whether most of the holders that name an address name a new one. A lead of two decides at once.
func (a *attendee) confirmNewOutsideAddr(ctx context.Context) bool {
	lead := 0
	for i, seenAs := range a.client.askOutsideAddr(ctx, a.place.holders) {
		if a.place.isAsBefore(a.place.holders[i], seenAs) {
			lead--
		} else {
			lead++
		}
		if lead == 2 || lead == -2 {
			break
		}
	}
	return lead > 0
}

// isAsBefore reports whether a holder sees this peer where the lookup has found it.
func (f found) isAsBefore(holder answer, seenAs netip.AddrPort) bool {
	before := cmp.Or(holder.seenAs, f.outside)
	return seenAs == before || (f.isStrict && seenAs.Addr() == before.Addr())
}
