package disk

import (
	"fmt"
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// What is left out is left out under the names of links to it, too.
func TestLinksToWhatIsLeftOut(t *testing.T) {
	dir := sharetest.MakeFiles(t, t.TempDir(), "a/open", "a/secret.key", "a/b/own", "a/b/open", "a/b/more", "private/x/y", "z", ".hidden")
	sharetest.WriteFile(t, dir, IgnoreFile, "*.key\n/private/\n")
	sharetest.WriteFile(t, dir, "a/b/"+IgnoreFile, "/own\n")
	sharetest.WriteFile(t, dir, "z.mine", "")
	for link, to := range map[string]string{
		"l1": "a/secret.key", "l2": "a/b/own", "l3": "private", "l4": "private/x", "l5": "private/x/y", "l6": "l1", "l7": "z.mine",
		"k1": "a/open", "k2": "a/b", "k3": ".hidden", "a/k4": "../z",
	} {
		sharetest.Symlink(t, to, dir+"/"+link)
	}
	got := walkDir(t, dir, excluding(t, "/z.mine", "/a/b/open"))
	want := []string{"a/b/more", "a/k4", "a/open", "k1", "k2/more", "k3", "z"}
	if !slices.Equal(got.entries, want) {
		t.Errorf("shared are %q, want %q", got.entries, want)
	}
}

func TestPatternsIgnoreCaseWhereTheDiskDoes(t *testing.T) {
	var lines []Pattern
	for _, text := range []string{"*.KEY", "Private/", "[a-c]x", "!OPEN.key"} {
		more, err := ReadPattern(text)
		if err != nil {
			t.Fatal(err)
		}
		lines = append(lines, more...)
	}
	list := newPatterns("", lines, nil)
	for name, want := range map[string]bool{"secret.key": true, "PRIVATE": true, "Bx": true, "dX": false, "Open.Key": false, "other": false} {
		if list.ignoringCase().excludesPath(name, true) != want {
			t.Errorf("on a disk that ignores case, %s is left out: %v", name, !want)
		}
		if list.excludesPath(name, true) {
			t.Errorf("on another one, %s is left out", name)
		}
	}
}

// Packages that link to each other are walked once, and once more for each link to them: the ways through all
// links are more than can be walked.
func TestWalkOfPackagesThatLinkToEachOther(t *testing.T) {
	testset.Long(t, "takes much processor time")
	const packages = 18
	for _, store := range []string{"", ".store/"} {
		var files, want []string
		for i := range packages {
			files = append(files, fmt.Sprintf("%sp%02d/index", store, i), fmt.Sprintf("%sp%02d/deps/", store, i))
		}
		dir := sharetest.MakeFiles(t, t.TempDir(), files...)
		for i := range packages {
			for j := max(0, i-3); j < i; j++ {
				sharetest.Symlink(t, fmt.Sprintf("../../p%02d", j), fmt.Sprintf("%s/%sp%02d/deps/p%02d", dir, store, i, j))
			}
			if store != "" {
				sharetest.Symlink(t, fmt.Sprintf("%sp%02d", store, i), fmt.Sprintf("%s/p%02d", dir, i))
			}
			for j := max(0, i-3); j < i; j++ {
				want = append(want, fmt.Sprintf("p%02d/deps/p%02d/index", i, j))
			}
			want = append(want, fmt.Sprintf("p%02d/index", i))
		}
		got := walkDir(t, dir, nil)
		for _, entry := range want {
			if !slices.Contains(got.entries, entry) {
				t.Errorf("%s is missing", entry)
			}
		}
		if len(got.entries) > 3*len(want) || len(got.warnings) > 0 {
			t.Errorf("%d entries, want about %d; warnings %q", len(got.entries), len(want), got.warnings)
		}
	}
}
