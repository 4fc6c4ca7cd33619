package grouping

import (
	"bufio"
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/spf13/cobra"
)

func recoverCommand(con *console.Console) *cobra.Command {
	var req groups.GroupRequest
	var keyFile string
	var yes bool
	cmd := &cobra.Command{
		Use:   "recover",
		Short: "Continue a group that lost its quorum permanently",
		Long: `The group continues in a new epoch, with this device and the members that it reaches.
Run the command on the member whose log is the longest. It shows which one that is
and what may be lost, and asks before it changes anything.

This device must be an admin's, or have the recovery key that group create printed:
--key FILE, or - for standard input.

If the group still works but lacks changes that this device knows, for example after
a disk was restored to an older state, the command pins them again in the group,
and this device rejoins. Nothing is lost on either side. If that group has no leader
any more, --force begins a new epoch.

The command also makes a new admin when all admins are lost: run it with the
recovery key on the leader. That excludes only the admins.

Otherwise, members that are not reached are excluded: they are refused when they
return, and can be invited again. If they were only disconnected, they may have
continued without this device. Their changes since then are lost when they meet it.`,
		Args: console.ExpectArgs("", 0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			var err error
			req.Key, err = readRecoveryKey(con, keyFile)
			if err != nil {
				return err
			}
			return connect.RunCommand(con, cmd, connect.NeedNetwork, func(ctx context.Context, use *connect.Session) error {
				survey, err := use.Survey(ctx, req.Group)
				if err != nil {
					return err
				}
				if err := confirmRecovery(con, cmd, survey, req, yes); err != nil {
					return err
				}
				req.Group = survey.Group
				if len(survey.Members) > 0 {
					req.Seen = &survey.Members[0]
				}
				done, err := use.ChangeGroup(ctx, "recover", req)
				if err != nil {
					return markUnknownIfDaemonStopped(err, "p2pshare group status")
				}
				printGroupDone(con, done)
				if survey.Diverged != "" && done.Epoch == survey.Epoch {
					con.PrintNote("changes to members, roles and settings since then are not restored: check p2pshare group members")
					return nil
				}
				con.PrintNote("members that are not in epoch %d are refused; p2pshare group invite lets them join again", done.Epoch)
				return nil
			})
		},
	}
	addGroupFlag(cmd, &req.Group)
	cmd.Flags().StringVar(&keyFile, "key", "", "read the recovery key from `FILE`; - is standard input")
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask")
	cmd.Flags().BoolVar(&req.Force, "force", false, "continue even if another member's log is longer")
	return cmd
}

func confirmRecovery(con *console.Console, cmd *cobra.Command, s groups.GroupSurvey, req groups.GroupRequest, yes bool) error {
	name := share.Escape(s.Group)
	showSurvey(con, s)
	switch {
	case s.Diverged != "" && !req.Force:
		return nil // this recovery loses no changes, so there is nothing to confirm
	case s.Leader != "" && s.NoAdmin && req.Key == "":
		return fault.Errorf(fault.Refused, "%s has a leader, but no admin answers", name).
			WithHint("start p2pshare on an admin's device; if it is lost permanently, run this command on the leader, %s, with the recovery key that group create printed: --key FILE", share.Escape(string(s.Leader)))
	case s.Leader != "" && s.NoAdmin && s.Leader != s.Members[0].Peer: // s.Members[0] is this peer
		return fault.Errorf(fault.Refused, "%s leads %s, and only the leader can continue without an admin", report.MentionMember(string(s.Leader)), name).
			WithHint("run this command on that device")
	case s.Leader != "" && !s.NoAdmin:
		return fault.Errorf(fault.Refused, "%s has a leader, %s: there is nothing to recover", name, report.MentionMember(string(s.Leader))).
			WithHint("p2pshare group remove DEVICE removes a lost member")
	case s.Ahead != "" && !req.Force:
		return fault.Errorf(fault.Refused, "the log of %s is longer than this device's", share.Escape(string(s.Ahead))).
			WithHint("run this command on that device; --force continues without its changes")
	case !s.Admin && req.Key == "":
		return fault.Errorf(fault.Refused, "this device is not an admin of %s", name).
			WithHint("give the recovery key that group create printed: --key FILE")
	case yes:
		return nil
	}
	if !console.IsTerminal(con.IO.In) {
		return console.UsageError(cmd, "this command asks first, and standard input is no terminal").WithHint("read what it prints, and run it again with --yes")
	}
	fmt.Fprintf(con.IO.Err, "begin epoch %d of %s with this device as only voter? Type the group's name: ", s.Epoch+1, name)
	answer, err := bufio.NewReader(io.LimitReader(con.IO.In, 1<<10)).ReadString('\n')
	if err != nil || strings.TrimSpace(answer) != s.Group {
		return fault.Errorf(fault.Refused, "that is not the name of the group: nothing was changed")
	}
	return nil
}

