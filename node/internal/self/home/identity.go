package home

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"

	"github.com/gofrs/flock"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/node/kit/owner"
)

const (
	// IdentityFile contains the private key in libp2p's encoding, a protobuf of 68 bytes, so that other
	// libp2p programs can read it.
	IdentityFile = "identity.key"

	// identityMax is the maximum length of the file in bytes. A longer file is not a key.
	identityMax = 1 << 10

	identityRemedy = "restore it from a backup, or move it away to start with a new identity"
)

// LoadIdentity returns the Ed25519 key in dir/identity.key, and creates the file if it does not exist. If
// several processes do this at the same time, all get the same key. dir must exist.
//
// LoadIdentity never replaces an existing file, because other users know this peer by its key. If the file
// does not contain exactly one Ed25519 key, the error names the file and says what to do.
//
// Like ssh, LoadIdentity refuses a file that other users can access, instead of correcting its mode. These users may
// already know the key, and only its owner can judge that risk. On Windows, and on disks with the same mode for
// all files, such as most USB sticks, the mode is not checked.
func LoadIdentity(dir string) (crypto.PrivKey, error) {
	path := filepath.Join(dir, IdentityFile)
	key, err := readIdentity(path)
	if !errors.Is(err, fs.ErrNotExist) {
		return key, err
	}
	if err := createIdentityIfAbsent(path); err != nil {
		return nil, fmt.Errorf("create identity key: %w", err)
	}
	// Use the key in the file, because another process may have created the file first.
	key, err = readIdentity(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("identity key %s: a link to a file that is missing: %s", path, identityRemedy)
	}
	return key, err
}

// readIdentity returns the key at path. The error matches fs.ErrNotExist if there is no file.
func readIdentity(path string) (crypto.PrivKey, error) {
	info, err := os.Stat(path) // check the file before opening it, because opening a named pipe would block
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, fmt.Errorf("identity key %s: not a regular file: %s", path, identityRemedy)
	}
	f, err := osfile.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err = f.Stat()
	if err != nil {
		return nil, err
	}
	if mode := info.Mode().Perm(); runtime.GOOS != "windows" && mode&0o077 != 0 && supportsFileModes(filepath.Dir(path)) {
		return nil, fmt.Errorf("identity key %s: mode %04o lets other users read or change it: run chmod 600 on it, or move it away if someone may have its contents", path, mode)
	}
	data, err := io.ReadAll(io.LimitReader(f, identityMax+1))
	if err != nil {
		return nil, err
	}
	key, err := parseIdentity(data)
	if err != nil {
		return nil, fmt.Errorf("identity key %s: %w: %s", path, err, identityRemedy)
	}
	return key, nil
}

// supportsFileModes reports whether the disk of dir stores the mode of each file.
func supportsFileModes(dir string) bool {
	f, err := osfile.CreateTemp(dir, ".mode-*.tmp") // with the mode 0600
	if err != nil {
		return true
	}
	info, err := f.Stat()
	f.Close()
	os.Remove(f.Name())
	return err != nil || info.Mode().Perm()&0o077 == 0
}

func parseIdentity(data []byte) (crypto.PrivKey, error) {
	if len(data) == 0 {
		return nil, errors.New("the file is empty")
	}
	if len(data) > identityMax {
		return nil, fmt.Errorf("more than %d bytes, too large for a key", identityMax)
	}
	key, err := crypto.UnmarshalPrivateKey(data)
	if err != nil {
		return nil, errors.New("not a libp2p private key")
	}
	if key.Type() != crypto.Ed25519 {
		return nil, fmt.Errorf("a key of type %s, not Ed25519", key.Type())
	}
	// The file contains the seed and the public key, and libp2p does not check that they match. Signatures
	// with a wrong public key would reveal the private key.
	raw, err := key.Raw()
	if err != nil || !bytes.Equal(raw, ed25519.NewKeyFromSeed(raw[:ed25519.SeedSize])) {
		return nil, errors.New("its public half does not match its private half")
	}
	if again, err := crypto.MarshalPrivateKey(key); err != nil || !bytes.Equal(again, data) {
		return nil, errors.New("more in it than one key")
	}
	return key, nil
}

// createIdentityIfAbsent writes a new key to path, unless the file exists. A crash leaves at most a temporary file
// with an unused key.
func createIdentityIfAbsent(path string) error {
	key, _, err := crypto.GenerateEd25519Key(rand.Reader)
	if err != nil {
		return err
	}
	data, err := crypto.MarshalPrivateKey(key)
	if err != nil {
		return err
	}
	dir := filepath.Dir(path)
	f, err := osfile.CreateTemp(dir, ".identity-*.tmp")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	_, err = f.Write(data)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := linkOrRenameIfAbsent(f.Name(), path, os.Link); err != nil {
		return err
	}
	os.Remove(f.Name()) // a file with two names keeps its owner
	owner.ReturnNewFile(path, IdentityFile)
	// Sync even if another process has created the file, because this process will use that key.
	return osfile.SyncDir(dir)
}

// linkOrRenameIfAbsent creates path as a hard link to temp, or else renames temp to path. If path exists, it does
// nothing and returns nil. link is os.Link except in tests.
//
// Android, FAT and some network file systems have no hard links. There linkOrRenameIfAbsent uses a lock file beside
// path to keep out other p2pshare processes.
func linkOrRenameIfAbsent(temp, path string, link func(from, to string) error) error {
	err := link(temp, path)
	if err == nil || errors.Is(err, fs.ErrExist) {
		return nil
	}
	lock := flock.New(path + ".lock")
	if err := lock.Lock(); err != nil {
		return err
	}
	defer lock.Close()
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return osfile.Rename(temp, path)
}
