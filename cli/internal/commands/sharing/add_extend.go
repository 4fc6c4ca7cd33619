package sharing

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/share"
)

// declineExtension is the value of add --extend that leaves all shares as they are, and ends the questions about them.
const declineExtension = "no"

// checkAddArgs demands paths, except with --extend, which is then about all shares that wait.
func checkAddArgs(cmd *cobra.Command, args []string) error {
	if !cmd.Flags().Changed("extend") {
		return console.ExpectArgs("at least one PATH", 1, -1)(cmd, args)
	}
	if to, _ := cmd.Flags().GetString("extend"); len(args) > 0 && to != string(share.ExtendHere) {
		return console.UsageError(cmd, "with a PATH, --extend takes only here").
			WithHint("to share it on every network, run p2pshare rm PATH, and add it again")
	}
	return nil
}

// runExtend answers the question whether shares may go farther than add has said.
func runExtend(con *console.Console, cmd *cobra.Command, answer string) error {
	to := share.Extension(answer)
	agrees := true
	switch answer {
	case string(share.ExtendHere), string(share.ExtendAnywhere):
	case declineExtension:
		to = ""
		agrees = false
	default:
		return console.UsageError(cmd, "--extend takes here, anywhere or no, not %q", answer)
	}
	return connect.RunCommand(con, cmd, connect.NeedHome, func(ctx context.Context, use *connect.Session) error {
		questions, err := use.ReachQuestions(ctx, to, agrees)
		if err != nil {
			return err
		}
		if len(questions) == 0 {
			con.PrintNote("no share waits for that, so nothing was changed")
		}
		for _, q := range questions {
			if err := connect.AnswerReachQuestion(ctx, con, use, q, agrees); err != nil {
				return err
			}
		}
		return nil
	})
}
