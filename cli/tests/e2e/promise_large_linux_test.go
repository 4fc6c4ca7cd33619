package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// bySealedPin and byLeaving are variants of two ways. They pack the album into one encrypted file.
var (
	bySealedPin = &way{
		name: "pin --sealed",
		offer: func(s *scene, flags ...string) offered {
			recovery := filepath.Join(s.ann.Dir, "recovery.txt")
			return byPin.offer(s, append(flags, "--sealed", "--recovery-file", recovery, "--reader", s.idOf(s.bob))...)
		},
		take: takeByGet,
	}

	byLeaving = &way{
		name: "send --leave",
		offer: func(s *scene, flags ...string) offered {
			nas := s.newPerson()
			s.mustRun(nas, "trust", s.idOf(s.ann), "--as", "ann")
			s.startDaemon(nas, "--accept-left", "1G")

			o := s.offer(`(?s)get it +p2pshare get (\S+).*everything is there`, "send", append(flags, "--leave", "1d", "--at", s.idOf(nas)))
			o.AwaitEvents(s.t) // Ann is off from now on
			return o
		},
		take: takeByGet,
	}
)

// movesManyFiles moves an album of 10,000 files, half of them in one directory.
func movesManyFiles(t *testing.T, w *way) {
	s := newScene(t, w)
	disk := lab.SmallDisk(t, "tmpfs", 4096) // a real one would take most of the time
	for i, p := range []*person{s.ann, s.bob} {
		p.Dir = filepath.Join(disk, fmt.Sprint(i))
		p.Home = p.Dir + "-home"
		s.check(os.Mkdir(p.Dir, 0o755))
	}
	for i := range 5000 {
		s.write(s.ann, fmt.Sprintf("photo %d.jpg", i), fmt.Sprint("a photo ", i), 0o644)
		s.write(s.ann, fmt.Sprintf("%d/%d/note %d.txt", i%10, i%100, i), fmt.Sprint("a note ", i), 0o644)
	}
	want := lab.ReadSums(t, s.ann.album())

	got := s.mustTake(w.offer(s).ticket)
	s.check(os.RemoveAll(filepath.Join(got.dir, lab.OldVersions))) // has the records of follow and sync
	if wrong := lab.DifferentFiles(want, lab.ReadSums(t, got.dir)); len(wrong) > 0 {
		t.Errorf("%d files differ, such as %s:\n%s", len(wrong), wrong[0], got.screen)
	}
}
