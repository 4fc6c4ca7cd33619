package share

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestReceiveSavesUnderCheckedNamesAndReplacesNothing(t *testing.T) {
	t.Parallel()
	p, _ := startPeer(t, node.Config{NoDHT: true})
	dir := t.TempDir()
	receive := func(name, data string, max int64) (string, error) {
		path, _, err := p.lib.Receive(dir, name, strings.NewReader(data), max)
		return path, err
	}
	for i, want := range []string{"a.txt", "a (2).txt", "a (3).txt"} {
		path, err := receive("a.txt", string(rune('a'+i)), 10)
		if err != nil || path != filepath.Join(dir, want) {
			t.Fatalf("Receive(a.txt) = %s, %v, want %s", path, err, want)
		}
		sharetest.MustHold(t, path, []byte{byte('a' + i)})
	}
	for _, name := range []string{"", ".", "..", "../a", "a/b", `a\b`, "a\x00", "a\x1b[31m", ".bashrc", ".a.p2p-part", "a\u202eb"} {
		if path, err := receive(name, "x", 10); !errors.Is(err, names.ErrBadName) {
			t.Errorf("Receive(%q) = %s, %v, want ErrBadName", name, path, err)
		}
	}
	if _, err := receive("large", "0123456789x", 10); !errors.Is(err, ErrTooLarge) {
		t.Errorf("Receive of 11 bytes: %v", err)
	}
	if _, err := receive("exact", "0123456789", 10); err != nil {
		t.Errorf("Receive of 10 bytes: %v", err)
	}
	if _, _, err := p.lib.Receive(dir, "broken", io.MultiReader(strings.NewReader("x"), cutOff{}), 10); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("Receive of what breaks off: %v", err)
	}
	if _, _, err := p.lib.Receive(p.Dir(), "a.txt", strings.NewReader("x"), 10); !errors.Is(err, report.ErrRefused) {
		t.Errorf("Receive into a home: %v", err)
	}
	long := strings.Repeat("x", 250) + ".txt"
	for range 2 {
		if _, err := receive(long, "x", 10); err != nil {
			t.Errorf("Receive of a long name: %v", err)
		}
	}
	files, err := os.ReadDir(dir)
	if err != nil || len(files) != 6 {
		t.Errorf("the directory holds %v, %v, want 6 files", files, err)
	}
}

// A phone may give all pictures the same name.
func TestReceiveTakesAWeddingOfOneName(t *testing.T) {
	t.Parallel()
	p, _ := startPeer(t, node.Config{NoDHT: true})
	dir := t.TempDir()
	name := "image.jpg"
	for i := range 300 {
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o644); err != nil {
			t.Fatal(err)
		}
		name = fmt.Sprintf("image (%d).jpg", i+2)
	}
	if path, _, err := p.lib.Receive(dir, "image.jpg", strings.NewReader("x"), 10); err != nil || path != filepath.Join(dir, name) {
		t.Errorf("Receive beside 300 of the name = %s, %v, want %s", path, err, name)
	}
}

type cutOff struct{}

func (cutOff) Read([]byte) (int, error) { return 0, io.ErrUnexpectedEOF }
