package placing

import (
	"maps"
	"path"
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

func TestPartsGoToTheFileThatCanUseThem(t *testing.T) {
	large := func(local string, id byte, groups int64) *Target {
		return &Target{Local: local, Entry: names.Entry{ID: content.ID{id}, Size: groups * content.GroupSize}}
	}
	film := large("film", 1, 2)
	for name, c := range map[string]struct {
		wanted, running []*Target
		isOfOldRelease  bool
		heir            int // index in wanted, followed by running; -1: the parts are deleted
	}{
		"unchanged":                   {wanted: []*Target{large("copy", 1, 2), film}, heir: 1},
		"renamed":                     {wanted: []*Target{large("other", 2, 2), large("holiday", 1, 2)}, heir: 1},
		"renamed, and its path taken": {wanted: []*Target{large("film", 2, 2), large("holiday", 1, 2)}, heir: 1},
		"edited":                      {wanted: []*Target{large("other", 3, 2), large("film", 2, 3)}, heir: 1},
		"renamed and edited":          {wanted: []*Target{large("other", 3, 3), large("holiday", 2, 2)}, heir: 1},
		"deleted":                     {wanted: []*Target{large("other", 2, 3)}, heir: -1},
		"still running":               {wanted: []*Target{large("holiday", 1, 2)}, running: []*Target{film}, heir: 1},
		"staged by 0.5.0":             {wanted: []*Target{large("other", 3, 2), film}, isOfOldRelease: true, heir: 1},
	} {
		t.Run(name, func(t *testing.T) {
			b := openTestBatch(t)
			staged := stagedName(film)
			if c.isOfOldRelease {
				staged = hashName([]byte(film.Local))
			}
			must(t, b.Root.MkdirAll(stagingPath, 0o700))
			must(t, b.Root.WriteFile(path.Join(stagingPath, namePartial(staged)), make([]byte, film.Entry.Size), 0o600))

			all := slices.Concat(c.wanted, c.running)
			must(t, b.CleanStaging(all))
			b.PassOnParts(c.wanted, c.running)

			var want []string
			if c.heir >= 0 {
				want = []string{namePartial(stagedName(all[c.heir]))}
			}
			if got := disk.NamesIn(b.Root, stagingPath); !slices.Equal(got, want) {
				t.Errorf("the staging directory has %q, want %q", got, want)
			}
		})
	}
}

func TestFileWithPartsIsDownloadedForItsTwins(t *testing.T) {
	b := openTestBatch(t)
	entry := names.Entry{ID: content.ID{1}, Size: 2 * content.GroupSize}
	targets := []*Target{{Local: "a", Entry: entry}, {Local: "b", Entry: entry}, {Local: "c", Entry: entry}}
	dir, err := b.OpenStaging(targets)
	must(t, err)
	defer dir.Close()
	targets[2].replaces = true
	must(t, dir.WriteFile(namePartial(stagedName(targets[1])), nil, 0o600))

	s := newStaging(t.Context(), dir, nil, targets, nil)
	if got := slices.Collect(maps.Values(s.targets)); len(got) != 1 || got[0] != targets[1] {
		t.Errorf("the download is for %v, want it for b", got)
	}
}
