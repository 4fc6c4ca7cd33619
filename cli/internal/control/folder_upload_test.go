package control

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/folder"
	"github.com/p2pshare/p2pshare/share"
)

// TestUploadHasItsNameWhenItIsWhole checks that an incomplete upload has a temporary name, and that
// RemoveTemps deletes only old files with such a name.
func TestUploadHasItsNameWhenItIsWhole(t *testing.T) {
	dir := t.TempDir()
	root, err := os.OpenRoot(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	names := func() (names []string) {
		entries, err := os.ReadDir(dir)
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range entries {
			names = append(names, e.Name())
		}
		return names
	}
	body := &lookingReader{Reader: strings.NewReader("hello"), look: func() {
		if got := names(); len(got) != 1 || !strings.HasPrefix(got[0], share.IncomingTemp) {
			t.Errorf("in the middle of an upload there are %q", got)
		}
		old := time.Now().Add(-time.Hour)
		os.WriteFile(filepath.Join(dir, share.IncomingTemp+" (2)"), nil, 0o600)
		os.Chtimes(filepath.Join(dir, share.IncomingTemp+" (2)"), old, old)
		folder.New(dir, nil, nil).RemoveTemps()
	}}
	if final, _, err := share.ReceiveInto(root, share.Incoming{Path: "talk.mp4", Size: 5, Max: 5}, body); err != nil || !slices.Equal(names(), []string{final}) {
		t.Errorf("ReceiveInto = %q, %v; there are %q", final, err, names())
	}
}

// lookingReader calls look before the first byte.
type lookingReader struct {
	io.Reader
	look func()
}

func (r *lookingReader) Read(p []byte) (int, error) {
	if r.look != nil {
		r.look()
		r.look = nil
	}
	return r.Reader.Read(p)
}

func TestUploadLeavesFreeSpace(t *testing.T) {
	if err := folder.CheckRoom(100, folder.UploadSpare+100, "/home/ann"); err != nil {
		t.Errorf("an upload that leaves enough: %v", err)
	}
	if err := folder.CheckRoom(1<<40, -1, "/home/ann"); err != nil {
		t.Errorf("an upload to a disk whose free space is unknown: %v", err)
	}
	// Without the reserve in the message, users would not understand the error.
	if err := folder.CheckRoom(12<<20, 60<<20, "/home/ann"); err == nil || err.Error() != "12 MiB are to come, and 60 MiB are free in /home/ann, where 64 MiB must stay free" {
		t.Errorf("an upload that leaves too little: %v", err)
	}
}
