package replica

import (
	"fmt"
	"log/slog"
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/share/content"
)

func TestRepeatedPinsPushOutOnlyTheirOwnLabels(t *testing.T) {
	var labels, lasting []label
	add := func(l label) label {
		l.Index = 1
		if len(labels) > 0 {
			l.Index += labels[0].Index
		}
		labels = mergeLabels(labels, l)
		return l
	}

	for i := range 2 * labelsMax {
		lasting = append(lasting, add(label{Lookup: fmt.Sprint("sheet", i), By: "ann"}))
	}
	lasting = append(lasting, add(label{Lookup: "sheet0", By: "bob"}))
	for i := range 3 * labelsMax {
		add(label{Lookup: "sheet0", By: "ann"})
		add(label{Lookup: "sheet0", By: pinset.Peer(fmt.Sprint("invented", i)), IsHearsay: true})
	}

	for _, l := range lasting {
		if !slices.Contains(labels, l) {
			t.Errorf("the label %+v is gone", l)
		}
	}
	if most := len(lasting) + 2*labelsMax; len(labels) > most {
		t.Errorf("there are %d labels, want at most %d", len(labels), most)
	}
}

func TestDeletionsPushOutNoneOfAnotherNameOrAFirstVersion(t *testing.T) {
	r := &Replicator{}
	r.deletions.open(Config{Dir: t.TempDir(), Log: slog.Default()}, deletionsName)
	for i := range deletionsMax {
		r.deletions.entries = append(r.deletions.entries, deletion{ID: content.ID{1, byte(i), byte(i >> 8)}, Lookup: "dump"})
	}
	lasting := []deletion{{ID: content.ID{2}, Lookup: "dump", WasFirst: true}, {ID: content.ID{3}, Lookup: "photos"}}
	r.deletions.entries = append(r.deletions.entries, lasting...)

	r.recordDeletion(deletion{ID: content.ID{4}, Lookup: "dump"})
	if got := r.deletions.entries[deletionsMax:]; !slices.Equal(got, lasting) {
		t.Errorf("the oldest deletions are %+v, want %+v", got, lasting)
	}
}
