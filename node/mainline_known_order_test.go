package node

import (
	"context"
	"slices"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
)

func TestListsOfKnownDevicesTakeTurns(t *testing.T) {
	var m meetings
	m.lists = append(m.lists,
		func(context.Context) []peer.ID { return []peer.ID{"ann", "bob", "cem", "nas"} },
		func(context.Context) []peer.ID { return []peer.ID{"nas", "office"} })

	want := []peer.ID{"ann", "nas", "bob", "office", "cem"}
	if got := m.updateKnown(t.Context()); !slices.Equal(got, want) {
		t.Errorf("the known devices are %#v, want %#v", got, want)
	}
}
