package share

import (
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func makePictures(t *testing.T) (home, pics string) {
	home = t.TempDir()
	for _, name := range []string{"pics/a.jpg", "pics/a[1].jpg", "pics/b[.jpg", "pics/a.tmp", "pics/private/id.jpg", "pics/private/id.tmp",
		"pics/trip/private/x.jpg", "pics/trip/day/y.jpg", "pics/day/y.jpg", "docs/letter.txt"} {
		sharetest.WriteFile(t, home, name, name)
	}
	return home, filepath.Join(home, "pics")
}

func checkExclusion(t *testing.T, text, dir, workDir string, want []string, files int64) {
	t.Helper()
	got, err := ReadExclusions(t.Context(), []string{text}, []string{dir}, workDir)
	if err != nil || len(got.Effects) != 1 {
		t.Fatalf("%q in %s: %+v, %v", text, workDir, got, err)
	}
	if effect := got.Effects[0]; !slices.Equal(got.Patterns[dir], want) || effect.Files != files || effect.Matches != (files > 0) {
		t.Errorf("%q in %s = %q, %+v, want %q for %d files", text, workDir, got.Patterns[dir], effect, want, files)
	}
	if again := disk.ReadProgramExclusions(want, dir); !slices.Equal(again, want) {
		t.Errorf("%q in %s: the daemon changes %q to %q", text, workDir, want, again)
	}
}

func TestExclusionMeansThePathThatItNames(t *testing.T) {
	home, pics := makePictures(t)
	trip := filepath.Join(pics, "trip")
	for _, c := range []struct {
		text, workDir string
		want          []string
		files         int64
	}{
		{"pics/private", home, []string{"/private"}, 2},
		{"pics/private/", home, []string{"/private"}, 2},
		{filepath.Join("pics", "trip", "private"), home, []string{"/trip/private"}, 1},
		{"./private", home, []string{"/private"}, 2},
		{"./private", pics, []string{"/private"}, 2},
		{"./private", trip, []string{"/trip/private"}, 1},
		{"../private", trip, []string{"/private"}, 2},
		{filepath.Join(pics, "private"), trip, []string{"/private"}, 2},
		{"pics/a[1].jpg", home, []string{`/a\[1].jpg`}, 1},
		{"b[.jpg", pics, []string{`/b\[.jpg`}, 1},

		// A pattern keeps its meaning.
		{"private", pics, []string{"private"}, 3},
		{"private/", trip, []string{"private/"}, 3},
		{"/private", home, []string{"/private"}, 2},
		{"*.tmp", pics, []string{"*.tmp"}, 2},
		{"trip/day", pics, []string{"trip/day"}, 1},
		{"a[1].jpg", pics, []string{"a[1].jpg", `/a\[1].jpg`}, 1},
		{"day/y.jpg", trip, []string{"day/y.jpg", "/trip/day/y.jpg"}, 2},

		// A path need not exist.
		{"pics/*.tmp", home, []string{"pics/*.tmp", "/*.tmp"}, 1},
		{"./later/", home, []string{"/later/"}, 0},
		{"later/x", pics, []string{"later/x"}, 0},
		{"privat", pics, []string{"privat"}, 0},
		{"docs/letter.txt", home, []string{"docs/letter.txt"}, 0},
		{"./docs", home, nil, 0},
		{"pics", home, []string{"pics"}, 0},
	} {
		checkExclusion(t, c.text, pics, c.workDir, c.want, c.files)
	}
}

func TestExclusionFollowsSymbolicLinks(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("needs symbolic links")
	}
	home, pics := makePictures(t)
	sharetest.Symlink(t, "pics", filepath.Join(home, "album"))
	sharetest.Symlink(t, "pics/private", filepath.Join(home, "secret"))
	sharetest.Symlink(t, "private", filepath.Join(pics, "inner"))
	checkExclusion(t, "album/private", pics, home, []string{"/private"}, 2)
	checkExclusion(t, "pics/private", filepath.Join(home, "album"), home, []string{"/private"}, 2)
	checkExclusion(t, "secret", pics, home, []string{"secret", "/private"}, 2)
	checkExclusion(t, "pics/inner/id.jpg", pics, home, []string{"/private/id.jpg", "/inner/id.jpg"}, 1)
	checkExclusion(t, "pics/inner/", pics, home, []string{"/inner"}, 1)
}

