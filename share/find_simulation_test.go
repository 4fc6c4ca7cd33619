package share

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/node/nodetest"
	"github.com/p2pshare/p2pshare/share/internal/lookup/search"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// simulated opens nodes of a mock network, whose links have no latency, and a library on each.
func simulated(t *testing.T, addrs []string) (nodes []*node.Node, libs []*Library) {
	t.Helper()
	nodes = nodetest.NewAt(t, addrs...)
	for _, n := range nodes {
		lib, err := Open(n, Config{Dir: t.TempDir()})
		if err != nil {
			t.Fatal(err)
		}
		lib.catalog.DisableSync()
		t.Cleanup(func() {
			if err := lib.Close(); err != nil {
				t.Error(err)
			}
		})
		libs = append(libs, lib)
	}
	return nodes, libs
}

// vocabulary returns words of 3 to 12 letters. The first are the most common, as in Zipf's law.
func vocabulary(rng *rand.Rand, n int) (words []string) {
	seen := map[string]bool{}
	for len(words) < n {
		b := make([]byte, 3+rng.IntN(10))
		for i := range b {
			b[i] = "aaeeiioutnsrlhdcmpgbfvwk"[rng.IntN(24)]
		}
		if w := string(b); !seen[w] {
			seen[w] = true
			words = append(words, w)
		}
	}
	return words
}

