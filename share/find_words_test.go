package share

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
	"go.etcd.io/bbolt"
)

// searchOf lets l answer a search on behalf of from.
func searchOf(t testing.TB, l *Library, from access.Asker, q names.Query) (names []names.Name, end wire.MetaAnswer, err error) {
	t.Helper()
	request := wire.MetaRequest{Op: wire.OpSearch, Query: &q}
	line, err := json.Marshal(request)
	if err != nil {
		t.Fatal(err)
	}
	var answer bytes.Buffer
	if err := l.server.AnswerMeta(t.Context(), &answer, line, from); err != nil {
		t.Fatal(err)
	}
	whole, err := manifest.Read(struct {
		io.Reader
		io.Writer
	}{&answer, io.Discard}, request, func(m report.Manifest, _ node.Envelope, _ *report.Scope) error {
		names = append(names, m.Name)
		return nil
	})
	return names, whole.MetaAnswer, err
}

func TestSearchAnswersWithWhatTheAskerMaySee(t *testing.T) {
	t.Parallel()
	l := openUnsynced(t)
	dir := t.TempDir()
	friend := access.Asker{ID: sharetest.ID(t, sharetest.Key(t, 7)), Via: node.ViaDirect}
	addTo(t, l, sharetest.WriteFile(t, dir, "report public.txt", "1"), AddOptions{})
	addTo(t, l, sharetest.WriteFile(t, dir, "report lan.txt", "2"), AddOptions{Scope: report.Scope{LANOnly: true}})
	addTo(t, l, sharetest.WriteFile(t, dir, "report friend.txt", "3"), AddOptions{Scope: report.Scope{To: friend.ID}})
	addTo(t, l, sharetest.WriteFile(t, dir, "report unlisted.txt", "4"), AddOptions{Scope: report.Scope{Unlisted: true}})
	addTo(t, l, sharetest.MakeFiles(t, filepath.Join(dir, "report album"), "report inside.txt"), AddOptions{})
	for _, tt := range []struct {
		who  access.Asker
		want []names.Name
	}{
		{direct(t), []names.Name{"report album", "report public.txt"}},
		{onLAN(t), []names.Name{"report album", "report lan.txt", "report public.txt"}},
		{friend, []names.Name{"report album", "report friend.txt", "report public.txt"}},
		{access.Asker{ID: friend.ID, Via: node.ViaLAN}, []names.Name{"report album", "report friend.txt", "report lan.txt", "report public.txt"}},
	} {
		got, end, err := searchOf(t, l, tt.who, peertest.ParseQuery(t, "report"))
		slices.Sort(got)
		if err != nil || !slices.Equal(got, tt.want) || end.Partial {
			t.Errorf("%v finds %q, %+v, %v, want %q", tt.who, got, end, err, tt.want)
		}
		// The multicast request reveals no more.
		for word, want := range map[string]bool{"public": true, "lan": true, "friend": tt.who.ID == friend.ID, "unlisted": false, "inside": false} {
			d := names.WordDigest(word)
			if got := l.server.Matches(tt.who.ID, netip.Addr{}, d[:8]); got != want {
				t.Errorf("somebody asks for %q, and this peer has it: %v, want %v", word, got, want)
			}
		}
	}
	// A removed share is not found any more, and one that replaces it is.
	if _, err := l.Remove(t.Context(), "report public.txt"); err != nil {
		t.Fatal(err)
	}
	addTo(t, l, filepath.Join(dir, "report album"), AddOptions{Name: "another album"})
	got, _, err := searchOf(t, l, direct(t), peertest.ParseQuery(t, "report"))
	if again, _, _ := searchOf(t, l, direct(t), peertest.ParseQuery(t, "another")); err != nil || len(got) != 0 || !slices.Equal(again, []names.Name{"another album"}) {
		t.Errorf("after a removal %q, %v; and the renamed is found as %q", got, err, again)
	}
}

