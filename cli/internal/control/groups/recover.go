package groups

import (
	"context"
	"crypto/ed25519"
	"encoding/hex"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/p2pshare/p2pshare/cli/internal/control/groupsafety"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/names"
)

// GroupSurvey is the answer of GET /groups/survey. It describes a group that may have lost the majority of
// its voters.
type GroupSurvey struct {
	Group  string     `json:"group"` // local name of the group
	ID     string     `json:"id"`
	Epoch  uint64     `json:"epoch"`           // number of the group's epoch; each recovery begins a new one
	Leader coord.Peer `json:"leader"`          // present leader; empty: none
	Ahead  coord.Peer `json:"ahead,omitempty"` // member with a longer log than this peer, where a recovery would lose fewer changes; left out: none
	Admin  bool       `json:"admin"`           // true: this peer is an admin, so it can recover the group without the recovery key
	// true: no admin answers. With the recovery key, the group can then be recovered even if it has a leader.
	NoAdmin bool    `json:"no_admin,omitempty"`
	Age     float64 `json:"age_s"`           // seconds since this peer heard from a leader; negative: never
	Split   string  `json:"split,omitempty"` // error message if the group was recovered twice independently; the list of members is empty then
	// Error message if the group has lost changes that this peer still has. A recovery restores the changes.
	// If there is a message, the list of members is empty.
	Diverged string           `json:"diverged,omitempty"`
	Members  []coord.Standing `json:"members"` // log of each member; this peer comes first
}

// surveyGroup answers GET /groups/survey.
func (s *Server) surveyGroup(r *http.Request) ([]*GroupSurvey, error) {
	c, err := s.requireCoord()
	if err != nil {
		return nil, err
	}
	g, err := pickJoinedGroup(c, r.URL.Query().Get("group"))
	if err != nil {
		return nil, err
	}
	survey, err := c.Survey(r.Context(), g.ID())
	if err != nil {
		return nil, err
	}
	line := &GroupSurvey{Group: g.Name(), ID: g.ID().String(), Epoch: survey.Epoch, Leader: survey.Leader(), Ahead: survey.Ahead(),
		Admin: survey.Admin, NoAdmin: survey.NoAdmin, Age: survey.Age.Seconds(), Members: append([]coord.Standing{}, survey.Members...)}
	if survey.Split != nil {
		line.Split = fault.OneLine(survey.Split.Error())
	}
	if survey.Diverged != nil {
		line.Diverged = fault.OneLine(survey.Diverged.Error())
	}
	for i := range line.Members {
		line.Members[i].Problem = fault.OneLine(line.Members[i].Problem)
	}
	return []*GroupSurvey{line}, nil
}

// runBackupOrRecoveryOp performs the operations recover, backup and restore.
func runBackupOrRecoveryOp(ctx context.Context, c *coord.Coord, op string, req GroupRequest) (*GroupDone, error) {
	key, err := ParseRecoveryKey(req.Key)
	if err != nil {
		return nil, err
	}
	if op == "restore" {
		return restoreBackup(ctx, c, req, key)
	}
	g, err := pickJoinedGroup(c, req.Group)
	if err != nil {
		return nil, err
	}
	done := &GroupDone{Group: g.Name(), ID: g.ID().String()}
	if op == "backup" {
		done.Did = "saved"
		done.Backup, err = writeBackupFile(ctx, c, g, req)
		return done, err
	}
	done.Did = "recovered"
	o := coord.RecoverOptions{Key: key, Behind: req.Force}
	if req.Seen != nil {
		o.Seen = *req.Seen
	}
	done.Epoch, err = c.Recover(ctx, g.ID(), o)
	return done, err
}

// recoveryLabel finds the recovery key in the output of "p2pshare group create", which is text or JSON.
var recoveryLabel = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?im)^\W*recovery(?: key)?\b|"recovery_key"`)
})

// recoveryDigits matches a key, and in it the 64 hexadecimal digits. Earlier versions printed no prefix. On paper a key is
// often written in groups, or on several lines.
var recoveryDigits = sync.OnceValue(func() *regexp.Regexp {
	prefix := strings.Join(strings.Split(names.RecoveryKeyPrefix, ""), `\s*`)
	return regexp.MustCompile(`(?i)^[\s:"]*((?:` + prefix + `\s*)?((?:[0-9a-f][\s:-]*){64}))(?:\W|$)`)
})

