package integration

import (
	"io/fs"
	"os"
	"runtime"
	"strings"
	"testing"
)

func (d *device) stat(local string) fs.FileInfo {
	d.t.Helper()
	info, err := os.Stat(d.path(local))
	must(d.t, err)
	return info
}

// editSilently changes a file while the device is off, and keeps its time.
func (d *device) editSilently(local, text string) {
	d.stop()
	before := d.stat(local).ModTime()
	d.write(tree{local: text})
	must(d.t, os.Chtimes(d.path(local), before, before))
}

func TestChangeWithTheSameSizeAndTimeKeepsTheFirstVersion(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Wine shows no such change")
	}
	t.Parallel()
	ann, bob := startPair(t, with(filler, tree{"photo": "good"}))
	for _, text := range []string{"goo1", "goo2", "goo3"} {
		bob.editSilently("photo", text)
		bob.start()
		awaitFiles(t, with(filler, tree{"photo": text}), ann, bob)
	}
	if s := ann.status(); s.Kept != 1 || !strings.Contains(ann.listOld(), "yours/photo=good") {
		t.Errorf("ann lists %q as kept, and has %s; want only the first version kept", s.KeptPaths, ann.listOld())
	}
}