// TestSearchJoinsWords compares the results with a check of every share.
func TestSearchJoinsWords(t *testing.T) {
	t.Parallel()
	const seed = 3
	rng := rand.New(rand.NewPCG(seed, 0))
	words := []string{"ant", "bee", "cat", "dog", "elk", "東京"}
	l := openUnsynced(t)
	dir := t.TempDir()
	var all []names.Name
	for i := range 120 {
		var name []string
		for _, w := range words {
			if rng.IntN(2) == 0 {
				name = append(name, w)
			}
		}
		n := fmt.Sprintf("%s %d.%s", strings.Join(name, " "), i, []string{"txt", "pdf"}[rng.IntN(2)])
		all = append(all, names.Name(strings.TrimSpace(n)))
		addTo(t, l, sharetest.WriteFile(t, dir, string(all[i]), strings.Repeat("x", i+1)), AddOptions{})
	}
	sizeOf := func(i int) int64 { return int64(i + 1) }
	for _, text := range []string{"ant", "ant bee", "ant bee cat dog elk 東京", "京 ant", "ext:pdf", "ext:pdf ext:txt", "ant -bee ext:txt", "cat size:>=50 size:<=99", "nothing ant", "7"} {
		q := peertest.ParseQuery(t, text)
		var want []names.Name
		for i, n := range all {
			if q.Match(n, sizeOf(i)) {
				want = append(want, n)
			}
		}
		got, end, err := searchOf(t, l, direct(t), q)
		if err != nil || end.Partial != (len(want) > wire.MetaManifestsMax) {
			t.Fatalf("%s: %+v, %v with %d that match", text, end, err, len(want))
		}
		for _, n := range got {
			if !slices.Contains(want, n) {
				t.Errorf("%s finds %q", text, n)
			}
		}
		if len(got) != min(len(want), wire.MetaManifestsMax) {
			t.Errorf("seed %d: %s finds %d of %d", seed, text, len(got), len(want))
		}
	}
}

// TestOthersSharesDoNotHideWhatTheAskerMaySee: the catalog has more matching shares that are hidden from the
// asker than one search reads.
func TestOthersSharesDoNotHideWhatTheAskerMaySee(t *testing.T) {
	t.Parallel()
	l := openUnsynced(t)
	dir := t.TempDir()
	addTo(t, l, sharetest.WriteFile(t, dir, "report.txt", "for all"), AddOptions{})
	path := sharetest.WriteFile(t, dir, "report of a friend.txt", "private")
	addTo(t, l, path, AddOptions{Scope: report.Scope{To: sharetest.ID(t, sharetest.Key(t, 7))}})
	r := sharedAt(t, l, path)
	for i := range catalog.SearchLooksMax + 100 {
		r.Key = 0
		r.Path = fmt.Sprint(path, i)
		if _, err := l.catalog.MakeLive(&r); err != nil {
			t.Fatal(err)
		}
	}
	got, end, err := searchOf(t, l, direct(t), peertest.ParseQuery(t, "report"))
	if err != nil || !slices.Equal(got, []names.Name{"report.txt"}) || end.Partial {
		t.Errorf("a stranger finds %q, %+v, %v", got, end, err)
	}
}

func TestRarestWordsAreAnnounced(t *testing.T) {
	t.Parallel()
	l := openUnsynced(t)
	dir := t.TempDir()
	for i := range 5 {
		addTo(t, l, sharetest.WriteFile(t, dir, fmt.Sprintf("common word%d.txt", i), fmt.Sprint(i)), AddOptions{})
	}
	addTo(t, l, sharetest.WriteFile(t, dir, "only here", "x"), AddOptions{Scope: report.Scope{LANOnly: true}})
	keys, err := l.catalog.SweptWords(5)
	if err != nil || len(keys) != 5 {
		t.Fatalf("%d words, %v", len(keys), err)
	}
	for i := range 5 {
		if !slices.Contains(hexKeys(keys), names.WordKey(fmt.Sprint("word", i)).HexString()) {
			t.Errorf("word%d, of one share, is not announced, with %d words allowed", i, len(keys))
		}
	}
	keys, err = l.catalog.SweptWords(100)
	if err != nil || len(keys) != 8 { // also common, txt, and the part word
		t.Errorf("%d words are announced, %v, want 8: those of the LAN's share are not", len(keys), err)
	}
}

