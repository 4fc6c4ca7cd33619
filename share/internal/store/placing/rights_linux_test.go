package placing

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"golang.org/x/sys/unix"
)

// passOnTeamACL sets a default ACL that gives access only to the owner and the user 1234.
func passOnTeamACL(t *testing.T, dir string) {
	const owner, user, group, mask, others = 1, 2, 4, 16, 32
	type entry struct {
		kind, rights uint16
		id           uint32
	}
	version := []byte{2, 0, 0, 0}
	acl, err := binary.Append(version, binary.LittleEndian, []entry{{owner, 7, 0}, {user, 7, 1234}, {group, 0, 0}, {mask, 7, 0}, {others, 0, 0}})
	must(t, err)

	err = unix.Setxattr(dir, "system.posix_acl_default", acl, 0)
	if errors.Is(err, unix.ENOTSUP) || errors.Is(err, unix.EINVAL) {
		t.Skip("this disk or user namespace has no ACL for the user 1234")
	}
	must(t, err)
}

func passOnTeamGroup(t *testing.T, dir string) {
	if os.Chown(dir, -1, 60) != nil {
		t.Skip("only root can choose any group")
	}
	must(t, os.Chmod(dir, 0o755|fs.ModeSetgid))
}

func TestDownloadIsLikeAFileThatIsCreatedAtItsPath(t *testing.T) {
	for name, prepare := range map[string]func(t *testing.T, top string){
		"its directory has an ACL":  func(t *testing.T, top string) { passOnTeamACL(t, filepath.Join(top, "in")) },
		"its directory has a group": func(t *testing.T, top string) { passOnTeamGroup(t, filepath.Join(top, "in")) },
		"only the top has an ACL":   passOnTeamACL,
		"only the top has a group":  passOnTeamGroup,
	} {
		t.Run(name, func(t *testing.T) {
			b := openTestBatch(t)
			must(t, b.Root.Mkdir("in", 0o755))
			prepare(t, b.Root.Name())

			targets := planNewDirs(b, "a", "in/a", "in/new/a", "in/new/b")
			files := stageFilesWithMode(t, b, targets, 0o666)
			must(t, b.placeFiles(t.Context(), b.placeWholeDirs(files)))

			for _, target := range targets {
				must(t, b.Root.WriteFile(target.Local+" by hand", nil, 0o666))
				want, errWant := disk.ReadProperties(b.Root, target.Local+" by hand")
				got, errGot := disk.ReadProperties(b.Root, target.Local)
				must(t, errors.Join(errWant, errGot))
				if got == nil || !got.GivesSameRights(want) {
					t.Errorf("%s has %+v, want %+v", target.Local, got, want)
				}
			}
		})
	}
}

func TestInheritedACLGivesNoMoreThanTheOriginal(t *testing.T) {
	b := openTestBatch(t)
	must(t, b.Root.Mkdir("in", 0o755))
	passOnTeamACL(t, filepath.Join(b.Root.Name(), "in"))

	targets := planNewDirs(b, "in/private")
	targets[0].Attrs.Mode = 0o600
	must(t, b.placeFiles(t.Context(), stageFilesWithMode(t, b, targets, 0o666)))

	info, err := b.Root.Stat("in/private")
	must(t, err)
	if info.Mode() != 0o600 {
		t.Errorf("the file has the mode %v, want 0o600", info.Mode())
	}
}
