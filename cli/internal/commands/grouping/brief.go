package grouping

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/url"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/share"
	sharereport "github.com/p2pshare/p2pshare/share/report"
	"github.com/spf13/cobra"
)

// memberNames names the members of a group in the output of one command.
type memberNames struct {
	human.Devices
	style console.Style
}

func readMemberNames(con *console.Console) memberNames {
	return memberNames{con.Devices(), con.OutStyle()}
}

// nameMember returns the name of a member in brief output, and otherwise its ID.
func (n memberNames) nameMember(member coord.Peer) string {
	if p, err := share.ParsePeerID(string(member)); err == nil && n.Brief {
		return n.Name(p)
	}
	return share.Escape(string(member))
}

// wordSentence returns the text of a sentence. In brief output its members have names.
func (n memberNames) wordSentence(s sharereport.Sentence) string {
	if !n.Brief {
		return fault.OneLine(s.String())
	}
	var b strings.Builder
	for _, part := range s.Brief() {
		if part.Device != "" {
			part.Text = n.Name(part.Device)
		}
		b.WriteString(part.Text)
	}
	return fault.OneLine(b.String())
}

// nameSubject returns what a change in the log is about.
func (n memberNames) nameSubject(c groups.ChangeLine) string {
	words := strings.Split(share.Escape(cmp.Or(c.Subject, "-")), " ")
	if i, hasMember := memberPositions[c.What]; hasMember && i < len(words) {
		words[i] = n.nameMember(coord.Peer(words[i]))
	}
	return strings.Join(words, " ")
}

// memberPositions has, for each kind of change that is about a member, the index of its ID among the words that the log stores.
var memberPositions = map[string]int{"member": 0, "remove": 0, "join": 0, "grant": 1, "revoke": 1, "away": 1}

// petnameSuffix returns the petname for a line that has the member's ID. It comes last, because scripts count the columns.
func (n memberNames) petnameSuffix(member coord.Peer) string {
	if p, err := share.ParsePeerID(string(member)); err == nil && !n.Brief && n.Petname(p) != "" {
		return "  " + n.Who(p)
	}
	return ""
}

// briefStateText describes a group without the terms of Raft: who is online, and whether the group can make changes.
func briefStateText(g groups.GroupStatus, names memberNames) string {
	online := 0
	for _, m := range g.Members {
		if m.Up {
			online++
		}
	}
	var b strings.Builder
	fmt.Fprintf(&b, "  %d of %s online", online, human.Plural(len(g.Members), "member"))
	var rows [][]string
	for _, m := range g.Members {
		state := "online"
		if !m.Up {
			state = names.style.Red("offline")
		}
		roles := m.Roles.String()
		if m.Vote != coord.Voter {
			roles += ", no vote"
		}
		if m.Peer == g.Leader {
			roles += ", leader"
		}
		rows = append(rows, []string{"  " + names.nameMember(m.Peer), state, names.style.Dim(roles) + names.style.Red(troubleText(m))})
	}
	columns := []human.Column{{Header: "  MEMBER"}, {Header: "STATE"}, {Header: "ROLES", IsProse: true}}
	b.WriteString("\n" + strings.Join(human.Table(columns, rows, human.ScreenColumns), "\n"))
	switch {
	case g.Unreachable:
		fmt.Fprintf(&b, "\n  no member answers: %s", staleText(g.Age))
	case g.Leader == "" || g.VotersUp <= g.Voters/2:
		fmt.Fprintf(&b, "\n  %s", names.style.Red("nothing can be pinned or changed here now"))
	case g.CanLose == 0:
		b.WriteString("\n  pinning works, but stops if a member with a vote goes offline now")
	default:
		fmt.Fprintf(&b, "\n  pinning works, even with %s offline", human.Plural(g.CanLose, "more member"))
	}
	if g.Follows {
		b.WriteString("\n  this device follows the group, and is not a member")
	}
	return b.String() + names.style.Sprintf("\n  %s; p2pshare pins shows the copies", human.Plural(g.Pins, "pin"))
}

// noteOfflineMembers names the members that are offline, below a brief list of pins.
func noteOfflineMembers(ctx context.Context, con *console.Console, use *connect.Session, group string) {
	con.Out.Flush()
	names := readMemberNames(con)
	for g, err := range use.Groups(ctx, group) {
		if err != nil { // the list is complete without this note
			return
		}
		for _, m := range g.Members {
			if !m.Up {
				con.PrintNote("%s is offline", names.nameMember(m.Peer))
			}
		}
	}
}

// findMember returns the peer that an argument means: a peer ID, a petname, or the alias or short ID of a member.
func findMember(con *console.Console, cmd *cobra.Command, group, text string) (peer.ID, error) {
	if _, err := config.Read(con, cmd); err != nil {
		return "", err
	}
	devices := con.Devices()
	if p, err := devices.ParsePublisher(text); err == nil {
		return p, nil
	}
	aliases := map[peer.ID]string{} // with this device's own
	maps.Copy(aliases, devices.Aliases)
	devices.Aliases = aliases

	var members []peer.ID
	unknown := console.UsageError(cmd, "%q is not a device ID, a contact or the name of a member", text).WithHint("p2pshare group members lists them")
	if connect.RunWithDaemon(con, cmd, func(ctx context.Context, client *control.Client) error {
		if own, err := client.Status(ctx); err == nil {
			aliases[own.PeerID] = own.Alias
		}
		for m, err := range client.GroupMembers(ctx, url.Values{"group": {group}, "stale": {"true"}}) {
			if err != nil {
				return err
			}
			if p, err := share.ParsePeerID(string(m.Peer)); err == nil {
				members = append(members, p)
			}
		}
		return nil
	}) != nil {
		return "", unknown // the command of the hint explains why there is no list
	}
	p, err := devices.Find(text, members)
	if p == "" && err == nil {
		return "", unknown
	}
	return p, err
}
