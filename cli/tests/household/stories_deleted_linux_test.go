package household

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestDeletedDownloadsAreForgotten(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		for name, flags := range map[string]string{"first.txt": "", "second.txt": "", "kept.txt": "", "limited.txt": " --expire 7d"} {
			w.saveFile(ann, name, name)
			w.expect(ann, exitDone, "add "+name+flags)
			w.expect(bob, exitDone, "get "+name+" --from "+ann.id)
		}
		w.saveFile(bob, "own.txt", "own")
		w.expect(bob, exitDone, "add own.txt")
		for _, name := range []string{"first.txt", "limited.txt", "own.txt"} {
			w.must(os.Remove(filepath.Join(bob.dir, name)))
		}
		w.expect(bob, exitDone, "ls -v", "first.txt")
		w.expect(bob, exitDone, "gc")
		w.refute(w.expect(bob, exitDone, "ls -v", "second.txt"), "first.txt")

		w.must(os.Remove(filepath.Join(bob.dir, "second.txt")))
		time.Sleep(11 * time.Minute)
		w.refute(w.expect(bob, exitDone, "ls -v", "kept.txt", "limited.txt", "own.txt"), "second.txt")
		w.expect(bob, exitDone, "trust", "first.txt", "second.txt")
	})
}

// The disk is a link to another file system. Without it, an empty folder is in its place.
func TestDownloadOnUnpluggedDiskIsRemembered(t *testing.T) {
	other, err := os.MkdirTemp("/var/tmp", "p2pshare-")
	defer os.RemoveAll(other)
	var here, there syscall.Stat_t
	err = errors.Join(err, syscall.Stat(os.TempDir(), &here), syscall.Stat(other, &there))
	if err != nil || here.Dev == there.Dev {
		t.Skip("needs a second file system")
	}
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		usb := filepath.Join(bob.dir, "usb")
		w.must(os.Symlink(other, usb))
		w.saveFile(ann, "film.mp4", "film")
		w.expect(ann, exitDone, "add film.mp4")
		w.expect(bob, exitDone, "get film.mp4 -o usb/film.mp4")
		w.must(os.Remove(usb))
		w.must(os.Mkdir(usb, 0o755))
		w.expect(bob, exitDone, "gc")
		w.expect(bob, exitDone, "ls -v", "film.mp4", "missing")
	})
}

func TestOnlyOldChoicesOfDeletedDownloadsAreForgotten(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.saveFile(ann, "scan", "scan")
		w.expect(ann, exitDone, "add scan")
		w.expect(bob, exitDone, "get scan")
		book := filepath.Join(bob.getenv("P2PSHARE_HOME"), "trust.txt")
		readBook := func() string {
			text, err := os.ReadFile(book)
			w.must(err)
			return string(text)
		}
		text := readBook()
		choice := text[strings.LastIndex(strings.TrimSpace(text), "\n")+1:]
		for i := range 1100 {
			text += strings.Replace(choice, "scan", "recent-"+strconv.Itoa(i), 1)
		}
		text += strings.NewReplacer("scan", "ancient", time.Now().UTC().Format(time.DateOnly), "2020-01-01").Replace(choice)
		w.must(os.WriteFile(book, []byte(text), 0o600))
		w.expect(bob, exitDone, "gc")
		if readBook() != text {
			w.t.Error("a choice is forgotten although its file is here")
		}
		w.must(os.Remove(filepath.Join(bob.dir, "scan")))
		w.expect(bob, exitDone, "gc")
		text = readBook()
		recent := strings.Count(text, "recent-")
		ancient := strings.Count(text, "ancient")
		if recent != 1100 || ancient != 0 {
			w.t.Errorf("%d recent and %d ancient choices are left, want 1100 and 0", recent, ancient)
		}
	})
}
