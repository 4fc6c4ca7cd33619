package share

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/internal/shares/serve"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// listOf requests one page of l's shares on behalf of from.
func listOf(t testing.TB, l *Library, from access.Asker, after string) ([]names.Name, wire.MetaAnswer, error) {
	t.Helper()
	q := wire.MetaRequest{Op: wire.OpList, After: after}
	line, err := json.Marshal(q)
	if err != nil {
		t.Fatal(err)
	}
	var answer bytes.Buffer
	if err := l.server.AnswerMeta(t.Context(), &answer, line, from); err != nil {
		t.Fatal(err)
	}
	names := []names.Name{}
	end, err := manifest.Read(struct {
		io.Reader
		io.Writer
	}{&answer, io.Discard}, q, func(m report.Manifest, _ node.Envelope, _ *report.Scope) error {
		names = append(names, m.Name)
		return nil
	})
	if answer.Len() > 0 {
		t.Errorf("the answer goes on after its end: %q", answer.String())
	}
	return names, end.MetaAnswer, err
}

// pagesOf requests all pages, and returns the number of names on each.
func pagesOf(t *testing.T, l *Library, from access.Asker) (names []names.Name, sizes, totals []int) {
	t.Helper()
	for after := ""; ; {
		page, end, err := listOf(t, l, from, after)
		if err != nil {
			t.Fatal(err)
		}
		names = append(names, page...)
		sizes = append(sizes, len(page))
		totals = append(totals, end.Total)
		after = end.Next
		if after == "" {
			return names, sizes, totals
		}
	}
}

// openUnsynced opens a library whose catalog is not synced to the disk.
func openUnsynced(t *testing.T) *Library {
	t.Helper()
	l := openLibrary(t, Config{})
	l.catalog.DisableSync()
	return l
}

// direct and onLAN return unknown peers, connected over the internet and the local network.
func direct(t testing.TB) access.Asker {
	return access.Asker{ID: sharetest.ID(t, sharetest.Key(t, 101)), Via: node.ViaDirect}
}

func onLAN(t testing.TB) access.Asker {
	return access.Asker{ID: sharetest.ID(t, sharetest.Key(t, 101)), Via: node.ViaLAN}
}

// setRecord changes the record of the share at path.
func setRecord(t *testing.T, l *Library, path string, change func(*catalog.Record)) {
	t.Helper()
	r := sharedAt(t, l, path)
	change(&r)
	if err := l.catalog.Update(r); err != nil {
		t.Fatal(err)
	}
}

func TestListHasWhatTheAskerMaySeeNewestFirst(t *testing.T) {
	t.Parallel()
	l := openUnsynced(t)
	dir := t.TempDir()
	ann := sharetest.ID(t, sharetest.Key(t, 1))
	bob := sharetest.ID(t, sharetest.Key(t, 2))
	add := func(name string, s report.Scope) string {
		path := sharetest.WriteFile(t, dir, name, name)
		addTo(t, l, path, AddOptions{Scope: s})
		return path
	}
	again := add("added again", report.Scope{})
	add("public", report.Scope{})
	add("lan", report.Scope{LANOnly: true})
	add("to ann", report.Scope{To: ann})
	add("to ann on the lan", report.Scope{To: ann, LANOnly: true})
	add("to bob", report.Scope{To: bob})
	add("unlisted", report.Scope{Unlisted: true})
	add("unlisted to ann", report.Scope{Unlisted: true, To: ann})
	setRecord(t, l, add("without manifest", report.Scope{}), func(r *catalog.Record) { r.Envelope = nil })
	setRecord(t, l, add("expired", report.Scope{}), func(r *catalog.Record) { r.Expires = time.Now().Add(-time.Minute) })
	setRecord(t, l, add("unlisted later", report.Scope{}), func(r *catalog.Record) { r.Scope.Unlisted = true })
	if err := os.Remove(add("gone", report.Scope{})); err != nil {
		t.Fatal(err)
	}
	sharetest.WriteFile(t, dir, "edited", "longer than it was")
	add("edited", report.Scope{})
	sharetest.WriteFile(t, dir, "edited", "longer than it was, and edited")
	if _, err := l.Remove(t.Context(), add("removed", report.Scope{})); err != nil {
		t.Fatal(err)
	}
	sharetest.WriteFile(t, dir, "album/1.jpg", "1")
	addTo(t, l, filepath.Join(dir, "album"), AddOptions{})
	sharetest.WriteFile(t, dir, "added again", "with another content, because otherwise the share may stay as it is")
	addTo(t, l, again, AddOptions{})

	// Missing and edited files are counted, because counting does not access the disk.
	for _, tt := range []struct {
		who   string
		from  access.Asker
		want  []names.Name
		total int
	}{
		{"a stranger", direct(t), []names.Name{"added again", "album", "public"}, 5},
		{"a stranger over a relay", access.Asker{ID: direct(t).ID, Via: node.ViaRelay}, []names.Name{"added again", "album", "public"}, 5},
		{"a stranger on the LAN", onLAN(t), []names.Name{"added again", "album", "lan", "public"}, 6},
		{"ann", access.Asker{ID: ann, Via: node.ViaDirect}, []names.Name{"added again", "album", "to ann", "public"}, 6},
		{"ann on the LAN", access.Asker{ID: ann, Via: node.ViaLAN}, []names.Name{"added again", "album", "to ann on the lan", "to ann", "lan", "public"}, 8},
		{"bob", access.Asker{ID: bob, Via: node.ViaDirect}, []names.Name{"added again", "album", "to bob", "public"}, 6},
	} {
		names, end, err := listOf(t, l, tt.from, "")
		if err != nil || !slices.Equal(names, tt.want) || end.Total != tt.total || end.Next != "" {
			t.Errorf("%s sees %q, total %d, next %q, %v, want %q, total %d", tt.who, names, end.Total, end.Next, err, tt.want, tt.total)
		}
	}
}

