package placing

import (
	"io/fs"
	"path"
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// planNewDirs returns a target for each path. Their new directories get the mode 0o750.
func planNewDirs(b *Batch, paths ...string) (targets []*Target) {
	for _, local := range paths {
		targets = append(targets, &Target{Local: local, Entry: names.Entry{ID: content.Root([]byte(local))}})
	}
	b.ModeOfDir = func(string) fs.FileMode { return 0o750 }
	b.PlanDirs(targets, b.chooseModeIfNew)
	return targets
}

// stageFiles writes each target as a download does, with its path as its text.
func stageFiles(t *testing.T, b *Batch, targets []*Target) []Staged {
	return stageFilesWithMode(t, b, targets, 0o600)
}

func stageFilesWithMode(t *testing.T, b *Batch, targets []*Target, mode fs.FileMode) (files []Staged) {
	staging, err := b.OpenStaging(targets)
	must(t, err)
	defer staging.Close()
	for _, target := range targets {
		if target.dir != nil {
			must(t, target.dir.create(staging))
		}
		must(t, staging.WriteFile(stagedName(target), []byte(target.Local), mode))
		files = append(files, Staged{Target: target})
	}
	return files
}

func listLocals(files []Staged) (paths []string) {
	for _, f := range files {
		paths = append(paths, f.Target.Local)
	}
	slices.Sort(paths)
	return paths
}

func TestNewDirIsRenamedOnlyIfItIsAsWanted(t *testing.T) {
	for _, c := range []struct {
		name      string
		meanwhile func(b *Batch, built string) error
		isRenamed bool
	}{
		{"nothing happens", func(*Batch, string) error { return nil }, true},
		{"it has a file of an earlier version", func(b *Batch, built string) error { return b.Root.WriteFile(built+"/old", nil, 0o600) }, false},
		{"an earlier version was more open", func(b *Batch, built string) error { return b.Root.Chmod(built, 0o755) }, false},
		{"its parent passes on its group", func(b *Batch, _ string) error { return b.Root.Chmod("in", 0o755|fs.ModeSetgid) }, false},
		{"the user creates it", func(b *Batch, _ string) error { return b.Root.Mkdir("in/new", 0o700) }, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := openTestBatch(t)
			must(t, b.Root.Mkdir("in", 0o755))
			files := stageFiles(t, b, planNewDirs(b, "in/new/a", "in/new/b"))
			must(t, c.meanwhile(b, path.Dir(files[0].Path())))

			rest := b.placeWholeDirs(files)
			if isRenamed := len(rest) == 0; isRenamed != c.isRenamed {
				t.Errorf("renamed as a whole: %v, want %v", isRenamed, c.isRenamed)
			}
			must(t, b.placeFiles(t.Context(), rest))

			info, err := b.Root.Lstat("in/new")
			must(t, err)
			if got := disk.NamesIn(b.Root, "in/new"); !slices.Equal(got, []string{"a", "b"}) || info.Mode().Perm()&^0o750 != 0 {
				t.Errorf("the directory has %q and the mode %v, want a and b, and at most 0o750", got, info.Mode())
			}
		})
	}
}

// A disk that takes two names for the same would let one file overwrite the other.
func TestSimilarNamesAreStagedApart(t *testing.T) {
	b := openTestBatch(t)
	var built []string
	for _, target := range planNewDirs(b, "d/long name", "d/LONG NAME", "d/LONGNA~1", "d/long name.", "d/other") {
		if target.dir != nil {
			built = append(built, target.Local)
		}
	}
	if want := []string{"d/long name", "d/other"}; !slices.Equal(built, want) {
		t.Errorf("the built directory has %q, want %q", built, want)
	}
}

func TestLateFileHoldsBackItsDirOnlyBriefly(t *testing.T) {
	targets := planNewDirs(openTestBatch(t), "a/1", "a/2", "a/late", "b/1", "b/2", "b/3", "c/copy", "c/1")
	waiting := newWaitingFiles()
	download := func(i int) []Staged {
		waiting.noteDownload(targets[i])
		return waiting.add(Staged{Target: targets[i]})
	}
	check := func(when string, got []Staged, want ...string) {
		t.Helper()
		if !slices.Equal(listLocals(got), want) {
			t.Errorf("%s: %q are handed over, want %q", when, listLocals(got), want)
		}
	}

	check("at first", slices.Concat(download(0), waiting.add(Staged{Target: targets[6]})))
	check("after a second", waiting.releaseOverdue())
	check("with a whole directory", slices.Concat(download(3), download(4), download(5)), "b/1", "b/2", "b/3")
	check("after two seconds", waiting.releaseOverdue(), "a/1")
	check("with a further file", download(1), "a/2")
	check("when nothing arrives", slices.Concat(waiting.releaseOverdue(), waiting.releaseOverdue()), "c/copy")
}

func TestCleaningKeepsTheBuiltDirsOfWantedFiles(t *testing.T) {
	b := openTestBatch(t)
	files := stageFiles(t, b, planNewDirs(b, "kept/a", "kept/b", "gone/a", "gone/b"))
	must(t, b.CleanStaging([]*Target{{Local: "kept/b"}}))
	if got, want := disk.NamesIn(b.Root, stagingPath), path.Base(path.Dir(files[0].Path())); !slices.Equal(got, []string{want}) {
		t.Errorf("the staging directory has %q, want %q", got, want)
	}
}
