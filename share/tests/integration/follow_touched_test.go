package integration

import (
	"os"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

func TestTouchedLargeFileOfAFollowerIsNotEdited(t *testing.T) {
	testset.Long(t, "takes much processor time")
	simulateFollowing(t, func(t *testing.T, f *slowFollowing) {
		f.write("film.mp4", make([]byte, 65<<20))
		f.publish()
		f.await("the film", func() bool { return !f.lacks("film.mp4") })
		f.awaitCurrent()

		touched := time.Now().Add(-time.Hour)
		f.must(os.Chtimes(f.copyOf("film.mp4"), touched, touched))
		if here := f.bob.Lib.ExamineFollowed(t.Context())[0]; here.Edited != 0 {
			t.Errorf("%q count as edited, want none", here.EditedPaths)
		}
	})
}
