// Package groupsafety decides which changes of a group need --force, and which get a warning, as functions of plain values.
// Package groups asks the members for the facts. Package coord computes the effects of a change, and checks permissions.
//
// Begin with [Change]. All errors are for the user.
package groupsafety

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
)

// Change takes a member, or one of its roles, out of a group.
type Change struct {
	Op      string     // leave, remove or revoke
	Peer    coord.Peer // the affected member
	Role    string     // for revoke
	By      coord.Peer // this peer
	Members []coord.Member
	Plan    coord.Plan // the effects
}

// LacksPermission reports whether the group will refuse the change anyway. Advice to force it would then be useless.
func (c Change) LacksPermission() bool {
	self, isMember := c.findSelf()
	return isMember && !self.Roles.Has(coord.RoleAdmin) && c.Peer != c.By
}

func (c Change) findSelf() (_ coord.Member, isMember bool) {
	for _, m := range c.Members {
		if m.Peer == c.By {
			return m, true
		}
	}
	return coord.Member{}, false
}

// CheckPlan returns an error if the group would have too few voters or admins after the change.
func (c Change) CheckPlan() error {
	if c.Plan.Unsafe == "" {
		return nil
	}
	refusal := fault.Errorf(fault.Refused, "%s", fault.OneLine(c.Plan.Unsafe))
	takesLastVote := c.Plan.Before.Voters > 0 && c.Plan.After.Voters == 0
	switch {
	case c.Plan.EndsGroup:
		return refusal.WithHint("get the files that you need first: p2pshare pins lists them; --force ends the group anyway (the copies stay on this disk, and p2pshare gc lists them)")
	case c.Plan.LeavesNoAdmin: // the group refuses this change even with --force
		return refusal.WithHint("first add another admin: p2pshare group grant DEVICE admin")
	case takesLastVote:
		return refusal.WithHint("first let a member that is online vote: p2pshare group grant DEVICE voter")
	}

	hint := "p2pshare group plan " + c.Op
	if c.Op != "leave" {
		hint += " " + string(c.Peer)
	}
	if c.Op == "revoke" {
		hint += " " + c.Role
	}
	hint += " shows the effects; --force makes the change anyway"
	if _, isMember := c.findSelf(); !isMember { // its roles are then unknown
		hint += ", if this device is an admin"
	}
	if c.Plan.MoreAdmins {
		hint += "; to add another admin first: p2pshare group grant DEVICE admin"
	}
	return refusal.WithHint("%s", hint)
}

// ExplainLostMajority rewords the refusal of a client with KeepMajority. It returns other errors unchanged.
func ExplainLostMajority(err error) error {
	refusal, isAnswer := errors.AsType[*coord.AnswerError](err)
	if !isAnswer || !errors.Is(err, coord.ErrConflict) {
		return err
	}
	return fault.Errorf(fault.Refused, "%s", fault.OneLine(refusal.Message)).
		WithHint("a member has just gone offline: run the command again when it is back; --force makes the change anyway")
}

// CheckLastCopies returns an error if a member that leaves or is removed has the last replica of a content.
func CheckLastCopies(last coord.LastCopies, isSelf bool) error {
	switch {
	case last.Contents == 0:
		return nil
	case isSelf:
		return fault.Errorf(fault.Refused, "%s: this device has not left", DescribeLastCopies(last)).
			WithHint("to move the copies to other members first: p2pshare group leave --drain; to leave anyway: --force (the copies stay on this disk, and p2pshare gc lists them)")
	}
	return fault.Errorf(fault.Refused, "%s: the member was not removed", DescribeLastCopies(last)).
		WithHint("if the member is running, move its copies to other members first with p2pshare group leave --drain there; to remove it anyway: --force (its copies stay on its disk, and count again if it rejoins)")
}

// DescribeLastCopies returns the reason for the error of CheckLastCopies.
func DescribeLastCopies(last coord.LastCopies) string {
	text := "no other member has a proven copy of " + countContents(last.Contents, last.Versions)
	if len(last.Names) == 0 {
		return text
	}
	names := make([]string, len(last.Names))
	for i, n := range last.Names {
		names[i] = share.Escape(n)
	}
	if last.Contents > len(names) {
		names = append(names, "…")
	}
	return text + " (" + strings.Join(names, ", ") + ")"
}

