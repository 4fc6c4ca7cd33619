package control

import (
	"errors"
	"io/fs"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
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

func TestFollowWithoutADirUsesANewOneInTheFolder(t *testing.T) {
	cfg := openOffline(t)
	s := newFollowServer(cfg, newTestFolder(cfg), fault.Of)
	req := FollowRequest{What: openOffline(t).Node.ID().String() + "/photos", Detached: true}
	want := filepath.Join(cfg.Folder, "photos")
	r := httptest.NewRequest("POST", pathFollow, nil)

	must(s.followDir(r, req, api.NewStream(httptest.NewRecorder(), r, api.ContentTypeLines)))(t)
	if dirs := must(s.listFollowed(r))(t); len(dirs) != 1 || !share.IsSamePlace(dirs[0].Dir, want) {
		t.Fatalf("the followed directories are %+v, want %s", dirs, want)
	}

	must(s.unfollowDir(r, FollowRequest{Dir: want}))(t)
	if _, err := s.findFollowed(want); !errors.Is(err, share.ErrNotFollowed) {
		t.Errorf("after the end, findFollowed = %v, want %v", err, share.ErrNotFollowed)
	}
}
