package disk

import (
	"fmt"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
	"golang.org/x/text/unicode/norm"
)

// 2,000 names compared with each of 100,000 lines would take half a minute.
func TestALargeIgnoreFileCostsLittle(t *testing.T) {
	testset.Long(t, "takes much processor time")
	var lines []Pattern
	for i := range 25_000 {
		for _, text := range []string{"old-%d/*.tmp", "name-%d", "*-%d.log", "/build/**/out-%d"} {
			p, err := ParsePattern(fmt.Sprintf(text, i))
			if err != nil {
				t.Fatal(err)
			}
			lines = append(lines, p)
		}
	}
	list := newPatterns("", lines, nil)
	began := time.Now()
	for i := range 2_000 {
		for name, want := range map[string]bool{"old-%d/x.tmp": true, "a/name-%d": true, "a/b-%d.log": true, "build/a/out-%d": true, "other-%d": false} {
			name = fmt.Sprintf(name, i)
			if list.excludesPath(name, false) != want {
				t.Errorf("%s is left out: %v", name, !want)
			}
		}
	}
	if took := time.Since(began); took > 10*time.Second {
		t.Errorf("10,000 names took %v", took)
	}
}

// A Mac writes the names of directories in another form than the one that is compared.
func TestIgnoreFileInADirectoryOfAMac(t *testing.T) {
	dir := norm.NFD.String("é")
	root := sharetest.MakeFiles(t, t.TempDir(), dir+"/open", dir+"/secret", dir+"/a/secret")
	sharetest.WriteFile(t, root, dir+"/"+IgnoreFile, "/secret\n")
	wantWalk(t, walkDir(t, root, nil), []string{"é/a/secret", "é/open"})
}
