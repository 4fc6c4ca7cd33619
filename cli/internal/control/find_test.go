package control

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/share"
)

// TestSearchFindsBeginningsOfWords checks that a search also finds shares of this peer and its neighbors by
// the beginnings of words. They come after the shares that have the whole word.
func TestSearchFindsBeginningsOfWords(t *testing.T) {
	t.Parallel()
	port := lanPort(t)
	ann := startWhole(t, port)
	bob := startWhole(t, port, ann)
	meet(t, ann)
	ann.add(t, "Urlaub.jpg", []byte("a"))
	ann.add(t, "other.txt", []byte("o"))
	bob.add(t, "Urlaubsfilm.mp4", []byte("b"))
	hidden := filepath.Join(ann.dir, "Urlaub geheim.txt")
	if err := os.WriteFile(hidden, []byte("h"), 0o644); err != nil {
		t.Fatal(err)
	}
	if _, err := ann.lib.Add(t.Context(), hidden, share.AddOptions{Scope: share.Scope{Unlisted: true}}); err != nil {
		t.Fatal(err)
	}
	client := connect(t, ann.home)
	for query, want := range map[string][]string{"urlau": {"Urlaub.jpg local", "Urlaubsfilm.mp4 lan"}, "urlaub": {"Urlaub.jpg local", "Urlaubsfilm.mp4 lan"}, "laub": nil} {
		var got, told []string
		for h, err := range client.Find(t.Context(), FindRequest{Query: []string{query}}, func(e api.Event) {
			if f, ok := e.(*Found); ok {
				told = append(told, string(f.Name))
			}
		}) {
			if want == nil {
				checkError(t, err, &fault.Error{Code: fault.NotFound})
				break
			}
			if err != nil {
				t.Fatalf("%s: %v", query, err)
			}
			got = append(got, string(h.Name)+" "+h.Where[0])
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s finds (-want +got):\n%s", query, diff)
		}
		if want != nil && !slices.Contains(told, "Urlaubsfilm.mp4") {
			t.Errorf("%s: the events tell of %q only", query, told)
		}
	}
}
