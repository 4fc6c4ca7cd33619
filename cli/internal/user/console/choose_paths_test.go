package console

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/share"
)

// enterNewDir creates files in a new working directory. Each is NAME, or NAME=TEXT, or NAME>TARGET for a link.
func enterNewDir(t testing.TB, files ...string) {
	t.Chdir(t.TempDir())
	for _, file := range files {
		if name, target, isLink := strings.Cut(file, ">"); isLink {
			if err := os.Symlink(target, name); err != nil {
				t.Skip(err)
			}
			continue
		}

		name, text, _ := strings.Cut(file, "=")
		if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// chooseByEnter returns the paths that remain if the user presses Enter, each with its patterns.
func chooseByEnter(t testing.TB, typed, excludes []string) (kept []string, screen string) {
	var paths []string
	for _, path := range typed {
		abs, _ := filepath.Abs(path)
		paths = append(paths, abs)
	}

	var in, out bufferTerminal
	in.WriteString("\n")
	con := New(IO{In: &in, Out: &out, Err: &out, Env: func(string) string { return "" }})
	sharesNothing := func(context.Context, []string) ([]share.SharedDir, error) { return nil, nil }
	following := slices.Repeat([][]string{paths[1:]}, len(excludes)) // each --exclude stands after the first path
	chosen, err := con.ChoosePaths(t.Context(), share.NamedPaths{Paths: paths, Excludes: excludes, Following: following, ListShared: sharesNothing})
	if err != nil {
		return []string{"refused"}, out.String()
	}

	for _, path := range slices.Sorted(maps.Keys(chosen)) {
		entry := filepath.ToSlash(RelativePath(path))
		if IsDir(path) && len(chosen[path]) > 0 {
			entry += fmt.Sprint(chosen[path])
		}
		kept = append(kept, entry)
	}
	return kept, out.String()
}

func TestChoosePathsAsksOnlyAboutDoubtfulOnes(t *testing.T) {
	const ignore = ".p2pignore=*.pem\n!public.pem\n/drafts/\n/cur/key\n"
	for _, c := range []struct {
		name, paths, excludes string
		more                  []string
		asks                  bool
		want                  string
	}{
		{"wildcard after --exclude", ". 2.raw", "1.raw", nil, true, ".[1.raw /2.raw *.raw]"},
		{"wildcard in a folder", "v1 v1/b.pem", "v1/tls.pem", []string{"v1/b.pem"}, true, "v1[/tls.pem /b.pem v1/*.pem /*.pem]"},
		{"two of three names", ". 2.raw", "1.raw", []string{"3.raw"}, true, ".[1.raw /2.raw]"},
		{"two names after --exclude", ". v1", "drafts", nil, true, ".[drafts /v1]"},
		{"--exclude seen from the folder", "v1 v1/key", "tls.pem", nil, true, "v1[tls.pem /key]"},
		{"two wildcards", "a.jpg 1.raw 2.raw 2.raw", "1.raw", nil, true, "a.jpg"},
		{"link to a repeated path", "a.jpg best 1.raw 2.raw 2.raw", "1.raw", []string{"best>2.raw"}, true, "a.jpg"},
		{"inside by another spelling", "cur v1/key", "v1/tls.pem", []string{"cur>v1"}, true, "cur[/tls.pem /key]"},
		{"a quoted pattern beside a wildcard", "a.jpg 1.raw v1", "*.raw", []string{"v1/3.raw"}, true, "a.jpg v1[*.raw]"},
		{"ignored", "a.jpg key.pem public.pem drafts", "", []string{ignore}, true, "a.jpg public.pem"},
		{"in an ignored folder", "a.jpg drafts/1.txt", "", []string{ignore}, true, "a.jpg"},
		{"link to an ignored file", "a.jpg best", "", []string{ignore, "best>key.pem"}, true, "a.jpg"},
		{"ignored through a link", "a.jpg v1/key", "", []string{ignore, "cur>v1"}, true, "a.jpg"},
		{"ignored by the folder beside it", ". key.pem", "", []string{ignore}, true, "."},
		{"ignored from above the folder", "v1 v1/tls.pem", "", []string{ignore}, true, "v1[*.pem !public.pem /tls.pem]"},
		{"ignored inside a folder", "a.jpg v1", "", []string{".p2pignore=*.pem\nv1/key\nv2/key"}, true, "a.jpg v1[*.pem /key]"},
		{"one is brought back inside", "a.jpg v1", "", []string{ignore, "v1/.p2pignore=!ca.pem", "v1/ca.pem"}, true, "a.jpg v1[*.pem !public.pem !/ca.pem]"},
		{"an exception beside --exclude", "a.jpg v1", "public.*", []string{ignore, "v1/public.pem"}, true, "a.jpg v1[public.* *.pem]"},
		{"inside, through a link", "a.jpg v1", "", []string{".p2pignore=/cur/key", "cur>v1"}, true, "a.jpg v1[/key]"},
		{"all are ignored", "key.pem drafts", "", []string{ignore}, true, "refused"},
		{"unreadable rules", "a.jpg v1/key", "", []string{"v1/.p2pignore=\xff*"}, true, "a.jpg"},

		{"alone", "key.pem", "", []string{ignore}, false, "key.pem"},
		{"all in an ignored folder", "drafts/1.txt drafts/2.txt", "", []string{ignore, "drafts/2.txt"}, false, "drafts/1.txt drafts/2.txt"},
		{"before --exclude", "v1/key v1", "v1/tls.pem", nil, false, "v1[/tls.pem] v1/key"},
		{"a folder alone", "v1", "", []string{ignore}, false, "v1"},
		{"not covered", "a.jpg public.pem v2", "", []string{ignore, "v2/public.pem", "v2/.hidden.pem"}, false, "a.jpg public.pem v2"},
		{"covered inside in any case", "a.jpg v1", "", []string{ignore, "v1/.p2pignore=tls.pem"}, false, "a.jpg v1"},
		{"brought back below", "a.jpg v1/tls.pem", "", []string{ignore, "v1/.p2pignore=!tls.pem"}, false, "a.jpg v1/tls.pem"},
		{"ignored and excluded", "a.jpg key.pem", "key.pem", []string{ignore}, false, "a.jpg"},
		{"missing", "a.jpg no.pem", "", []string{ignore}, false, "a.jpg no.pem"},
		{"inside without --exclude", ". a.jpg a.jpg", "", nil, false, ". a.jpg"},
		{"quoted pattern", ". a.jpg", "*.raw", nil, false, ".[*.raw] a.jpg"},
		{"side by side", "a.jpg v1", "v1/key", nil, false, "a.jpg v1[/key]"},
		{"link beside its target", "1.raw cur v1", "./1.raw", []string{"cur>v1"}, false, "cur v1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			enterNewDir(t, append(strings.Fields("a.jpg 1.raw 2.raw key.pem public.pem drafts/1.txt v1/key v1/tls.pem"), c.more...)...)
			kept, screen := chooseByEnter(t, strings.Fields(c.paths), strings.Fields(c.excludes))

			if got := strings.Join(kept, " "); got != c.want {
				t.Errorf("kept %q, want %q", got, c.want)
			}
			if count := strings.Count(screen, "[y/N]"); count > 1 || (count == 1) != c.asks {
				t.Errorf("%d questions, want one: %t\n%s", count, c.asks, screen)
			}
		})
	}
}

func BenchmarkChooseAmongThousandsOfPaths(b *testing.B) {
	var files []string
	for i := range 10_000 {
		files = append(files, fmt.Sprintf("%d.raw", i))
	}
	enterNewDir(b, append(files, ".p2pignore=*0.raw")...)

	for b.Loop() {
		chooseByEnter(b, append(files, "."), nil)
	}
}