// TestSearchRecall shares 400 names on each of 50 nodes, of which five go away, and searches for two words of
// names that are still there. It is small by default.
//
//	TESTS=soak go test ./share -run TestSearchRecall -v -timeout 1h
func TestSearchRecall(t *testing.T) {
	testset.Long(t, "simulates a network")
	nodeCount := 12
	nameCount := 20
	queries := 30
	if testset.Soak() {
		nodeCount = 50
		nameCount = 400
		queries = 400
	}
	const seed = 7
	dead := nodeCount / 10
	rng := rand.New(rand.NewPCG(seed, 0))
	zipf := rand.NewZipf(rng, 1.1, 8, 2999)
	words := vocabulary(rng, 3000)
	addrs := []string{"10.0.0.1", "10.0.1.1"} // the helper, and the node that searches
	for i := range nodeCount {
		addrs = append(addrs, fmt.Sprintf("10.1.%d.1", i))
	}
	nodes, libs := simulated(t, addrs)
	type file struct {
		name  names.Name
		size  int64
		node  int
		words []string
	}
	var files []file
	for i := 2; i < len(libs); i++ {
		dir := t.TempDir()
		for k := range nameCount {
			f := file{node: i}
			for range 2 + rng.IntN(3) {
				f.words = append(f.words, words[zipf.Uint64()])
			}
			f.name = names.Name(fmt.Sprintf("%s %d.%s", joinWords(f.words), k, []string{"pdf", "mp4", "txt", "jpg"}[rng.IntN(4)]))
			data := []byte(fmt.Sprintf("%d of node %d", k, i))
			f.size = int64(len(data))
			path := filepath.Join(dir, string(f.name))
			if err := os.WriteFile(path, data, 0o600); err != nil {
				t.Fatal(err)
			}
			if _, err := libs[i].Add(t.Context(), path, AddOptions{}); err != nil {
				t.Fatal(err)
			}
			files = append(files, f)
		}
	}
	// Only the words and their pairs are announced, as by the sweep.
	first := len(nodes) - dead
	stop := nodetest.Run(t, nodes[:first])
	defer stop()
	stopDead := nodetest.Run(t, nodes[first:])
	start := time.Now()
	for i, l := range libs {
		keys, err := l.catalog.SweptWords(catalog.WordsMax)
		pairs, err2 := l.catalog.SweptPairs(catalog.PairsMax)
		if err = errors.Join(err, err2); err == nil {
			err = nodes[i].KeepProviding(slices.Concat(keys, names.PairKeys(pairs))...)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	for i, n := range nodes {
		for waiting := int64(1); waiting > 0; {
			if time.Since(start) > 25*time.Minute {
				t.Fatalf("%d announcements of node %d still wait", waiting, i)
			}
			var err error
			waiting, err = n.ProvidesWaiting(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			pause(t)
		}
	}
	for i := 0; i < len(files); i += max(1, len(files)/200) { // the last queued ones may be processed later
		f := files[i]
		for !provided(t, nodes[1], names.NamePairs(f.name)[0].Key(), nodes[f.node]) || !provided(t, nodes[1], names.WordKey(f.words[0]), nodes[f.node]) {
			if time.Since(start) > 25*time.Minute {
				t.Fatalf("words of %q of node %d are not announced", f.name, f.node)
			}
			pause(t)
		}
	}
	t.Logf("announced after %v", time.Since(start).Round(time.Millisecond))
	stopDead()
	for _, n := range nodes[first:] {
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	}

	having := map[string][]int{} // files by word
	for i, f := range files {
		for _, w := range names.IndexWords(f.name.Lookup()) {
			having[w] = append(having[w], i)
		}
	}
	var expected, got, most, messages, targets int
	var perQuery float64 // sum of the recall of all searches
	var took, whole []time.Duration
	for i := range queries {
		target := files[rng.IntN(nameCount*(nodeCount-dead))]
		terms := target.words // every second search uses all words, and the others two of them
		if i%2 == 0 {
			terms = []string{terms[0], terms[len(terms)-1]}
		}
		q, err := names.ParseQuery(terms...)
		if err != nil {
			t.Fatal(err)
		}
		begin := time.Now()
		firstAt := time.Duration(0)
		r, err := libs[1].Search(t.Context(), q, SearchOptions{Found: func(Hit) {
			if firstAt == 0 {
				firstAt = time.Since(begin)
			}
		}})
		if err != nil && !errors.Is(err, report.ErrNotFound) {
			t.Fatal(err)
		}
		whole = append(whole, time.Since(begin))
		if firstAt > 0 {
			took = append(took, firstAt)
		}
		queryExpected := 0
		queryGot := 0
		names := map[names.Name]bool{}
		for _, h := range r.Hits {
			names[h.Name] = true
		}
		if names[target.name] {
			targets++
		}
		for _, i := range having[q.Words[0]] {
			if f := files[i]; f.node < first && q.Match(f.name, f.size) {
				queryExpected++
				if names[f.name] {
					queryGot++
				}
			}
		}
		expected += queryExpected
		got += queryGot
		perQuery += float64(queryGot) / float64(queryExpected)
		if !names[target.name] {
			t.Logf("%q: not %q, and %d of the %d that match; %d of %d peers answered, %q", q, target.name, queryGot, queryExpected, r.Asked, nodeCount-dead, r.Partial)
		}
		most = max(most, r.Messages)
		messages += r.Messages
	}
	slices.Sort(took)
	slices.Sort(whole)
	median := took[len(took)/2]
	recalled := min(perQuery, float64(targets)) / float64(queries)
	t.Logf("seed %d, %d nodes (%d gone), %d names, %d queries: %d found what they were made for; a query finds %.1f %% of the files that match it, on average, and all together find %.1f %% of %d; first result after %v (median), %v (95 %%); all after %v (median); messages %.1f on average, %d at most",
		seed, nodeCount, dead, len(files), queries, targets, 100*perQuery/float64(queries), 100*float64(got)/float64(expected), expected, median.Round(time.Microsecond*100), took[len(took)*95/100].Round(time.Microsecond*100),
		whole[len(whole)/2].Round(time.Microsecond*100), float64(messages)/float64(queries), most)
	if recalled < 0.95 || median > 300*time.Millisecond || most > search.MessagesMax {
		t.Errorf("want a recall of 95 %% at least, the first result within 300 ms (median), and at most %d messages", search.MessagesMax)
	}
}

// pause waits between two checks of a state that has no notification.
func pause(t *testing.T) {
	select {
	case <-time.After(100 * time.Millisecond):
	case <-t.Context().Done():
	}
}

func joinWords(words []string) string {
	s := words[0]
	for _, w := range words[1:] {
		s += "_" + w
	}
	return s
}

func provided(t *testing.T, n *node.Node, key multihash.Multihash, by *node.Node) bool {
	for p := range n.FindProviders(t.Context(), key) {
		if p.ID == by.ID() {
			return true
		}
	}
	return false
}
