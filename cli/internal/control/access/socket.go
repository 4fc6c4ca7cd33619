package access

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
)

// socketName is the name of the control socket in the data directory. If the socket had to be created elsewhere, this file is a
// symbolic link to the socket. On a disk without symbolic links, the file contains the socket's path. So commands find the socket
// even if their environment names another runtime directory.
const socketName = "control.sock"

// socketPathMax is the maximum length of the socket's path. Systems allow 104 bytes (BSD, macOS) or 108 bytes
// (Linux).
const socketPathMax = 100

// fallbackSocketPath returns the path of the control socket for a data directory that can't contain it. The socket is
// named after a hash of the data directory's path. It is in runtimeDir, in tempDir or in /tmp, whichever is the first
// with a short enough path.
func fallbackSocketPath(home, runtimeDir, tempDir string, uid int) (path string) {
	private := "p2pshare-" + strconv.Itoa(uid)
	dirs := []string{filepath.Join(tempDir, private), filepath.Join("/tmp", private)}
	if runtimeDir != "" {
		dirs = slices.Insert(dirs, 0, filepath.Join(runtimeDir, "p2pshare"))
	}
	sum := sha256.Sum256([]byte(home))
	for _, dir := range dirs {
		path = filepath.Join(dir, hex.EncodeToString(sum[:8])+".sock")
		if len(path) <= socketPathMax {
			break // /tmp is always short enough
		}
	}
	return path
}

// listenSocket opens the control socket, which only this user can access. The caller has locked the data
// directory, so an existing socket belongs to a peer that is no longer running. listenSocket replaces it.
//
// The socket is in the data directory, unless its path would be too long there, or the disk can't contain sockets, as
// most USB sticks.
func listenSocket(home string) (net.Listener, error) {
	name := filepath.Join(home, socketName)
	if len(name) <= socketPathMax {
		if l, err := openSocket(name); err == nil {
			return l, nil
		}
	}
	path := fallbackSocketPath(home, os.Getenv("XDG_RUNTIME_DIR"), os.TempDir(), os.Getuid())
	if err := makePrivateDir(filepath.Dir(path)); err != nil {
		return nil, err
	}
	l, err := openSocket(path)
	if err != nil {
		return nil, err
	}
	if err := linkToSocket(path, name); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

func openSocket(path string) (net.Listener, error) {
	if err := removeStaleSocket(path); err != nil {
		return nil, err
	}
	l, err := net.Listen("unix", path)
	if err != nil {
		return nil, fmt.Errorf("open control socket: %w", err)
	}
	// Before this call, the mode 0700 of the directory keeps other users out.
	if err := os.Chmod(path, 0o600); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// linkToSocket creates a symbolic link to a socket. If that fails, it creates a file that contains the socket's path; see
// controlSocketDialPath.
func linkToSocket(socket, link string) error {
	if err := removeStaleSocket(link); err != nil {
		return err
	}
	if os.Symlink(socket, link) == nil {
		return nil
	}
	return os.WriteFile(link, []byte(socket), 0o600)
}

func removeStaleSocket(path string) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("remove the control socket of a dead device: %w", err)
	}
	return nil
}

// makePrivateDir creates a directory that only this user can access. An existing directory must be private
// already, because another user may have created it in a temporary directory.
func makePrivateDir(dir string) error {
	if err := os.Mkdir(dir, 0o700); !errors.Is(err, fs.ErrExist) {
		return err
	}
	info, err := os.Lstat(dir)
	if err != nil {
		return err
	}
	if !info.IsDir() || info.Mode().Perm()&0o077 != 0 || !ownedByUs(info) {
		return fmt.Errorf("%s must be a folder that only you can enter: correct or remove it, or use a shorter home", dir)
	}
	return nil
}

// controlSocketDialPath returns the path at which clients connect to the control socket of a data directory.
func controlSocketDialPath(home string) string {
	name := filepath.Join(home, socketName)
	if target, err := os.Readlink(name); err == nil {
		return target
	}
	if info, err := os.Lstat(name); err == nil && info.Mode().IsRegular() {
		if target, err := os.ReadFile(name); err == nil {
			return string(target)
		}
	}
	return name
}
