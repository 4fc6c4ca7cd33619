package synced

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

// neverSynced are the patterns of files that only make sense on one device: locks and temporary files of programs, and what
// file managers and other sync programs write.
var neverSynced = []string{
	".p2pshare-*", disk.PartialPrefix + "*" + disk.PartialSuffix,
	"~$*", "~*.tmp", ".~lock.*#", ".*.sw[a-p]", ".#*", ".goutputstream-*", "**/.git/**/*.lock",
	".DS_Store", "Icon\r", "Thumbs.db", "desktop.ini", ".Trash-*", ".Trashes", ".Spotlight-V100", ".fseventsd",
	"/$RECYCLE.BIN", "/System Volume Information", "/lost+found", "@eaDir",
	".stfolder", ".stversions", ".syncthing.*.tmp", ".dropbox", ".dropbox.cache",
}

// errInUse is the problem of a file that is neither sent nor replaced for now.
var errInUse = report.WithKey(errors.New("a program is using it"), "entry.in_use", nil)

// isDatabaseLog reports whether a file is the log of an SQLite database beside it. A log is never synced, because it would damage
// a database on another device that is not from the same moment.
func isDatabaseLog(root *os.Root, local string) bool {
	for _, suffix := range []string{"-wal", "-shm", "-journal"} {
		if database, ok := strings.CutSuffix(local, suffix); ok {
			return mayBeDatabase(root, database)
		}
	}
	return false
}

func mayBeDatabase(root *os.Root, local string) bool {
	const header = "SQLite format 3\x00"
	f, _, err := openFile(root, local)
	if err != nil {
		return false
	}
	defer f.Close()
	start, _ := io.ReadAll(io.LimitReader(f, int64(len(header)))) // after an error the file counts as new, and waits
	return len(start) == 0 || string(start) == header
}

// isOpenDatabase reports whether a file is an SQLite database that is incomplete without its log.
func isOpenDatabase(root *os.Root, local string) bool {
	return (hasTransaction(root, local+"-wal") || hasTransaction(root, local+"-journal")) && mayBeDatabase(root, local)
}

// hasTransaction reports whether SQLite would use a log or journal. In some modes the file stays for ever, and is empty or begins with zeros.
func hasTransaction(root *os.Root, journal string) bool {
	f, _, err := openFile(root, journal)
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	defer f.Close()
	var first [1]byte
	_, err = f.Read(first[:])
	return err != io.EOF && (err != nil || first[0] != 0)
}

// hasLockFile reports whether a file must not be replaced, because an office program or SQLite has it open, and would overwrite
// the new version. In the name of its lock file, Word replaces up to two leading characters of a long file name by "~$".
func hasLockFile(root *os.Root, local string) bool {
	dir, name := path.Split(local)
	runes := []rune(name)
	for _, lock := range []string{".~lock." + name + "#", "~$" + name, "~$" + string(runes[1:]), "~$" + string(runes[min(2, len(runes)):])} {
		if _, err := root.Lstat(dir + lock); err == nil {
			return true
		}
	}
	_, err := root.Lstat(local + "-shm")
	return err == nil && mayBeDatabase(root, local)
}

func openFile(root *os.Root, local string) (*os.File, os.FileInfo, error) {
	return disk.OpenShared(func(flag int) (*os.File, error) { return root.OpenFile(local, flag, 0) })
}
