package disk

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestLinesThroughLinksHoldAtTheRealPlace(t *testing.T) {
	for _, x := range []struct{ dir, lines, want string }{
		{lines: "/cur/key", want: "page sub/key"},
		{lines: "cur/sub/", want: "key page"},
		{lines: "/cur/*"},
		{lines: "/cur/**"},
		{lines: "/cur/**/key", want: "page sub/"},
		{lines: "/c*/key", want: "page sub/key"},
		{lines: "/chain/key", want: "page sub/key"},
		{lines: "/absolute/key", want: "page sub/key"},
		{lines: "/.hidden/cur/key", want: "page sub/key"},
		{lines: "**/conf/key", want: "page sub/key"},
		{lines: "/web/**/key", want: "page sub/"},
		{lines: "/web/ /web/app/conf/key", want: "page sub/key"},
		{lines: "/cur /cur/key", want: "page sub/key"},
		{dir: "web/app", lines: "/conf/key", want: "page sub/key"},

		{lines: "/cur", want: "key page sub/key"},
		{lines: "cur cur/ /cur/ **/conf", want: "key page sub/key"},
		{lines: "/web/** /web/**/* /web/app/*", want: "key page sub/key"},
		{lines: "/web/**/v1/key /web/*/*/v1/key", want: "key page sub/key"},
		{lines: "/cur/../v1/key /missing/key /loop/key", want: "key page sub/key"},

		{lines: "/cur/* !/cur/page", want: "page"},
		{lines: "/cur/* !page", want: "page"},
		{lines: "/cur/* !/v1/page"},
		{lines: "/v1/* !/cur/page"},
		{lines: "/cur/key !/chain/key", want: "page sub/key"},
		{lines: "* !*/ !/v1/**", want: "key page sub/key"},
		{lines: "**/key !/v1/key", want: "key page sub/"},
	} {
		dir := sharetest.MakeFiles(t, t.TempDir(), "v1/key", "v1/page", "v1/sub/key", "web/app/main", ".hidden/x")
		for link, to := range map[string]string{
			"cur": "v1", "chain": "cur", "absolute": filepath.Join(dir, "v1"), "loop": "loop",
			".hidden/cur": "../v1", "web/app/conf": "../../v1", "web/app/up": "../..",
		} {
			sharetest.Symlink(t, to, filepath.Join(dir, link))
		}
		sharetest.WriteFile(t, filepath.Join(dir, x.dir), IgnoreFile, strings.ReplaceAll(x.lines, " ", "\n"))

		var got []string
		for _, entry := range walkDir(t, dir, nil).entries {
			if rest, ok := strings.CutPrefix(entry, "v1/"); ok && rest != "" {
				got = append(got, rest)
			}
		}
		if strings.Join(got, " ") != x.want {
			t.Errorf("with the lines %q in %q, v1 has %q, want %q", x.lines, x.dir, got, x.want)
		}
	}
}