func TestNameAnnouncesFewWordsAndIsFoundByAll(t *testing.T) {
	t.Parallel()
	l := openUnsynced(t)
	var b strings.Builder
	for i := range 60 {
		b.WriteString(string(rune('一' + i)))
	}
	path := sharetest.WriteFile(t, t.TempDir(), b.String(), "x")
	addTo(t, l, path, AddOptions{})
	if k := keysAt(t, l, path); len(k.Words) != catalog.WordsPerName {
		t.Errorf("%d words of one name are announced, want %d", len(k.Words), catalog.WordsPerName)
	}
	for _, q := range []string{"一", "一丁", b.String()[3*58:]} {
		if got, _, err := searchOf(t, l, direct(t), peertest.ParseQuery(t, q)); err != nil || len(got) != 1 {
			t.Errorf("%s finds %q, %v", q, got, err)
		}
	}
}

func TestCatalogWithoutWordsGetsThem(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	l := openLibrary(t, Config{Dir: home})
	addTo(t, l, sharetest.WriteFile(t, t.TempDir(), "report.txt", "x"), AddOptions{})
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	db, err := bbolt.Open(filepath.Join(home, "catalog.db"), 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(db.Update(func(tx *bbolt.Tx) error { return tx.DeleteBucket([]byte("words")) }), db.Close()); err != nil {
		t.Fatal(err)
	}
	l = openLibrary(t, Config{Dir: home})
	if got, _, err := searchOf(t, l, direct(t), peertest.ParseQuery(t, "report")); err != nil || len(got) != 1 {
		t.Errorf("found %q, %v", got, err)
	}
}

func TestSearchRequestsThatAreRefused(t *testing.T) {
	t.Parallel()
	l := openUnsynced(t)
	many := make([]string, names.QueryTermsMax+1)
	for i := range many {
		many[i] = "a"
	}
	for _, q := range []names.Query{{}, {Not: []string{"a"}}, {Words: many}, {Words: []string{""}}, {Words: []string{strings.Repeat("a", names.QueryBytesMax+1)}},
		{Words: []string{"a"}, Min: -1}, {Words: []string{"a"}, Max: -1}} {
		if _, _, err := searchOf(t, l, direct(t), q); err == nil || !strings.Contains(err.Error(), "device responded") {
			t.Errorf("a search for %+v is answered %v", q, err)
		}
	}
}

func BenchmarkAnswerSearch(b *testing.B) {
	n, err := node.New(b.Context(), node.Config{Dir: b.TempDir(), Offline: true, NoMulticast: true})
	if err != nil {
		b.Fatal(err)
	}
	defer n.Close()
	l, err := Open(n, Config{})
	if err != nil {
		b.Fatal(err)
	}
	defer l.Close()
	l.catalog.DisableSync()
	dir := b.TempDir()
	for i := range 10_000 {
		r := catalog.Record{Share: report.Share{Name: names.Name(fmt.Sprintf("report %d of %d.pdf", i, i%100)), ID: content.Root([]byte(fmt.Sprint(i))), Kind: names.KindFile, Path: filepath.Join(dir, fmt.Sprint(i))}}
		if err := l.publisher.Publish(catalog.Record{}, r); err != nil {
			b.Fatal(err)
		}
	}
	stranger := access.Asker{ID: sharetest.ID(b, sharetest.Key(b, 8)), Via: node.ViaDirect}
	for _, text := range []string{"report", "report 77", "report 7777 of", "report of absent"} {
		q := peertest.ParseQuery(b, text)
		b.Run(text, func(b *testing.B) {
			for b.Loop() {
				if _, _, err := l.catalog.SearchShares(q, stranger.Audiences(), stranger.Allows, time.Now(), wire.MetaManifestsMax); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
