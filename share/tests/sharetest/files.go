package sharetest

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
)

// WriteFile writes a file in the directory dir, and returns its path. It creates missing parent directories.
func WriteFile(t *testing.T, dir, name, data string) string {
	t.Helper()
	path := filepath.Join(dir, filepath.FromSlash(name))
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(data), 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

// MustHold checks that the file at path has exactly the wanted bytes.
func MustHold(t *testing.T, path string, want []byte) {
	t.Helper()
	got, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(got, want) {
		t.Errorf("%s holds %d bytes that differ from the %d shared", path, len(got), len(want))
	}
}

// MakeFiles creates files in dir. Each file contains its own name. A name that ends in '/' creates a
// directory. MakeFiles returns dir.
func MakeFiles(t *testing.T, dir string, names ...string) string {
	t.Helper()
	for _, name := range names {
		if d, ok := strings.CutSuffix(name, "/"); ok {
			if err := os.MkdirAll(filepath.Join(dir, filepath.FromSlash(d)), 0o755); err != nil {
				t.Fatal(err)
			}
			continue
		}
		WriteFile(t, dir, name, name)
	}
	return dir
}

// Symlink creates a symbolic link. It skips the test if the system does not support them.
func Symlink(t *testing.T, target, link string) {
	t.Helper()
	err := os.Symlink(target, link)
	if err == nil {
		_, err = os.Readlink(link) // Wine makes something else
	}
	if err != nil {
		t.Skipf("no symbolic links here: %v", err)
	}
}

var Update = flag.Bool("update", false, "rewrite the files of testdata from what the code says")

// Umask returns the permission bits that the system removes from new files.
func Umask(t *testing.T) fs.FileMode {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, nil, 0o777); err != nil {
		t.Fatal(err)
	}
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	return 0o777 &^ info.Mode()
}

// Bytes returns n pseudo-random bytes that depend only on seed.
func Bytes(n int, seed string) []byte {
	b := make([]byte, n)
	rand.NewChaCha8(sha256.Sum256([]byte(seed))).Read(b)
	return b
}

// Table returns n bytes of CSV that depend only on seed. They shrink to about a quarter when they are compressed.
func Table(n int, seed string) []byte {
	r := rand.New(rand.NewChaCha8(sha256.Sum256([]byte(seed))))
	var b []byte
	for row := 0; len(b) < n; row++ {
		b = fmt.Appendf(b, "%d,2026-%02d-%02d,customer-%d,%d.00\n", row, 1+r.IntN(12), 1+r.IntN(28), r.IntN(100), r.IntN(100))
	}
	return b[:n]
}

// NumberID returns a content ID that is different for each n.
func NumberID(n int) (id content.ID) {
	binary.BigEndian.PutUint64(id[:], uint64(n))
	id[31] = 1
	return id
}

// Key returns the Ed25519 key whose seed consists of 32 bytes with the value b.
func Key(t testing.TB, b byte) crypto.PrivKey {
	t.Helper()
	key, err := crypto.UnmarshalEd25519PrivateKey(ed25519.NewKeyFromSeed(bytes.Repeat([]byte{b}, 32)))
	if err != nil {
		t.Fatal(err)
	}
	return key
}

func ID(t testing.TB, key crypto.PrivKey) peer.ID {
	t.Helper()
	id, err := peer.IDFromPrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return id
}

// Append writes text to the end of the file at path.
func Append(t *testing.T, path, text string) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_APPEND|os.O_WRONLY, 0)
	if err == nil {
		_, err = f.WriteString(text)
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
}
