package replica

import (
	"log/slog"
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
)

func TestDeletionsPushOutNoneOfAnotherNameOrAFirstVersion(t *testing.T) {
	ds := openDeletions(Config{Dir: t.TempDir(), Log: slog.Default()})
	for i := range deletionsMax {
		ds.list.entries = append(ds.list.entries, deletion{ID: content.ID{1, byte(i), byte(i >> 8)}, Lookup: "dump"})
	}
	lasting := []deletion{{ID: content.ID{2}, Lookup: "dump", WasFirst: true}, {ID: content.ID{3}, Lookup: "photos"}}
	ds.list.entries = append(ds.list.entries, lasting...)

	ds.recordDeletion(deletion{ID: content.ID{4}, Lookup: "dump"})
	if got := ds.list.entries[deletionsMax:]; !slices.Equal(got, lasting) {
		t.Errorf("the oldest deletions are %+v, want %+v", got, lasting)
	}
}

func TestDeletionOfAFirstVersionSurvivesARestart(t *testing.T) {
	c := Config{Dir: t.TempDir(), Log: slog.Default()}
	openDeletions(c).recordDeletion(deletion{ID: content.ID{1}, Lookup: "dump", WasFirst: true})

	ds := openDeletions(c)
	if !ds.IsFirstDeleted("dump", nil) {
		t.Error("the deletion is forgotten after a restart")
	}

	ds.forgetDeletedFirst("dump")
	if openDeletions(c).IsFirstDeleted("dump", nil) {
		t.Error("a forgotten deletion is back after a restart")
	}
}
