package groupsafety

import (
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/share"
)

var members = []coord.Member{{Peer: "ann", Roles: coord.RoleAdmin}, {Peer: "bob", Roles: coord.RoleWriter}}

func TestLacksPermission(t *testing.T) {
	for _, x := range []struct {
		by, peer coord.Peer
		want     bool
	}{{"ann", "bob", false}, {"bob", "ann", true}, {"bob", "bob", false}, {"follower", "bob", false}} {
		if got := (Change{By: x.by, Peer: x.peer, Members: members}).LacksPermission(); got != x.want {
			t.Errorf("%s removes %s: LacksPermission = %t, want %t", x.by, x.peer, got, x.want)
		}
	}
}

func TestRefusalsAndWarnings(t *testing.T) {
	text := func(err error) string {
		if err == nil {
			return ""
		}
		return fault.Of(err).Message + " / " + fault.Of(err).Hint
	}
	plan := func(by coord.Peer, op string, p coord.Plan) string {
		return text(Change{Op: op, Peer: "bob", Role: "admin", By: by, Members: members, Plan: p}.CheckPlan())
	}
	unsafe := coord.Plan{Unsafe: "no quorum"}
	voter := coord.Member{MayVote: true, Vote: coord.Voter}
	learner := coord.Member{MayVote: true, Vote: coord.Learner}
	backup := coord.Backup{Name: "office"}
	bob := []coord.Peer{"bob"}
	for _, x := range []struct {
		name, got string
		want      string // a part of the text; empty: there is none
	}{
		{"a safe plan", plan("ann", "remove", coord.Plan{Warnings: []string{"even"}}), ""},
		{"leave", plan("bob", "leave", unsafe), "no quorum / p2pshare group plan leave shows"},
		{"remove", plan("ann", "remove", unsafe), "p2pshare group plan remove bob shows"},
		{"revoke", plan("ann", "revoke", unsafe), "p2pshare group plan revoke bob admin shows"},
		{"by a follower", plan("follower", "remove", unsafe), "anyway, if this device is an admin"},
		{"one admin", plan("ann", "revoke", coord.Plan{Unsafe: "one admin", MoreAdmins: true}), "anyway; to add another admin first"},

		{"no last copy", text(CheckLastCopies(coord.LastCopies{}, true)), ""},
		{"the own last copy", text(CheckLastCopies(coord.LastCopies{Contents: 1}, true)), "of 1 pinned file or folder: this device has not left"},
		{"last copies of another member", text(CheckLastCopies(coord.LastCopies{Contents: 5, Names: []string{"a\n", "b"}}, false)),
			`of 5 pinned files or folders (a\x0a, b, …): the member was not removed`},
		{"drained", text(CheckDrained("office", coord.Draining{})), ""},
		{"not drained", text(CheckDrained("office", coord.Draining{Contents: 2})), "no other member has room for 2 pinned files"},

		{"an ended group", text(CheckRestore(backup, coord.BackupMembers{})), ""},
		{"an active group", text(CheckRestore(backup, coord.BackupMembers{Living: bob, Newer: bob})), "group office is still active"},
		{"newer changes", text(CheckRestore(backup, coord.BackupMembers{Newer: bob})), "bob has changes to group office"},

		{"three voters", WarnAboutVotes([]coord.Member{voter, voter, voter}), ""},
		{"two voters", WarnAboutVotes([]coord.Member{voter, {}, voter}), "pinning needs both"},
		{"a waiting voter", WarnAboutVotes([]coord.Member{voter, learner}), "one member votes"},

		{"a capacity that fits", WarnAboutCapacity(3<<30, share.Usage{Free: 1 << 30, Used: 2 << 30}), ""},
		{"a disk of unknown size", WarnAboutCapacity(3<<30, share.Usage{Free: -1}), ""},
		{"a small disk", WarnAboutCapacity(3<<30, share.Usage{Free: 5 << 20}), "room for 5 MiB of copies, but the capacity is 3.0 GiB"},
	} {
		if !strings.Contains(x.got, x.want) || (x.got == "") != (x.want == "") {
			t.Errorf("%s: the text is %q, want %q", x.name, x.got, x.want)
		}
	}
}
