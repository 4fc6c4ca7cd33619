package service

import (
	"errors"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/share"
)

// plainName matches user names that need no quotes in a unit file. For other users the unit contains the user
// ID.
var plainName = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_.-]*$`) })

// chooseUserAndDirs determines the user of a system service. If a normal user owns the data directory, the service runs as
// that user. Otherwise it runs as a dynamic user, who can write only to the data directory and the download folder.
// chooseUserAndDirs then also sets these directories.
func (inst *installation) chooseUserAndDirs() error {
	if !inst.system {
		return nil
	}
	if inst.home != systemHome {
		if uid := nearestDirOwnerUID(inst.home); uid > 0 && !isDynamicUID(uid) {
			inst.user = strconv.Itoa(uid)
			if u, err := user.LookupId(inst.user); err == nil && plainName().MatchString(u.Username) {
				inst.user = u.Username
			}
			return nil
		}
		if err := checkEmptyOrDataDir(inst.home); err != nil {
			return err
		}
		inst.writes = append(inst.writes, inst.home)
	}
	switch {
	case inst.folder != "":
		if err := checkEmptyOrDataDir(inst.folder); err != nil {
			return err
		}
		inst.writes = append(inst.writes, inst.folder)
	case inst.home == systemHome:
		inst.settings = append(inst.settings, "P2PSHARE_FOLDER="+systemFolder)
	default:
		inst.writes = append(inst.writes, inst.home+"-files")
		inst.settings = append(inst.settings, "P2PSHARE_FOLDER="+inst.home+"-files")
	}
	return nil
}

// isDynamicUID reports whether uid is in the range that systemd uses for dynamic users. A directory with such an owner is
// from an earlier installation of the service.
func isDynamicUID(uid int) bool { return uid >= 61184 && uid <= 65519 }

// nearestDirOwnerUID returns the ID of the owner of dir or its closest existing parent; 0 is root.
func nearestDirOwnerUID(dir string) int {
	for ; ; dir = filepath.Dir(dir) {
		if info, err := os.Stat(dir); err == nil {
			return console.FileOwnerUID(info)
		} else if dir == filepath.Dir(dir) {
			return 0
		}
	}
}

func (inst installation) makeDirs() error {
	if inst.user == "" {
		for _, dir := range inst.writes { // the unit makes the dynamic user the owner of these directories
			if strings.HasPrefix(dir, "/tmp/") || strings.HasPrefix(dir, "/var/tmp/") {
				return fault.Errorf(fault.Refused, "the service can't use %s, because it has temporary folders of its own", share.Escape(dir)).
					WithHint("choose another folder, for example below /srv")
			}
			if err := os.MkdirAll(dir, 0o700); err != nil {
				return err
			}
		}
		return nil
	}
	if _, err := os.Stat(inst.home); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	above := filepath.Dir(inst.home)
	if err := (installation{user: inst.user, home: above}).makeDirs(); err != nil {
		return err
	}
	info, err := os.Stat(above)
	if err != nil {
		return err
	}
	return errors.Join(os.Mkdir(inst.home, 0o700), console.CopyOwner(info, inst.home))
}

// checkEmptyOrDataDir returns an error if dir has files, because the service's user would become their owner. It accepts a
// data directory, and a directory of an earlier installation of the service.
func checkEmptyOrDataDir(dir string) error {
	if isDynamicUID(nearestDirOwnerUID(dir)) {
		return nil
	}
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	isKey := func(e os.DirEntry) bool { return e.Name() == "identity.key" } // only a data directory has this file
	if len(entries) == 0 || slices.ContainsFunc(entries, isKey) {
		return nil
	}
	return fault.Errorf(fault.Refused, "%s has files already, and the service's own user would become their owner", share.Escape(dir)).
		WithHint("choose a folder that is empty or does not exist; or with --home the data directory of the person who is to run p2pshare")
}
