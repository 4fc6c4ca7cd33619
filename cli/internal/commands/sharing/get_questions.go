package sharing

import (
	"context"
	"fmt"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// askForSimilarName offers the similar names that err suggests for a name that was not found. It returns the one that the user
// accepts, or "". Enter accepts none, because any device can share a file under a similar name.
func askForSimilarName(ctx context.Context, con *console.Console, what string, err error) string {
	if err == nil || !con.IsInteractive() {
		return ""
	}

	intro := fmt.Sprintf("%q was not found, but this network has a similar name.\n", what)
	for _, name := range fault.Of(err).Similar {
		if ctx.Err() != nil {
			break
		}
		if agrees, _ := con.AskForConsent(ctx, fmt.Sprintf("%sDownload %q?", intro, name)); agrees {
			return name
		}
		intro = ""
	}
	return ""
}

// askWhichCandidate lets the user pick a candidate if err is about an ambiguous name. It returns err unchanged if there is
// nothing to choose from. It also does so if the user can't be asked: in a pipe, with --json or with -q.
func askWhichCandidate(ctx context.Context, con *console.Console, err error) (pick content.ID, _ error) {
	if err == nil || !con.IsInteractive() {
		return pick, err
	}
	e := fault.Of(err)
	if e.Code != fault.Ambiguous || len(e.Candidates) == 0 {
		return pick, err
	}

	chosen, err := con.PickCandidate(ctx, e)
	if err != nil {
		return pick, err
	}
	return chosen.ID, nil
}

// takenNameAnswer is what the user wants if the target of a download is taken.
type takenNameAnswer int

const (
	saveNothing takenNameAnswer = iota
	keepBoth
	replaceOld
)

// askAboutTakenName offers the path that err suggests in place of a target that is taken. It offers to replace the target only if that
// is an untouched old version. Enter keeps both, because a name like scan.pdf may now mean another document.
func askAboutTakenName(ctx context.Context, con *console.Console, err error) takenNameAnswer {
	e := fault.Of(err)
	if e == nil || e.Beside == "" || !con.IsInteractive() {
		return saveNothing
	}

	situation := e.Message
	choices := "[Y/n]"
	if e.IsCopy {
		situation += "; --delete or --force would update it"
	}
	if e.IsOldVersion {
		situation = share.Escape(console.RelativePath(e.Existing)) + " is an earlier download from the same publisher, and you have not changed it"
		choices = "[Y/n, or r to replace it]"
	}

	answer, err := con.Choose(ctx, fmt.Sprintf("%s\nSave the download as %q?", situation, console.RelativePath(e.Beside)), choices)
	switch {
	case err != nil:
		return saveNothing
	case answer == "" || console.IsYes(answer):
		return keepBoth
	case e.IsOldVersion && (strings.EqualFold(answer, "r") || strings.EqualFold(answer, "replace")):
		return replaceOld
	}
	return saveNothing
}

// askAboutLoss returns the version whose loss of most files the user accepts, or the zero ID. Enter accepts nothing.
func askAboutLoss(ctx context.Context, con *console.Console, err error) content.ID {
	e := fault.Of(err)
	if e == nil || e.LossIn.IsZero() || !con.IsInteractive() {
		return content.ID{}
	}

	if agrees, _ := con.AskForConsent(ctx, e.Message+"\nMove them to .p2pshare-old?"); !agrees {
		return content.ID{}
	}
	return e.LossIn
}
