package coord

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// pinAs gives a name to the content of a text, which members can download.
func (w *world) pinAs(g GroupID, name, text string) content.ID {
	w.t.Helper()
	o := pinOf(text)
	o.Name = share.Name(name)
	o.Source = &Source{Peer: w.peers[0].selfPeer()}
	o.Original = share.Original{Mode: 0o600, Modified: time.Now().UTC()}
	w.stores.offer(o.ID, true)
	if _, err := w.peers[0].Client(g).Pin(w.t.Context(), o); err != nil {
		w.t.Fatal(err)
	}
	return o.ID
}

func TestVersionsListsMoreThanOneAnswerHas(t *testing.T) {
	testset.Long(t, "pins 320 versions")
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		g := w.createGroup(1)[0].ID()
		const count = 320
		for i := range count {
			w.storeVersion(g, fmt.Sprint("version", i), 10, 1, 1)
		}

		versions, err := w.peers[0].Client(g).Versions(t.Context(), "nfilm")
		if err != nil || len(versions.List) != count || !versions.List[count-1].IsFirst {
			t.Errorf("Versions has %d entries, %v; want %d, ending with the first", len(versions.List), err, count)
		}
	})
}

func TestPinsOfReturnsMoreThanOneAnswerHas(t *testing.T) {
	testset.Long(t, "pins 300 long names")
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		g := w.createGroup(1)[0].ID()
		var ids []content.ID
		for i := range 300 {
			ids = append(ids, w.pinAs(g, fmt.Sprint(i, strings.Repeat("n", 250)), fmt.Sprint(i)))
		}

		pins, _, err := w.peers[0].Client(g).PinsOf(t.Context(), append(ids, content.ID{1}), ReadOptions{}, false)
		if err != nil || len(pins) != len(ids) {
			t.Errorf("PinsOf returns %d pins, %v; want %d", len(pins), err, len(ids))
		}
	})
}

func TestEachNameOfEqualFilesKeepsItsModeAndFirstVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		g := w.createGroup(1)[0].ID()
		cl := w.peers[0].Client(g)
		var names []string
		var template content.ID
		for i := range 20 {
			name := fmt.Sprint("sheet", i)
			names = append(names, name)
			template = w.pinAs(g, name, "template")
			w.eventually(name+" is labeled", func() bool {
				versions, _ := cl.Versions(t.Context(), share.Name(name))
				return versions.List[0].IsFirst
			})
		}

		for _, name := range names {
			found, err := w.peers[0].Resolve(t.Context(), "office", share.Name(name))
			if err != nil || found[0].Original.Mode != 0o600 {
				t.Errorf("Resolve(%s) = %+v, %v; want its mode", name, found, err)
			}
		}

		for _, name := range names {
			w.pinAs(g, name, "edit of "+name)
			versions, err := cl.Versions(t.Context(), share.Name(name))
			if !slices.ContainsFunc(versions.List, func(v Version) bool { return v.ID == template && v.IsFirst }) {
				t.Errorf("Versions(%s) = %+v, %v; want the template as the first", name, versions.List, err)
			}
		}
	})
}

func TestMemberReadsOnlyThePinsWithAPrefix(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		g := w.createGroup(1)[0].ID()
		for _, name := range []string{"Doc", "Doc.kept-ann-3f9a1c", "Docs", "a"} {
			w.pinAs(g, name, name)
		}

		var names []string
		for p, err := range (pinningClient{w.peers[0].Client(g)}).PinsWithPrefix(t.Context(), "doc.kept-") {
			w.mustChange(err)
			names = append(names, p.Names...)
		}
		if !slices.Equal(names, []string{"Doc.kept-ann-3f9a1c"}) {
			t.Errorf("PinsWithPrefix yields %q, want only the second name", names)
		}
	})
}
