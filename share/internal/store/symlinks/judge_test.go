package symlinks_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/symlinks"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func fileEntry(path, data string) names.Entry {
	return names.Entry{Path: names.Path(path), Kind: names.KindFile, ID: content.Root([]byte(data)), Size: int64(len(data))}
}

// parseFolder reads a text such as "a=1 b=1 b>a", which has the entries of a listing and the claimed links.
func parseFolder(text string) (entries []names.Entry, links []symlinks.Link) {
	for item := range strings.FieldsSeq(text) {
		if at, target, isLink := strings.Cut(item, ">"); isLink {
			links = append(links, symlinks.Link{Path: at, Target: target})
		} else {
			at, data, _ := strings.Cut(item, "=")
			entries = append(entries, fileEntry(at, data))
		}
	}
	symlinks.SortEntries(entries)
	return entries, links
}

func listAccepted(v symlinks.Verdict) string {
	var paths []string
	for _, l := range v.Links {
		paths = append(paths, l.Path)
	}
	return strings.Join(paths, " ")
}

func TestJudge(t *testing.T) {
	t.Parallel()
	type set = map[string]bool
	type links = map[string]string
	for _, c := range []struct {
		name, folder string
		disk         symlinks.Disk
		want         string
	}{
		{name: "chain", folder: "a=1 b=1 c=1 a>b b>./c", want: "b a"},
		{name: "directory", folder: "v/a=1 cur/a=1 cur>v/", want: "cur"},
		{name: "parent", folder: "sub/a=1 sub/top>..", want: "sub/top"},
		{name: "out of a real directory", folder: "d/a=1 x=2 l=2 l>d/../x", want: "l"},
		{name: "out through a parent", folder: "sub/a=1 x=2 l=2 sub/top>.. l>sub/top/../x", want: "sub/top"},
		{name: "climbs after a link", folder: "v/a=1 cur/a=1 x=2 l=2 cur>v l>cur/../x", want: "cur"},
		{name: "out", folder: "a=1 b=1 c=1 up>.. b>../a c>/a"},
		{name: "other bytes", folder: "a=1 b=2 b>a"},
		{name: "more files", folder: "v/a=1 v/b=2 cur/a=1 cur>v"},
		{name: "fewer files", folder: "v/a=1 cur/a=1 cur/b=2 cur>v"},
		{name: "unlisted", folder: "v/a=1 new>v file>v/a"},
		{name: "circle", folder: "a=1 b=1 a>b b>a"},
		{name: "below a link", folder: "v/a=1 v/b=1 cur/a=1 cur/b=1 cur>v cur/b>a", want: "cur"},
		{name: "our own names", folder: "a=1 .p2pshare-old>. .p2pignore>."},
		{name: "other case", folder: "a=1 A>. b>. B>.", disk: symlinks.Disk{System: disk.System{FoldCase: true}}},
		{name: "reserved name", folder: "a=1 nul>.", disk: symlinks.Disk{System: disk.SystemOf("windows")}},
		{name: "no links", folder: "a=1 b=1 b>a", disk: symlinks.Disk{HasNone: true}},
		{name: "edited target", folder: "v/a=1 cur/a=1 cur>v", disk: symlinks.Disk{Edited: set{"v/a": true}}},
		{name: "edited through the link", folder: "v/a=1 cur/a=1 cur>v", disk: symlinks.Disk{Edited: set{"v/a": true}, Links: links{"cur": "v"}}, want: "cur"},
		{name: "to a link of the user", folder: "v/a=1 cur/a=1 cur>v", disk: symlinks.Disk{Links: links{"v": "/elsewhere"}}},
		{name: "below a link of the user", folder: "a=1 sub/b=1 sub/b>../a", disk: symlinks.Disk{Links: links{"sub": "x/y"}}},
		{name: "an earlier link would lead out", folder: "x=1 d>.", disk: symlinks.Disk{Links: links{"l": "d/../x"}}},
	} {
		entries, claimed := parseFolder(c.folder)
		if got := listAccepted(symlinks.Judge(entries, claimed, c.disk)); got != c.want {
			t.Errorf("%s: accepted %q, want %q", c.name, got, c.want)
		}
	}
}

func TestPublishRevealsOnlyListedNames(t *testing.T) {
	t.Parallel()
	entries, _ := parseFolder("a=1 b=1 c=1 d=2")
	found := map[string]string{"b": "a", "c": "secret/../a", "d": ".secret", "unlisted": "a"}
	got, size := symlinks.Publish(entries, found)
	if want := []symlinks.Link{{Path: "b", Target: "a"}, {Path: "c"}, {Path: "d"}}; !slices.Equal(got, want) || size != 1 {
		t.Errorf("Publish = %v, %d; want %v, 1", got, size, want)
	}
}

func TestVectorsOfSymbolicLinks(t *testing.T) {
	t.Parallel()
	type link struct {
		Path     string `json:"path"`
		Target   string `json:"target"`
		Accepted bool   `json:"accepted"`
	}
	vectors := struct {
		About      string `json:"about"`
		Listing    string `json:"listing"`
		Attributes string `json:"attributes"`
		Links      []link `json:"links"`
	}{About: "A listing, attributes with symbolic links, and the links that their lines stand for. A link that is not accepted must not be made."}

	entries, claimed := parseFolder("bin/tool=1 current/run=1 hidden=2 liar=3 out=1 v2/run=1 " +
		"bin/tool>../v2/run current>./v2/ hidden> liar>v2/run out>v2/top/../v2/run v2/top>..")
	for _, e := range entries {
		vectors.Listing += string(names.AppendEntry(nil, e))
	}
	for _, line := range symlinks.FormatLines(claimed) {
		vectors.Attributes += string(disk.AppendAttrs(nil, line))
	}

	verdict := symlinks.Judge(entries, claimed, symlinks.Disk{})
	for line, err := range disk.ReadAttrs(strings.NewReader(vectors.Attributes)) {
		l, ok := symlinks.ParseLine(line)
		if err != nil || !ok || !slices.Contains(claimed, l) {
			t.Fatalf("the line %v gives %v, %v", line, l, err)
		}
		vectors.Links = append(vectors.Links, link{l.Path, l.Target, verdict.At(l.Path) != nil})
	}
	sharetest.Vectors(t, "symlinks.json", vectors)
}