func TestExclusionThroughALinkIsCounted(t *testing.T) {
	home, pics := makePictures(t)
	sharetest.Symlink(t, "private", filepath.Join(pics, "cur"))
	sharetest.Symlink(t, "../docs", filepath.Join(pics, "out"))

	checkExclusion(t, "/cur/id.jpg", pics, home, []string{"/cur/id.jpg"}, 1)
	checkExclusion(t, "cur/i*", pics, home, []string{"cur/i*"}, 2)
	checkExclusion(t, "/c*/id.jpg", pics, home, []string{"/c*/id.jpg"}, 1)
	checkExclusion(t, "/cur/none", pics, home, []string{"/cur/none"}, 0)
	checkExclusion(t, "/out/letter.txt", pics, home, []string{"/out/letter.txt"}, 1)
	checkExclusion(t, "pics/cur/i*", pics, home, []string{"pics/cur/i*", "/private/i*", "/cur/i*"}, 2)
	checkExclusion(t, "pics/out/letter.txt", pics, home, []string{"pics/out/letter.txt", "/out/letter.txt"}, 1)
}

func TestTypedExclusionHoldsAfterItsLinkIsPointedElsewhere(t *testing.T) {
	home := t.TempDir()
	site := sharetest.MakeFiles(t, filepath.Join(home, "site"), "v1/SECRET", "v1/page", "v2/SECRET", "v2/page")
	link := filepath.Join(site, "cur")
	sharetest.Symlink(t, "v1", link)
	read, err := ReadExclusions(t.Context(), []string{"site/cur/SECRET", "site/cur"}, []string{site}, home)
	if err != nil {
		t.Fatal(err)
	}

	if err := os.Remove(link); err != nil {
		t.Fatal(err)
	}
	sharetest.Symlink(t, "v2", link)
	l := openLibrary(t, Config{})
	addTo(t, l, site, AddOptions{Exclude: read.Patterns[site]})
	if files := sharedAt(t, l, site).Files; files != 2 {
		t.Errorf("with %q, the share has %d files, want the two pages", read.Patterns[site], files)
	}
}

func TestExclusionsOfSeveralPaths(t *testing.T) {
	home, pics := makePictures(t)
	docs := filepath.Join(home, "docs")
	trip := filepath.Join(pics, "trip")
	got, err := ReadExclusions(t.Context(), []string{"./docs", "*.jpg", "!y.jpg"}, []string{docs, trip}, home)
	want := Exclusions{HasEntries: true, Patterns: map[string][]string{trip: {"*.jpg", "!y.jpg"}},
		Effects: []ExclusionEffect{{Whole: []string{docs}, Matches: true}, {Files: 1, Matches: true}, {Files: 1, Matches: true}}}
	if diff := cmp.Diff(want, got); diff != "" || err != nil {
		t.Errorf("ReadExclusions: %v (-want +got):\n%s", err, diff)
	}
}

func TestProgramsCanExcludeByAbsolutePath(t *testing.T) {
	_, pics := makePictures(t)
	got := disk.ReadProgramExclusions([]string{filepath.Join(pics, "private"), "", "./day"}, pics)
	if want := []string{"/private", "", "/day"}; !slices.Equal(got, want) {
		t.Errorf("patterns = %q, want %q", got, want)
	}
}

func TestExclusionWithWildcardHasBothMeanings(t *testing.T) {
	home, pics := makePictures(t)
	sharetest.WriteFile(t, pics, "pics/private/z.jpg", "z")
	sharetest.WriteFile(t, pics, "trip [1]/day/z.jpg", "z")
	checkExclusion(t, "pics/private/*", pics, home, []string{"pics/private/*", "/private/*"}, 3)
	checkExclusion(t, "day/*.jpg", pics, filepath.Join(pics, "trip"), []string{"day/*.jpg", "/trip/day/*.jpg"}, 2)
	checkExclusion(t, "day/*.jpg", pics, filepath.Join(pics, "trip [1]"), []string{"day/*.jpg", `/trip \[1]/day/*.jpg`}, 2)
	checkExclusion(t, "day/*.jpg", pics, pics, []string{"day/*.jpg"}, 1)
}
