package following

import (
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/share"
)

// NoteFollowQuestions prints a daemon's note for each new question of a followed folder. noted is the result of the last call, which
// has the questions by the paths of their folders.
func NoteFollowQuestions(con *console.Console, folders []share.Followed, noted map[string]string) map[string]string {
	open := map[string]string{}
	for _, f := range folders {
		switch f.State {
		case share.FollowUpdating, share.FollowWaiting: // these states hide an open question
			open[f.Dir] = noted[f.Dir]
		case share.FollowAsking:
			open[f.Dir] = f.Problem
			if f.Problem != noted[f.Dir] {
				con.PrintNote("%s asks: %s; p2pshare follow --accept %s allows it", con.TildePath(f.Dir), f.Problem, con.FolderArgument(f.Dir))
			}
		}
	}
	return open
}