func TestListFollowsRenewals(t *testing.T) {
	t.Parallel()
	l := openUnsynced(t)
	path := sharetest.WriteFile(t, t.TempDir(), "a", "a")
	addTo(t, l, path, AddOptions{})
	setRecord(t, l, path, func(r *catalog.Record) { r.Expires = time.Now().Add(-time.Minute) })
	if names, end, err := listOf(t, l, direct(t), ""); err != nil || len(names) != 0 || end.Total != 0 {
		t.Errorf("expired: %q, total %d, %v, want none", names, end.Total, err)
	}
	if err := l.publisher.Renew(t.Context()); err != nil {
		t.Fatal(err)
	}
	if names, end, err := listOf(t, l, direct(t), ""); err != nil || len(names) != 1 || end.Total != 1 {
		t.Errorf("renewed: %q, total %d, %v, want one", names, end.Total, err)
	}
}

func TestListPages(t *testing.T) {
	testset.Long(t, "takes much processor time")
	t.Parallel()
	l := openUnsynced(t)
	dir := t.TempDir()
	var want []names.Name // newest first
	for _, tt := range []struct {
		shares int
		pages  []int
	}{
		{0, []int{0}},
		{1, []int{1}},
		{63, []int{63}},
		{64, []int{64}},
		{65, []int{64, 1}},
		{128, []int{64, 64}},
		{129, []int{64, 64, 1}},
		{210, []int{64, 64, 64, 18}},
	} {
		for len(want) < tt.shares {
			name := fmt.Sprintf("share %d", len(want))
			addTo(t, l, sharetest.WriteFile(t, dir, name, name), AddOptions{})
			addTo(t, l, sharetest.WriteFile(t, dir, "hidden"+name, name), AddOptions{Scope: report.Scope{Unlisted: len(want)%2 == 0, To: sharetest.ID(t, sharetest.Key(t, 1))}})
			want = append([]names.Name{names.Name(name)}, want...)
		}
		names, pages, totals := pagesOf(t, l, direct(t))
		if !slices.Equal(names, want) || !slices.Equal(pages, tt.pages) {
			t.Errorf("%d shares come in pages of %v, want %v; the names differ: %s", tt.shares, pages, tt.pages, cmp.Diff(want, names))
		}
		if want := slices.Repeat([]int{tt.shares}, len(pages)); !slices.Equal(totals, want) {
			t.Errorf("%d shares have the totals %v, want %v", tt.shares, totals, want)
		}
	}
}

