package disk

import (
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestLargeDirectoryIsListedAgainOnlyAfterAChange(t *testing.T) {
	sharetest.NeedLocalDisk(t)
	sharetest.NeedChangeTimes(t)
	root, err := os.OpenRoot(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	var c NameCache
	add := func(name string) {
		if err := root.WriteFile(name, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if names, err := c.ReadNames(root, "."); !slices.Contains(names, name) {
			t.Fatalf("the new file %s is not listed (%v)", name, err)
		}
	}
	for i := 0; len(c.dirs) == 0; i++ {
		if info, _ := root.Stat("."); i < cachedNamesMin+10 || (IdentityOf(info).Settable() && i < 2*cachedNamesMin) {
			add(fmt.Sprint(i))
		} else if IdentityOf(info).Settable() {
			t.Fatal("the ctimes of this disk are not trusted")
		}
		c.ReadNames(root, ".") // until the last change is older than a tick of the clock
	}
	if allocs := testing.AllocsPerRun(1, func() { c.ReadNames(root, ".") }); allocs > 20 {
		t.Errorf("an unchanged directory takes %.0f allocations", allocs)
	}
	add(IgnoreFile)
}
