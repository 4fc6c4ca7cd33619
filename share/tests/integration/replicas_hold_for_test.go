package integration

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestForWhomContentsAreHeldIsRemembered(t *testing.T) {
	t.Parallel()
	p, _ := librarytest.Start(t, node.Config{})
	since := time.Unix(1e9, 0).UTC()
	var want []share.HeldFor
	for i := range 2*catalog.PageMax + 10 { // in the order of their IDs
		id := content.ID{byte(i >> 8), byte(i)}
		want = append(want, share.HeldFor{ID: id, Owner: [32]byte{1}, Stamp: [32]byte{byte(i)}, Since: since, Name: fmt.Sprint("office/", i)},
			share.HeldFor{ID: id, Owner: [32]byte{2}, Since: since})
	}
	if err := p.Lib.SetHeldFor(want, nil); err != nil {
		t.Fatal(err)
	}
	if err := p.Lib.SetHeldFor(nil, want[2:3]); err != nil {
		t.Fatal(err)
	}
	want = append(want[:2:2], want[3:]...)
	var got []share.HeldFor
	for h, err := range p.Lib.HeldFor(t.Context()) {
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, h)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("HeldFor (-want +got):\n%s", diff)
	}
}

func TestReleaseForgetsForWhomAContentWasHeld(t *testing.T) {
	t.Parallel()
	sharer, _ := librarytest.Start(t, node.Config{})
	holder, _ := librarytest.Start(t, node.Config{})
	s := sharer.Add(t, sharer.Write(t, "film", sharetest.Bytes(3<<20, "film")), share.AddOptions{})
	mustHold(t, holder, s.ID, optionsFor(sharer, s))
	if err := holder.Lib.ProveHeld(t.Context(), s.ID); err != nil {
		t.Errorf("ProveHeld of what is held: %v", err)
	}
	if err := holder.Lib.SetHeldFor([]share.HeldFor{{ID: s.ID, Owner: [32]byte{1}, Since: time.Now()}}, nil); err != nil {
		t.Fatal(err)
	}
	if err := holder.Lib.Release(t.Context(), s.ID); err != nil {
		t.Fatal(err)
	}
	for h := range holder.Lib.HeldFor(t.Context()) {
		t.Errorf("after Release it is held for %x", h.Owner)
	}
	if err := holder.Lib.ProveHeld(t.Context(), s.ID); err == nil {
		t.Error("ProveHeld of what was released: no error")
	}
}
