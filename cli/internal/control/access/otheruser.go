package access

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
)

// A peer that was started with sudo in a user's data directory keeps its socket and its secrets for root, because they
// would give the user control of a process of root. Package node gives the other files to the user, most of them at once,
// and the rest when the peer stops.

// secretNames are the files with which a client proves that it may use the running peer.
var secretNames = []string{TokenName, SessionsName, portName}

// ExplainForbiddenSocket returns the error for a control socket that this user may not use. If its peer was killed, and
// this user can start one, the error is api.ErrNoPeer. unread names the files in home that a peer never reads.
func ExplainForbiddenSocket(home string, unread ...string) error {
	dir := share.Escape(home)
	if info, err := os.Stat(home); err != nil || !ownedByUs(info) {
		return fault.Errorf(fault.Failed, "you have no permission to use the data directory %s", dir).OfKind(fault.KindNoPermission).
			WithHint("run the command as its owner, for example with sudo, or choose another one with --home DIR")
	}
	open, err := node.OpenHome(home)
	if locked, ok := errors.AsType[*node.HomeLockedError](err); ok {
		if !isProcessOfOtherUser(locked.PID) {
			return api.ErrNoPeer // a peer of this user is about to replace the socket
		}
		return fault.Errorf(fault.Failed, "process %d uses the data directory %s as another user, probably through sudo", locked.PID, dir).OfKind(fault.KindNoPermission).
			WithHint("stop it with sudo kill %d, or run this command with sudo and --home %s", locked.PID, dir)
	}
	if err == nil {
		defer open.Close()
	}
	if name := findForbiddenFile(home, unread); name != "" {
		return fault.Errorf(fault.Failed, "a p2pshare that was started by another user, probably through sudo, has created files that you can't use, such as %s", share.Escape(filepath.Join(home, name))).
			OfKind(fault.KindNoPermission).WithHint("when that process has ended, take them back: sudo chown -R %d %s", os.Getuid(), dir)
	}
	if err != nil {
		return err
	}
	for _, name := range secretNames {
		if path := filepath.Join(home, name); isForbidden(path) {
			os.Remove(path) // the next peer creates it again, or says why it can't
		}
	}
	return api.ErrNoPeer
}

func isProcessOfOtherUser(pid int) bool {
	p, err := os.FindProcess(pid)
	if err != nil {
		return false
	}
	defer p.Release()
	return pid > 0 && errors.Is(p.Signal(syscall.Signal(0)), fs.ErrPermission) // signal 0 only checks the permission
}

// findForbiddenFile returns a file or directory in home that a peer needs and this user can't read, or "".
func findForbiddenFile(home string, unread []string) (found string) {
	fs.WalkDir(os.DirFS(home), ".", func(name string, e fs.DirEntry, err error) error {
		switch {
		case err == nil && e.IsDir() && (name == "dht" || e.Name() == "lost+found"): // a peer replaces a DHT store that it can't open
			return fs.SkipDir
		case err != nil || slices.Contains(unread, name) || slices.Contains(secretNames, name) || (!e.IsDir() && !e.Type().IsRegular()):
			return nil
		case isForbidden(filepath.Join(home, name)):
			found = name
			return fs.SkipAll
		}
		return nil
	})
	return found
}

func isForbidden(path string) bool {
	f, err := osfile.Open(path)
	if err == nil {
		f.Close()
	}
	return errors.Is(err, fs.ErrPermission)
}
