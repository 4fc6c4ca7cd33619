package control

import (
	"errors"
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/control/jobs"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/node/testset"
)

// TestMistypedNameIsToldWhatIsMeant checks that the error for a mistyped name suggests a share of a neighbor.
func TestMistypedNameIsToldWhatIsMeant(t *testing.T) {
	testset.Long(t, "waits for seconds")
	t.Parallel()
	port := lanPort(t)
	bob := startWhole(t, port)
	for _, name := range []string{"talk.mp4", "Holiday 2026.zip", "notes.txt"} {
		bob.add(t, name, []byte(name))
	}
	ann := startWhole(t, port)
	meet(t, ann)
	client := connect(t, ann.home)
	for _, err := range client.Find(t.Context(), FindRequest{Query: []string{"tlak"}}, func(api.Event) {}) {
		if e := fault.Of(err); e == nil || !slices.Equal(e.Similar, []string{"talk.mp4"}) {
			t.Errorf("find tlak: %+v", e)
		}
	}
	for name, want := range map[string][]string{"talk.mp5": {"talk.mp4"}, "tlak.mp4": {"talk.mp4"}, "holday": {"Holiday 2026.zip"}, "notes": {"notes.txt"}, "film.mkv": nil} {
		_, err := client.Get(t.Context(), jobs.GetRequest{What: name, Dir: t.TempDir()}, nil, func(api.Event) {})
		var e *fault.Error
		if !errors.As(err, &e) || e.Code != fault.NotFound || !slices.Equal(e.Similar, want) {
			t.Errorf("get %s: %+v, want not found, and the similar names %q", name, e, want)
		}
	}
}