// showSurvey prints the state of a group that is to be recovered. It writes to stderr, because the user must
// read it before answering, even if stdout is redirected.
func showSurvey(con *console.Console, s groups.GroupSurvey) {
	say := func(format string, args ...any) {
		if !con.Quiet {
			fmt.Fprintf(con.IO.Err, format+"\n", args...)
		}
	}
	name := share.Escape(s.Group)
	if s.Diverged != "" {
		say("%s: %s", name, s.Diverged)
		say("the missing pins are added to the group again, and this device rejoins")
		return
	}
	if s.Split != "" {
		say("%s: %s", name, s.Split)
		say("a new epoch makes this device's side the group; members of the other side stay stopped until")
		say("they leave and join again. Their changes since the split are lost.")
		return
	}
	heard := "has heard from no leader since it started"
	if s.Age >= 0 {
		heard = "heard from a leader " + time.Duration(s.Age*float64(time.Second)).Round(time.Second).String() + " ago"
	}
	say("%s is in epoch %d; this device %s", name, s.Epoch, heard)
	silent := 0
	for _, m := range s.Members {
		what := "does not answer"
		switch {
		case m.Answers:
			what = fmt.Sprintf("log ends at %d, of term %d", m.Last, m.LastTerm)
		case m.Vote == coord.Voter:
			silent++
		}
		if m.Self {
			what += ", this device"
		}
		say("  %s  %-7s  %s", share.Escape(string(m.Peer)), m.Vote, what)
	}
	if excluded := nameExcludedMembers(con, s); excluded != "" && (s.Leader == "" || s.NoAdmin) {
		say("these devices are excluded, and will have to join again: %s", excluded)
	}
	if s.Leader != "" || len(s.Members) == 0 {
		return
	}
	if silent > 0 {
		say("%s not reached: their changes after log index %d are lost", human.Plural(silent, "voter"), s.Members[0].Last)
	}
	say("the group continues with this device's log, up to log index %d", s.Members[0].Last)
}

func nameExcludedMembers(con *console.Console, s groups.GroupSurvey) string {
	var list []string
	for _, m := range s.Members {
		if m.Excluded {
			list = append(list, readMemberNames(con).nameMember(m.Peer))
		}
	}
	slices.Sort(list)
	return strings.Join(list, ", ")
}

// readRecoveryKey reads the recovery key from a file, or returns "" if no file is named. The key is no command-line
// argument, because other users could see it there.
func readRecoveryKey(con *console.Console, file string) (string, error) {
	if file == "" {
		return "", nil
	}
	text, err := readKeyFileOrStdin(con, file, recoveryMax)
	if err != nil {
		return "", err
	}
	key, err := groups.ParseRecoveryKey(text)
	if key == nil || err != nil {
		hint := "p2pshare group create prints one: 64 hex digits"
		if words, _ := groups.SplitRecoveryFile(text); isRecoveryPhrase(words) {
			hint += "; the 12 words there are the recovery phrase for encrypted files: p2pshare group restore --sealed"
		}
		return "", fault.Errorf(fault.Usage, "there is no recovery key in %s", share.Escape(file)).WithHint("%s", hint)
	}
	return hex.EncodeToString(key.Seed()), nil
}

// readKeyFileOrStdin reads a text file of at most limit bytes, or standard input if file is -.
func readKeyFileOrStdin(con *console.Console, file string, limit int64) (string, error) {
	in := con.IO.In
	if file != console.FromStdin {
		f, err := osfile.Open(file)
		if err != nil {
			return "", err
		}
		defer f.Close()
		in = f
	}
	text, err := io.ReadAll(io.LimitReader(in, limit+1))
	if int64(len(text)) > limit {
		return "", fault.Errorf(fault.Usage, "%s has more than %d bytes, so it is no recovery key", share.Escape(file), limit)
	}
	if decoded, err := share.DecodeText(text); err == nil { // some editors save UTF-16 or add a byte order mark
		text = decoded
	}
	return string(text), err
}
