package synced

import (
	"fmt"
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/names"
)

func TestRenamesAreFollowedToTheirEndOrRoundACircle(t *testing.T) {
	const renames = 300
	versions := map[names.Path]index.Version{"a": {Next: "b"}, "b": {Next: "c"}, "c": {Next: "b"}}
	for i := range renames {
		versions[names.Path(fmt.Sprint(i))] = index.Version{Next: names.Path(fmt.Sprint(i + 1))}
	}
	get := func(p names.Path) index.Version { return versions[p] }

	if got := slices.Collect(followRenames(get, "0")); len(got) != renames {
		t.Errorf("%d renames were followed, want %d", len(got), renames)
	}
	if got := slices.Collect(followRenames(get, "a")); !slices.Equal(got, []names.Path{"b", "c"}) {
		t.Errorf("the circle gives %q, want b and c", got)
	}
}
