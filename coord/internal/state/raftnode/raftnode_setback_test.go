package raftnode

import (
	"errors"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftlog"
)

func TestTermIsNotBehindTheLog(t *testing.T) {
	log, snapshots, err := raftlog.Open(t.TempDir(), raftlog.Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	set := func(term uint64, vote string) {
		t.Helper()
		if err := errors.Join(log.SetUint64(keyTerm, term), log.SetUint64(keyVoteTerm, term), log.Set(keyVote, []byte(vote))); err != nil {
			t.Fatal(err)
		}
	}
	if err := log.StoreLog(&raft.Log{Index: 1, Term: 7}); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		term, want uint64
		again      bool // it may vote for ann in term want
	}{{3, 7, false}, {7, 7, true}, {9, 9, true}} {
		set(test.term, "ann")
		if err := raiseStaleTerm(log, snapshots); err != nil {
			t.Fatal(err)
		}
		term, err := log.GetUint64(keyTerm)
		voted, errVoted := log.GetUint64(keyVoteTerm)
		vote, errVote := log.Get(keyVote)
		if err := errors.Join(err, errVoted, errVote); err != nil {
			t.Fatal(err)
		}
		if again := string(vote) == "ann"; term != test.want || voted != test.want || again != test.again {
			t.Errorf("term %d before a log of term 7: term %d, vote for %q in term %d", test.term, term, vote, voted)
		}
	}
}
