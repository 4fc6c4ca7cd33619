package control

import (
	"io/fs"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share"
)

func TestFollowedDirectoryThatWaitsIsReportedUnlessItsPublisherIsAway(t *testing.T) {
	for err, want := range map[error]int{fs.ErrPermission: 1, share.ErrPartial: 1, share.ErrNoSpace: 1, share.ErrNotFound: 0} {
		f := share.Followed{Dir: "/album", State: share.FollowWaiting, Err: err, Problem: err.Error(), Checked: time.Now()}
		if got := examineFollowed([]share.Followed{f}); len(got) != want {
			t.Errorf("%v: %d findings, want %d", err, len(got), want)
		}
	}
}

func TestFindingsOfAFollowedDirectoryNameItAndItsKeptFiles(t *testing.T) {
	f := share.Followed{Dir: "album", State: share.FollowAsking, Kept: 1, KeptPaths: []string{".p2pshare-old/yours/a"}}
	if got := examineFollowed([]share.Followed{f}); len(got) != 1 || !strings.Contains(got[0].Remedy, "--accept album ") {
		t.Errorf("the question has the findings %+v", got)
	}
	if got := ExamineFollowedFiles(f); len(got) != 1 || got[0].Message != "files kept in .p2pshare-old: 1" {
		t.Errorf("the kept file has the findings %+v", got)
	}
}