func TestListGoesOnWhereItWasWhateverChangesMeanwhile(t *testing.T) {
	t.Parallel()
	l := openUnsynced(t)
	dir := t.TempDir()
	add := func(i int) {
		name := fmt.Sprint(i)
		addTo(t, l, sharetest.WriteFile(t, dir, name, name), AddOptions{})
	}
	for i := range 140 {
		add(i)
	}
	first, end, err := listOf(t, l, direct(t), "")
	if err != nil || len(first) != 64 || first[63] != "76" {
		t.Fatalf("the first page is %q, %v", first, err)
	}
	// The share at which the cursor stands, one on either side, and a whole page.
	for _, gone := range []string{"76", "77", "75", "139"} {
		if _, err := l.Remove(t.Context(), filepath.Join(dir, gone)); err != nil {
			t.Fatal(err)
		}
	}
	add(140)
	second, end2, err := listOf(t, l, direct(t), end.Next)
	if err != nil || len(second) != 64 || second[0] != "74" || second[63] != "11" || end2.Total != 137 {
		t.Errorf("the second page is %q, total %d, %v, want 74 to 11, total 137", second, end2.Total, err)
	}
	for i := range 76 {
		if err := l.catalog.Remove(sharedAt(t, l, filepath.Join(dir, fmt.Sprint(i))).Key); err != nil && i != 75 {
			t.Fatal(err)
		}
		if i == 74 {
			break
		}
	}
	third, end3, err := listOf(t, l, direct(t), end2.Next)
	if err != nil || len(third) != 0 || end3.Next != "" || end3.Total != 62 {
		t.Errorf("with all older ones removed the third page is %q, %+v, %v, want the empty last page, total 62", third, end3, err)
	}
}

func TestListRefusesCursorsItHasNotGiven(t *testing.T) {
	t.Parallel()
	l, other := openUnsynced(t), openUnsynced(t)
	shareNowhere(t, other.catalog, serve.ListLooksMax+5, report.Scope{})
	_, end, err := listOf(t, other, direct(t), "")
	if err != nil || end.Next == "" {
		t.Fatalf("the first page ends with %+v, %v, want a cursor", end, err)
	}
	for _, after := range []string{"0", strings.Repeat("0", 32), end.Next} {
		names, end, err := listOf(t, l, direct(t), after)
		if err == nil || !strings.Contains(err.Error(), "unknown cursor") || len(names) != 0 {
			t.Errorf("after %.40q: %q, %+v, %v, want an unknown cursor", after, names, end, err)
		}
	}
}

// shareNowhere makes n shares with a manifest at paths that do not exist.
func shareNowhere(t testing.TB, c *catalog.Catalog, n int, s report.Scope) {
	t.Helper()
	m := manifest.New(report.Share{Name: "nowhere", ID: sharetest.NumberID(1), Kind: names.KindDir}, sharetest.ID(t, sharetest.Key(t, 7)), 0, time.Now())
	e, err := manifest.Sign(m, sharetest.Key(t, 7))
	if err != nil {
		t.Fatal(err)
	}
	for range n {
		key, err := c.Begin("")
		if err != nil {
			t.Fatal(err)
		}
		_, err = c.MakeLive(&catalog.Record{
			Share:    report.Share{Name: m.Name, ID: m.ID, Kind: names.KindDir, Path: fmt.Sprintf("/nowhere/%d", key), State: report.StateShared, Scope: s},
			Envelope: &e, Seq: m.Seq, Expires: m.Expires, Key: key, Own: true,
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestListPassesOverWhatIsGoneInBoundedSteps(t *testing.T) {
	testset.Long(t, "takes much processor time")
	t.Parallel()
	l := openUnsynced(t)
	dir := t.TempDir()
	addTo(t, l, sharetest.WriteFile(t, dir, "old", "old"), AddOptions{})
	shareNowhere(t, l.catalog, 2*serve.ListLooksMax+5, report.Scope{})
	addTo(t, l, sharetest.WriteFile(t, dir, "new", "new"), AddOptions{})
	got, pages, totals := pagesOf(t, l, direct(t))
	if want := []names.Name{"new", "old"}; !slices.Equal(got, want) || !slices.Equal(pages, []int{1, 0, 1}) || totals[0] != 2*serve.ListLooksMax+7 {
		t.Errorf("%q in pages of %v, totals %v, want %q in pages of 1, 0, 1", got, pages, totals, want)
	}
}
