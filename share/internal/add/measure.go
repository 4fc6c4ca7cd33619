package add

import (
	"context"
	"os"
	"path/filepath"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Measure returns what Record would make, but without content IDs, because it reads no files. The size is approximate if
// files change, and includes restricted files. Measure calls visit for each entry of a directory.
func (ad *Adder) Measure(ctx context.Context, q Request, visit func(disk.WalkEntry)) (report.Share, error) {
	t, previous, err := ad.newOwnedTask(q)
	if err != nil {
		return report.Share{}, err
	}
	s, info, home, err := ad.checkAndDescribeShare(&t)
	if err != nil || s.Kind == names.KindFile {
		if err == nil {
			s.Size = info.Size()
		}
		return s, err
	}

	f := ad.newFilter(&t, home)
	if err := f.loadExclusions(previous); err != nil {
		return s, err
	}

	err = f.walkQuietly(ctx, func(w *disk.Walker) {
		w.Visit = func(e disk.WalkEntry) error {
			visit(e)
			if !e.Dir {
				s.Size += e.Info.Size()
				s.Files++
			}
			if !e.Dir && e.Real != "" && (t.options.Hidden || !strings.Contains("/"+e.Real, "/.")) {
				s.LinkedSize += e.Info.Size()
			}
			return nil
		}
	})
	return s, err
}

// ListSurprises returns the warnings that Record would give about the exclusions and the private downloads of a directory. It is for
// a directory that is sealed instead, and reads no files.
func (ad *Adder) ListSurprises(ctx context.Context, q Request) ([]report.Message, error) {
	t, previous, err := ad.newOwnedTask(q)
	if err != nil {
		return nil, err
	}
	info, err := os.Stat(q.Path)
	if err != nil || !info.IsDir() {
		return nil, err
	}

	a := ad.newJob(t, runAnew, report.NewMeter(nil, report.PhaseHashing))
	a.previous = previous
	a.isDir = true
	if err := a.loadRules(); err != nil {
		return nil, err
	}

	err = a.filter.walkQuietly(ctx, func(w *disk.Walker) {
		w.Meant = a.gate.checkSubdirectory
		w.Visit = func(e disk.WalkEntry) error {
			_, err := a.gate.findPathRestriction(filepath.Join(a.path, filepath.FromSlash(e.Local)))
			return err
		}
	})
	return a.filter.findings.Describe(), err
}
