package replica

import (
	"fmt"
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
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
