package integration

import (
	"errors"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// A log that only grows is served as it was when it was shared. A database whose first bytes change is not.
func TestAFileThatOnlyGrewIsServedAsItWas(t *testing.T) {
	t.Parallel()
	net := librarytest.StartNetwork(t, 2)
	sharer, getter := net[1], net[2]
	for name, size := range map[string]int{"small.log": 100, "large.log": 5*content.GroupSize + 7} {
		data := sharetest.Bytes(size, name)
		path := sharer.Write(t, name, data)
		s := sharer.Add(t, path, share.AddOptions{})
		sharetest.Append(t, path, "one more line\n")
		var state report.State
		for listed, err := range sharer.Lib.ListPage(t.Context(), share.ListOptions{Newest: true, Limit: 1}) {
			if err != nil || listed.Path != path {
				t.Fatalf("the newest share is %s, %v", listed.Path, err)
			}
			state = listed.State
		}
		if state != report.StateShared {
			t.Errorf("%s is %q, want %s", name, state, report.StateShared)
		}
		if _, err := getter.Get(t, s.ID.String(), share.GetOptions{NoServe: true}); err != nil {
			t.Errorf("Get(%s): %v", name, err)
		}
		sharetest.MustHold(t, filepath.Join(getter.Folder, name), data)

		data[size/2] ^= 1
		sharer.Write(t, name, append(data, "another\n"...))
		getter.Folder = t.TempDir()
		if _, err := getter.Get(t, s.ID.String(), share.GetOptions{NoServe: true}); !errors.Is(err, report.ErrModified) && !errors.Is(err, report.ErrCorrupt) {
			t.Errorf("Get(%s), whose first bytes have changed: %v", name, err)
		}
	}
}