// ParseRecoveryKey finds a recovery key in a text: either in the output of the command "p2pshare group create",
// or the key alone. It returns nil if text is empty.
func ParseRecoveryKey(text string) (ed25519.PrivateKey, error) {
	if strings.TrimSpace(text) == "" {
		return nil, nil
	}
	alone := true
	if at := recoveryLabel().FindStringIndex(text); at != nil {
		text = text[at[1]:]
		alone = false
	}
	found := recoveryDigits().FindStringSubmatch(text)
	if found == nil || (alone && strings.TrimSpace(text) != strings.TrimSpace(found[1])) {
		return nil, fault.Errorf(fault.Usage, "invalid recovery key").WithHint("p2pshare group create prints one: 64 hex digits")
	}
	seed, err := hex.DecodeString(strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) || r == ':' || r == '-' {
			return -1
		}
		return r
	}, found[2]))
	if err != nil {
		return nil, err
	}
	return ed25519.NewKeyFromSeed(seed), nil
}

// GroupBackup describes a backup of a group.
type GroupBackup struct {
	File    string     `json:"file"`    // absolute path of the backup
	Name    string     `json:"name"`    // name that the group's founder chose
	ID      string     `json:"id"`      // ID of the group
	Epoch   uint64     `json:"epoch"`   // number of the group's epoch; each recovery begins a new one
	Index   uint64     `json:"index"`   // log index of the last change in the backup
	At      string     `json:"at"`      // time of the backup, in RFC 3339
	By      coord.Peer `json:"by"`      // peer that made and signed the backup
	Admin   bool       `json:"admin"`   // true: the peer that made the backup was an admin of the group
	Names   int        `json:"names"`   // number of names in the group
	Pins    int        `json:"pins"`    // number of pinned files and directories
	Members int        `json:"members"` // number of members
	Stale   bool       `json:"stale"`   // true: the group had no quorum, so the backup may lack recent changes
}

// NewGroupBackup describes the backup in a file.
func NewGroupBackup(file string, b coord.Backup) *GroupBackup {
	return &GroupBackup{File: file, Name: b.Name, ID: b.Group.String(), Epoch: b.Epoch, Index: b.Index,
		At: b.At.Format(time.RFC3339), By: coord.Peer(b.By.String()), Admin: b.Admin,
		Names: b.Names, Pins: b.Pins, Members: b.Members, Stale: b.Stale}
}

// writeBackupFile writes the backup to a temporary file and renames it, so that the final file is always complete.
func writeBackupFile(ctx context.Context, c *coord.Coord, g *coord.Group, req GroupRequest) (*GroupBackup, error) {
	if !filepath.IsAbs(req.File) {
		return nil, fault.Errorf(fault.Usage, "%s is not an absolute path", osfile.Quote(req.File))
	}
	if _, err := os.Lstat(req.File); err == nil && !req.Force {
		return nil, fault.Errorf(fault.Refused, "%s already exists", share.Escape(req.File)).WithHint("replace it with --force")
	}
	out, err := osfile.CreateTemp(filepath.Dir(req.File), "."+filepath.Base(req.File)+"-*.p2p-part") // only this user can read the file
	if err != nil {
		return nil, err
	}
	b, err := c.Backup(ctx, g.ID(), out)
	if err != nil {
		return nil, errors.Join(err, out.Close(), os.Remove(out.Name()))
	}
	if err := osfile.ReplaceFile(req.File, out); err != nil {
		return nil, err
	}
	return NewGroupBackup(req.File, b), nil
}

func restoreBackup(ctx context.Context, c *coord.Coord, req GroupRequest, key ed25519.PrivateKey) (*GroupDone, error) {
	in, err := osfile.Open(req.File)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	restore := c.Restore
	if !req.Force {
		restore = c.RestoreEnded
		if err := checkGroupEnded(ctx, c, in, key); err != nil {
			return nil, err
		}
	}
	g, err := restore(ctx, in, req.Group, key)
	if err != nil {
		return nil, err
	}
	return &GroupDone{Did: "restored", Group: g.Name(), ID: g.ID().String(), Epoch: g.Epoch()}, nil
}

// checkGroupEnded asks the members of a backup's group whether it has ended. It reads the backup, and then seeks back to its start.
func checkGroupEnded(ctx context.Context, c *coord.Coord, in io.ReadSeeker, key ed25519.PrivateKey) error {
	b, err := c.MayRestore(in, key)
	if err == nil {
		_, err = in.Seek(0, io.SeekStart)
	}
	if err != nil {
		return err
	}
	members, err := c.AskMembers(ctx, in)
	if err == nil {
		_, err = in.Seek(0, io.SeekStart)
	}
	if err != nil {
		return err
	}
	return groupsafety.CheckRestore(b, members)
}
