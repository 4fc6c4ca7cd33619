package coord

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
)

// If a leader loses contact with the others, the requests in its log can be executed later or be lost.
func TestUnansweredWriteIsUnsureAndAppliedOnce(t *testing.T) {
	writes := []struct {
		name string
		do   func(*simulation, *Client) error
	}{
		{"pin", func(s *simulation, cl *Client) error { _, err := cl.Pin(s.t.Context(), pinOf("x")); return err }},
		{"unpin", func(s *simulation, cl *Client) error {
			_, err := cl.Unpin(s.t.Context(), "nfirst", ExpectAny)
			return err
		}},
		{"grant", func(s *simulation, cl *Client) error {
			return cl.Grant(s.t.Context(), s.peers[1].n.ID(), RoleAdmin)
		}},
		{"invite", func(s *simulation, cl *Client) error {
			_, err := cl.Invite(s.t.Context(), AsReader, time.Hour)
			return err
		}},
	}
	for _, w := range writes {
		t.Run(w.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, groups, _ := newFaultTest(t)
				lead := 0 // a peer that may grant and invite
				s.eventually("its founder leads", func() bool {
					if i := s.leader(groups); i > 0 {
						n, err := groups[i].activeNode()
						return err == nil && n.TransferLeadershipToAny(t.Context()) != nil
					}
					return s.leader(groups) == 0
				})
				s.cutOff(lead, lossy)
				if err := w.do(s, s.peers[lead].Client(s.id)); !errors.Is(err, ErrUnsure) {
					t.Fatalf("%s at a leader that was just cut off: %v, want ErrUnsure", w.name, err)
				}
				if err := w.do(s, s.peers[lead].Client(s.id)); !errors.Is(err, ErrUnsure) {
					t.Errorf("%s again: %v, want ErrUnsure: the first may be done yet", w.name, err)
				}
				s.cutOff(lead, whole)
				s.eventually("there is a leader", func() bool { return s.leader(groups) >= 0 })
				if err := w.do(s, s.peers[lead].Client(s.id)); err != nil {
					t.Errorf("%s when the others are back: %v", w.name, err)
				}
				s.settle("all are equal", func() bool { return s.hashesAgree(groups) })
			})
		})
	}
}

// The first pin of a content ends with an unknown result, and the second one with another expiry time.
func TestRepeatedPinGetsItsOwnExpiry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, groups, lead := newFaultTest(t)
		pin := func(days time.Duration) error {
			o := pinOf("x")
			o.Expires = time.Now().Add(days * 24 * time.Hour)
			o.Expect = ExpectNone
			_, err := s.peers[lead].Client(s.id).Pin(t.Context(), o)
			return err
		}
		s.cutOff(lead, lossy)
		if err := pin(1); !errors.Is(err, ErrUnsure) {
			t.Fatalf("pin at a leader that was just cut off: %v, want ErrUnsure", err)
		}
		s.cutOff(lead, whole)
		s.eventually("there is a leader", func() bool { return s.leader(groups) >= 0 })
		if err := pin(30); !errors.Is(err, ErrConflict) { // the caller extends the existing pin
			t.Errorf("pin for a longer time = %v, want ErrConflict", err)
		}
	})
}

// A write that no leader has accepted is refused, and will not be executed later.
func TestWriteWithoutAQuorumIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _, lead := newFaultTest(t)
		for i := range s.peers {
			s.cutOff(i, refused)
		}
		time.Sleep(2 * quorumWait)
		_, err := s.peers[(lead+1)%3].Client(s.id).Pin(t.Context(), pinOf("x"))
		if !errors.Is(err, ErrNoQuorum) || errors.Is(err, ErrUnsure) {
			t.Errorf("pin without a quorum: %v, want ErrNoQuorum and no doubt", err)
		}
	})
}

// After a confirmed write, the member that answered has it, too.
func TestWriteThroughFollowerIsReadable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _, lead := newFaultTest(t)
		through := (lead + 1) % 3
		for _, name := range []string{"a", "b", "c"} {
			if _, err := s.peers[through].Client(s.id).Pin(t.Context(), pinOf(name)); err != nil {
				t.Fatal(err)
			}
			g, err := s.peers[through].groupByID(s.id)
			if err != nil {
				t.Fatal(err)
			}
			n, err := g.activeNode()
			if err != nil {
				t.Fatal(err)
			}
			if _, there := n.FSM.Clone().Pin(content.Root([]byte(name))); !there {
				t.Errorf("%s was acknowledged through a follower, and is not on it", name)
			}
		}
	})
}

func TestFullDiskRefusesNewGroups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _, lead := newFaultTest(t)
		s.disks[lead].setFull(true)
		if _, _, err := s.peers[lead].Create(t.Context(), "other", MemberOptions{}); !errors.Is(err, ErrNoRoom) {
			t.Errorf("Create on a full disk: %v, want ErrNoRoom", err)
		}
		if n := len(s.peers[lead].Groups()); n != 1 {
			t.Errorf("the peer is in %d groups, want the one before", n)
		}
		s.disks[lead].setFull(false)
		if _, _, err := s.peers[lead].Create(t.Context(), "other", MemberOptions{}); err != nil {
			t.Errorf("Create when there is room again: %v", err)
		}
	})
}

// If only the leader's disk is full, a retry reaches another leader.
func TestLeaderWithFullDiskHandsOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, groups, lead := newFaultTest(t)
		s.disks[lead].setFull(true)
		var err error
		for n := 0; err == nil && n < 1000; n++ {
			_, err = s.peers[lead].Client(s.id).Pin(t.Context(), pinOf(fmt.Sprint("full", n)))
		}
		if !errors.Is(err, ErrDiskFull) {
			t.Fatalf("pin on a full disk: %v, want ErrDiskFull", err)
		}
		time.Sleep(handOverAfter)
		s.mustPin("later")
		if next := s.leader(groups); next == lead {
			t.Error("the member with the full disk leads on")
		}
	})
}
