package integration

import (
	"bytes"
	"fmt"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/internal/synced"
	"github.com/p2pshare/p2pshare/share/internal/synced/pathtree"
)

func makeManyFiles(count int) tree {
	files := tree{}
	for i := range count {
		files[fmt.Sprintf("%d/%d", i/20, i)] = fmt.Sprint("file ", i)
	}
	return files
}

// The test is not parallel, because the visits of all folders are counted together.
func TestChangeVisitsFewFiles(t *testing.T) {
	testset.Slow(t)
	const count = 1000
	files := makeManyFiles(count)
	ann, bob := startPair(t, files)
	for what, change := range map[string]func(try int) tree{
		"an edit":         func(try int) tree { return tree{"7/140": fmt.Sprint("edit ", try)} },
		"a new directory": func(try int) tree { return tree{fmt.Sprintf("new %d/a", try): fmt.Sprint("new ", try)} },
		"a deletion":      func(try int) tree { return tree{fmt.Sprint("9/", 180+try): ""} },
		"a renamed directory": func(try int) tree {
			changes := tree{}
			for i := 400 + 20*try; i < 420+20*try; i++ {
				changes[fmt.Sprintf("%d/%d", i/20, i)] = ""
				changes[fmt.Sprintf("renamed %d/%d", try, i)] = fmt.Sprint("file ", i)
			}
			ann.rename(fmt.Sprint(20+try), fmt.Sprint("renamed ", try))
			return changes
		},
	} {
		visits := int64(count)
		for try := 0; try < 5 && visits >= count; try++ { // a regular scan of the whole folder may fall into a try
			before := pathtree.Visits.Load()
			changes := change(try)
			for local, text := range changes {
				if len(changes) == 1 && text == "" {
					ann.remove(local)
				} else if len(changes) == 1 {
					ann.write(changes)
				}
			}
			files = with(files, changes)
			awaitFiles(t, files, ann, bob)
			visits = pathtree.Visits.Load() - before
		}
		t.Logf("%s: %d visits", what, visits)
		if visits >= count {
			t.Errorf("%s visits %d paths on two devices with %d files", what, visits, count)
		}
	}
}

func TestStartRewritesNoJournal(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, filler)
	ann.stop()
	journals, err := filepath.Glob(filepath.Join(ann.home, "synced", "*.journal"))
	must(t, err)
	before := map[string][]byte{}
	for _, path := range []string{journals[0], ann.path(".p2pshare-old/.sync")} {
		before[path], err = readFile(path)
		must(t, err)
	}
	ann.start()
	ann.write(tree{"1": "edited"})
	awaitFiles(t, with(filler, tree{"1": "edited"}), ann, bob)
	for path, start := range before {
		if now, err := readFile(path); err != nil || !bytes.HasPrefix(now, start) || len(now) == len(start) {
			t.Errorf("the edit was not appended to %s (%v)", path, err)
		}
	}
}

// The folder has more files than a scan keeps in full, and than a part of the index has.
func TestLargeFolderIsSentAndRenamed(t *testing.T) {
	testset.Long(t, "it syncs 7,000 files")
	t.Parallel()
	before, after := tree{}, tree{}
	for local, text := range makeManyFiles(7000) {
		before["before/"+local] = text
		after["after/"+local] = text
	}
	ann := newDevice(t, "ann", before)
	ann.invite()
	ann.awaitStatus("all files", func(s share.Synced) bool { return s.Files == 7000 })
	bob := newDevice(t, "bob", nil)
	bob.join(ann, share.SyncOptions{})
	awaitFiles(t, before, ann, bob)
	ann.rename("before", "after")
	awaitFiles(t, after, ann, bob)
	if bob.listOld() != "" {
		t.Errorf("the rename has left old versions: %.200s", bob.listOld())
	}
}

func TestPostponedFilesCountInTheProgressAndArrive(t *testing.T) {
	usual := synced.DownloadsMax
	synced.DownloadsMax = 70
	t.Cleanup(func() { synced.DownloadsMax = usual })
	files := makeManyFiles(400)
	ann := newDevice(t, "ann", files)
	bob := newDevice(t, "bob", nil)
	ann.invite()
	size := ann.awaitState(share.FollowCurrent).Size
	bob.join(ann, share.SyncOptions{})
	bob.awaitStatus("all files", func(s share.Synced) bool {
		if s.Total != 0 && s.Total < size {
			t.Fatalf("the progress is %d of %d bytes, but the folder has %d", s.Done, s.Total, size)
		}
		return s.Size == size
	})
	awaitFiles(t, files, ann, bob)
}
