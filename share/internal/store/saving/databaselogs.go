package saving

import (
	"errors"
	"io"
	"io/fs"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// SQLite would apply the logs of a replaced database to the new one. So they are set aside with it, unless the download has its own.

const databaseMagic = "SQLite format 3\x00"

var databaseLogSuffixes = [...]string{"-wal", "-shm", "-journal"}

// noteOffered is called for each path of a download, before the first action.
func (u *Update) noteOffered(local string) {
	for _, suffix := range databaseLogSuffixes {
		if database, isLog := strings.CutSuffix(local, suffix); isLog {
			u.withOwnLogs = append(u.withOwnLogs, database)
		}
	}
}

// setLogsAside is called when the file at local has been replaced.
func (u *Update) setLogsAside(local string) (hasMoved bool, _ error) {
	for _, suffix := range databaseLogSuffixes {
		log := local + suffix
		info, err := disk.LstatIn(u.root, log)
		if err != nil || !info.Mode().IsRegular() || slices.Contains(u.withOwnLogs, local) || !u.isDatabase(local) {
			continue
		}

		err = u.aside.replaceFile(u.root, log, info, func() error {
			if err := disk.Remove(u.root, log); !errors.Is(err, fs.ErrNotExist) {
				return err
			}
			return nil
		})
		if err != nil {
			return hasMoved, err
		}
		hasMoved = true
	}
	return hasMoved, nil
}

func (u *Update) isDatabase(local string) bool {
	f, err := u.root.Open(local)
	if err != nil {
		return false
	}
	defer f.Close()

	start, _ := io.ReadAll(io.LimitReader(f, int64(len(databaseMagic)))) // after an error it is too short
	return string(start) == databaseMagic
}
