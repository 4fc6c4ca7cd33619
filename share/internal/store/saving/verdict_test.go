package saving

import (
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/names"
)

func TestIsSameOrigin(t *testing.T) {
	type origin = catalog.CopyOf
	first, second := content.Root([]byte("1")), content.Root([]byte("2"))
	for name, test := range map[string]struct {
		saved, wanted origin
		want          bool
	}{
		"a new version":       {origin{Name: "a", ID: first, Publisher: "ann"}, origin{Name: "a", ID: second, Publisher: "ann"}, true},
		"the same content":    {origin{Name: "a", ID: first, Publisher: "ann"}, origin{Name: "b", ID: first}, true},
		"another publisher":   {origin{Name: "a", ID: first, Publisher: "ann"}, origin{Name: "a", ID: second, Publisher: "cat"}, false},
		"another name":        {origin{Name: "a", ID: first, Publisher: "ann"}, origin{Name: "b", ID: second, Publisher: "ann"}, false},
		"unknown publishers":  {origin{Name: "a", ID: first}, origin{Name: "a", ID: second}, false},
		"another part":        {origin{Name: "a", ID: first, Part: "2025/x"}, origin{Name: "a", ID: first, Part: "2026/x"}, false},
		"the same group":      {origin{Name: "a", ID: first, Group: "g", Publisher: "ann"}, origin{Name: "a", ID: second, Group: "g"}, true},
		"another group":       {origin{Name: "a", ID: first, Group: "g"}, origin{Name: "a", ID: second, Group: "h"}, false},
		"a member, not a pin": {origin{Name: "a", ID: first, Group: "g", Publisher: "ann"}, origin{Name: "a", ID: second, Publisher: "ann"}, false},
	} {
		if got := IsSameOrigin(test.saved, test.wanted); got != test.want {
			t.Errorf("%s: IsSameOrigin = %t, want %t", name, got, test.want)
		}
	}
}

func TestJudgeKinship(t *testing.T) {
	parse := func(files string) catalog.FileVersions {
		var all []catalog.FileVersion
		for file := range strings.FieldsSeq(files) {
			path, data, _ := strings.Cut(file, "=")
			all = append(all, catalog.NewFileVersion(names.Path(path), content.Root([]byte(data))))
		}
		return catalog.MergeVersions(all)
	}
	for _, test := range []struct {
		saved, wanted string
		want          Kinship
	}{
		{"", "a=1", KinClose},
		{"a=1 b=2 c=3 d=4", "a=1 b=5 c=6 e=7", KinClose},
		{"a=1 b=2 c=3", "x=1 y=2 z=3", KinClose},
		{"a=1 b=2 c=3", "a=4 b=5 c=6", KinDoubtful},
		{"a=1", "a=2 b=3", KinDoubtful},
		{"a=1 b=2 c=3 d=4 e=5", "a=1", KinDoubtful},
		{"a=1 b=2 c=3", "a=4 b=5 c=6 d=7", KinUnrelated},
		{"a=1 b=2 c=3 d=4 e=5", "a=1 b=6 c=7", KinUnrelated},
	} {
		if got := JudgeKinship(parse(test.saved), parse(test.wanted)); got != test.want {
			t.Errorf("JudgeKinship(%q, %q) = %d, want %d", test.saved, test.wanted, got, test.want)
		}
	}
}

func TestJudgeFolder(t *testing.T) {
	for facts, want := range map[FolderFacts]FolderVerdict{
		{}:                              FolderRefusedForeign,
		{Differs: true}:                 FolderRefusedForeign,
		{Partial: true}:                 FolderCompleted,
		{Differs: true, Force: true}:    FolderForced,
		{Recorded: true, Differs: true}: FolderUpdated,
		{Recorded: true, Offered: true}: FolderUpdated,
		{Recorded: true, Differs: true, Offered: true}:   FolderRefusedForeign,
		{Recorded: true, Unrelated: true}:                FolderRefusedUnrelated,
		{Recorded: true, Unrelated: true, Partial: true}: FolderCompleted,
	} {
		if got := JudgeFolder(facts); got != want {
			t.Errorf("JudgeFolder(%+v) = %d, want %d", facts, got, want)
		}
	}
}
