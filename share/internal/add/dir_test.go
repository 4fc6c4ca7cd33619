package add

import (
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestListerListsFilesInOrderAndReportsARestrictedOne(t *testing.T) {
	dir := sharetest.RealPath(t, t.TempDir())
	sharetest.WriteFile(t, dir, "z", "last")
	sharetest.WriteFile(t, dir, "a/b", "first")
	letter := sharetest.WriteFile(t, dir, "letter", "for Bob")
	rs := newRestrictions(t)
	must(t, rs.catalog.Restrict(letter, report.Scope{To: sharetest.ID(t, sharetest.Key(t, 1))}))

	tw := newTestWalk(rs, dir)
	hs := newTestHasher(rs.catalog, dir, 0)
	hs.gate = tw.gate
	ls := &lister{
		listings:      listing.NewDir(t.TempDir()),
		progress:      tw.progress,
		walk:          tw,
		hasher:        hs,
		recorder:      &recorder{},
		patcher:       &patcher{},
		warner:        &warner{},
		previousFiles: tw.previousFiles,
		path:          dir,
	}
	defer ls.discardListings()
	var s report.Share
	must(t, ls.hashDir(t.Context(), &s))

	list, err := ls.listings.Open(s.ID)
	must(t, err)
	defer list.Close()
	var paths []names.Path
	for e, err := range list.Entries() {
		must(t, err)
		paths = append(paths, e.Path)
	}

	if want := []names.Path{"a/b", "z"}; !slices.Equal(paths, want) || s.Files != 2 || s.Size != 9 {
		t.Errorf("listed %q as %d files of %d bytes, want %q of 9 bytes", paths, s.Files, s.Size, want)
	}
	if problems := ls.warner.problems.First; len(problems) != 1 || problems[0].Key != KeyRestricted {
		t.Errorf("problems = %v, want the restricted letter", problems)
	}
	if _, isRecorded, _ := ls.recorder.findNewRecord(letter); isRecorded {
		t.Error("the restricted letter has a record")
	}
}
