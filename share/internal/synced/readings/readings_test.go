package readings

import (
	"fmt"
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

func TestResultsAreListedInOrderUntilTheyAreTaken(t *testing.T) {
	var q Queue
	for i := range 6 {
		q.Add(&File{Local: fmt.Sprintf("top/%d/%d", i/2, i), Hashed: new(catalog.HashedFile)})
	}
	files := q.BeginReader(1)
	if _, _, err := q.Take("top/0/0", disk.Identity{}); err != ErrReading {
		t.Errorf("Take before Finish = %v, want ErrReading", err)
	}
	q.Finish(files)
	check := func(wantMore bool, want ...string) {
		t.Helper()
		done, more := q.ListDone(2)
		var got []string
		for _, f := range done {
			got = append(got, f.Local)
		}
		if !slices.Equal(got, want) || more != wantMore {
			t.Errorf("ListDone = %q, %t; want %q, %t", got, more, want, wantMore)
		}
	}
	check(true, "top/0/0", "top/0/1")
	if _, ok, err := q.Take("top/0/1", disk.Identity{}); !ok || err != nil {
		t.Errorf("Take = %t, %v; want the result", ok, err)
	}
	check(true, "top/0/0", "top/1/2")
	q.Forget(map[string]bool{"top/0/0": false, "top/1": false}, map[string]bool{"top/1/3": true})
	check(true, "top/1/3", "top/2/4")
	q.Forget(map[string]bool{".": false}, nil)
	check(false)
	if !q.IsEmpty() {
		t.Errorf("%q are left", q.ListAll())
	}
}
