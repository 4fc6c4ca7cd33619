package copies

import (
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
)

func TestIsSameOrigin(t *testing.T) {
	type origin = Origin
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
		if got := test.saved.IsSame(test.wanted); got != test.want {
			t.Errorf("%s: IsSame = %t, want %t", name, got, test.want)
		}
	}
}

// parse returns the versions for a text such as "a=1 b=2".
func parse(files string) Versions {
	var all []Version
	for file := range strings.FieldsSeq(files) {
		path, data, _ := strings.Cut(file, "=")
		all = append(all, Version{Key: NewKey(names.Path(path), content.Root([]byte(data))), Mode: 0o644, Marks: Given})
	}
	return SortVersions(all)
}

func TestJudgeKinship(t *testing.T) {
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
		{"a=1 b=2 c=3", "a=4 b=5 c=6 d=7", KinRewritten},
		{"a=1 b=2 c=3 d=4 e=5", "a=1 b=6 c=7", KinRewritten},
		{"a=1 b=2 c=3", "a=4 b=5 x=6 y=7", KinUnrelated},
		{"a=1 b=2 c=3 d=4 e=5", "a=1 x=6 y=7", KinUnrelated},
	} {
		if got := JudgeKinship(parse(test.saved), parse(test.wanted)); got != test.want {
			t.Errorf("JudgeKinship(%q, %q) = %d, want %d", test.saved, test.wanted, got, test.want)
		}
	}
}

func TestJudgeFolder(t *testing.T) {
	for facts, want := range map[FolderFacts]FolderVerdict{
		{Consent: MayUpdate}:                                                       FolderRefusedForeign,
		{Consent: MayUpdate, Differs: true}:                                        FolderRefusedForeign,
		{Consent: MayUpdate, Partial: true}:                                        FolderAccepted,
		{Consent: MayForce, Differs: true}:                                         FolderAccepted,
		{Consent: MayUpdate, Recorded: true, Differs: true}:                        FolderAccepted,
		{Consent: MayAdd, Recorded: true}:                                          FolderAccepted,
		{Consent: MayAdd, Recorded: true, Differs: true}:                           FolderRefusedForeign,
		{Consent: MayUpdate, Recorded: true, Kinship: KinRewritten}:                FolderAccepted,
		{Consent: MayUpdate, Recorded: true, Kinship: KinUnrelated}:                FolderRefusedUnrelated,
		{Consent: MayUpdate, Recorded: true, Kinship: KinUnrelated, Partial: true}: FolderAccepted,
	} {
		if got := JudgeFolder(facts); got != want {
			t.Errorf("JudgeFolder(%+v) = %d, want %d", facts, got, want)
		}
	}
}