// CheckDrained returns an error if this peer still has replicas that it could not move to other members.
func CheckDrained(group string, left coord.Draining) error {
	if left.Contents == 0 {
		return nil
	}
	if left.Contents == left.Versions {
		return fault.Errorf(fault.NoSpace, "this device has not left the group: %s would be lost, because other members lack room or run an older p2pshare, or a version is damaged or partly deleted", countContents(left.Contents, left.Versions)).
			WithHint("see p2pshare pins NAME; update the members, or raise their capacity: p2pshare group set --capacity SIZE; to leave %q anyway: p2pshare group leave --drain --force; to stay: p2pshare group set --no-store=false", share.Escape(group))
	}
	return fault.Errorf(fault.NoSpace, "this device has not left the group: no other member has room for %s", countContents(left.Contents, left.Versions)).
		WithHint("invite another member, or raise a member's capacity: p2pshare group set --capacity SIZE; to leave %q anyway: p2pshare group leave --drain --force; to stay: p2pshare group set --no-store=false", share.Escape(group))
}

// countContents describes some replicas, of which some are earlier versions.
func countContents(all, versions int) string {
	earlier := strconv.Itoa(versions) + " earlier versions"
	switch versions {
	case 0:
		return countPinned(all)
	case 1:
		earlier = "1 earlier version"
	}
	if all == versions {
		return earlier
	}
	return countPinned(all-versions) + " and " + earlier
}

func countPinned(n int) string {
	if n == 1 {
		return "1 pinned file or folder"
	}
	return strconv.Itoa(n) + " pinned files or folders"
}

// CheckRestore returns an error if members of a backup's group are still active or have newer changes, because a restore would
// exclude these members.
func CheckRestore(b coord.Backup, members coord.BackupMembers) error {
	made := b.At.Local().Format("2006-01-02")
	until := b.At.Local().Format("2006-01-02 15:04 MST")
	switch {
	case len(members.Living) > 0:
		return fault.Errorf(fault.Refused, "nothing was restored: group %s is still active; %d of its members of %s respond, for example %s",
			share.Escape(b.Name), len(members.Living), made, report.MentionMember(string(members.Living[0]))).
			WithHint("to test a backup without restoring it: p2pshare group verify FILE; --force ends the active group: its members are removed, and all changes since %s are lost", until)
	case len(members.Newer) > 0:
		return fault.Errorf(fault.Refused, "nothing was restored: %s has changes to group %s that are newer than the backup", report.MentionMember(string(members.Newer[0])), share.Escape(b.Name)).
			WithHint("run p2pshare group recover --key FILE on that member, which keeps them; --force restores the backup, and all changes since %s are lost", until)
	}
	return nil
}

// WarnAboutVotes returns a warning if a changed vote has left two members that may vote, or "".
func WarnAboutVotes(members []coord.Member) string {
	candidates := slices.DeleteFunc(slices.Clone(members), func(m coord.Member) bool { return !m.MayVote })
	switch {
	case len(candidates) != 2:
		return ""
	case candidates[0].IsSuccessor || candidates[1].IsSuccessor:
		return "one member votes; the second gets its vote when the first leaves, or when you revoke the first"
	case candidates[0].Vote == candidates[1].Vote:
		return "two voters are left, and pinning needs both: revoke one more vote, so that only the device that is always on has one"
	}
	return "one member votes; the second gets its vote when there is a third, or when you revoke the first"
}

// WarnAboutCapacity returns a warning if the disk of this peer is smaller than the capacity that it offers to a group.
func WarnAboutCapacity(capacity int64, u share.Usage) string {
	if u.Free < 0 || capacity <= u.Free+u.Used {
		return ""
	}
	return fmt.Sprintf("the disk has room for %s of copies, but the capacity is %s: copies that do not fit wait for free space", formatCapacity(u.Free+u.Used), formatCapacity(capacity))
}

func formatCapacity(bytes int64) string {
	if bytes < 1<<30 {
		return fmt.Sprintf("%d MiB", bytes>>20)
	}
	return fmt.Sprintf("%.1f GiB", float64(bytes)/(1<<30))
}
