package connect

import (
	"context"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/share"
)

// A share keeps the reach that add has printed. After a move or a join, the user is asked once whether it may go farther.

// AskOpenReachQuestions asks the user about the shares that wait for an answer. Without a terminal, it names them in a note.
func AskOpenReachQuestions(ctx context.Context, con *console.Console, use *Session) error {
	return askReachQuestions(ctx, con, use, "")
}

// AskAboutReachAfterJoin is like AskOpenReachQuestions, for a command that has just saved a setting.
func AskAboutReachAfterJoin(con *console.Console, cmd *cobra.Command) error {
	s, err := config.Read(con, cmd)
	if err != nil || !s.SharesGoFar() {
		return nil // the next command reports invalid settings
	}
	if _, err := os.Stat(filepath.Join(s.Home, "catalog.db")); err != nil {
		return nil // nothing was ever shared
	}
	return Run(cmd.Context(), con, s, NeedHome, func(ctx context.Context, use *Session) error {
		return askReachQuestions(ctx, con, use, share.ExtendAnywhere)
	})
}

func askReachQuestions(ctx context.Context, con *console.Console, use *Session, to share.Extension) error {
	if con.Quiet {
		return nil
	}
	questions, err := use.ReachQuestions(ctx, to, false)
	if err != nil || !con.IsInteractive() {
		NoteReachQuestions(con, questions)
		return err
	}
	for _, q := range questions {
		if err := askReachQuestion(ctx, con, use, q); err != nil {
			return err
		}
	}
	return nil
}

func askReachQuestion(ctx context.Context, con *console.Console, use *Session, q share.ReachQuestion) error {
	them := "them"
	if q.Count == 1 {
		them = "it"
	}
	con.Out.Flush()
	question := control.DescribeReachQuestion(q).Message + ".\nShare " + them + " " + control.DescribeExtension(q) + " too?"
	agrees, hasAnswered := con.AskForConsent(ctx, question)
	if !hasAnswered {
		return ctx.Err()
	}
	return AnswerReachQuestion(ctx, con, use, q, agrees)
}

// AnswerReachQuestion records the user's answer, and prints its effect.
func AnswerReachQuestion(ctx context.Context, con *console.Console, use *Session, q share.ReachQuestion, agrees bool) error {
	if _, err := use.AnswerReachQuestion(ctx, q, agrees); err != nil {
		return err
	}
	result := struct {
		Event string          `json:"event"`
		To    share.Extension `json:"to"`
		Count int             `json:"count"`
		Names []share.Name    `json:"names"`
	}{"extended", q.To, q.Count, q.Names}
	if agrees {
		con.PrintResult(result, "shared  %s, also %s", control.NameSharesOf(q), control.DescribeExtension(q))
		return nil
	}
	result.Event = "not_extended"
	con.PrintResult(result, "kept    %s, not shared %s; p2pshare add --extend %s changes that", control.NameSharesOf(q), control.DescribeExtension(q), q.To)
	return nil
}

// NoteReachQuestions names the shares that wait for an answer, and the command that gives it.
func NoteReachQuestions(con *console.Console, questions []share.ReachQuestion) {
	for _, q := range questions {
		f := control.DescribeReachQuestion(q)
		con.PrintNote("%s; %s", f.Message, f.Remedy)
	}
}
