package pinning

import (
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// newInventory reads words of the form path=content.
func newInventory(text string) Inventory {
	return ReadInventory(func(yield func(share.Entry, error) bool) {
		for _, word := range strings.Fields(text) {
			path, data, _ := strings.Cut(word, "=")
			yield(share.Entry{Path: share.Path(path), Kind: share.KindFile, ID: content.Root([]byte(data)), Size: int64(len(data))}, nil)
		}
	})
}

func newDifference(earlier, now string) Difference {
	return Compare(newInventory(earlier), newInventory(now))
}

func TestCompareCountsFilesAndBytes(t *testing.T) {
	c := newDifference("a=1 b=22 c=333", "a=1 b=4444 d=55555 e=6").Changes
	if c.Added != (report.Amount{Files: 2, Bytes: 6}) || c.Changed != (report.Amount{Files: 1, Bytes: 4}) || c.Removed != (report.Amount{Files: 1, Bytes: 3}) {
		t.Errorf("Compare = %+v", c)
	}
}

func TestJudgeReplacement(t *testing.T) {
	ann := []report.Peer{"ann"}
	ofAnn := func(r *Replacement) { r.Others = ann }
	downloaded := func(r *Replacement) { r.IsEditedDownload = true }
	shrunk := func(r *Replacement) { r.Difference = newDifference("a=1 b=2 c=3", "a=1") }
	empty := func(r *Replacement) {
		r.Difference = newDifference("a=1", "")
		r.IsEmptyDir = true
	}
	emptyAgain := func(r *Replacement) {
		r.Difference = newDifference("", "")
		r.IsEmptyDir = true
	}
	allowed := func(r *Replacement) { r.AllowsEmpty = true }
	alternates := func(r *Replacement) {
		r.Others = ann
		r.IsBaseCurrent = false
		r.CurrentSize = 10
	}
	type facts = []func(*Replacement)
	for name, x := range map[string]struct {
		facts facts
		want  Precautions
	}{
		"an update":                        {facts{}, Precautions{}},
		"another's name":                   {facts{ofAnn, shrunk}, Precautions{KeepFor: ann}},
		"an edited download":               {facts{ofAnn, downloaded}, Precautions{}},
		"most is gone":                     {facts{shrunk}, Precautions{}},
		"most of the kept version is gone": {facts{alternates, shrunk}, Precautions{KeepFor: ann}},
		"empty":                            {facts{empty}, Precautions{Objection: EmptyDir}},
		"empty, and allowed":               {facts{empty, allowed}, Precautions{}},
		"empty as before":                  {facts{emptyAgain}, Precautions{}},
		"empty, after another's full one":  {facts{alternates, emptyAgain}, Precautions{Objection: EmptyDir}},
	} {
		r := Replacement{Difference: newDifference("a=1", "a=2"), IsBaseCurrent: true}
		for _, apply := range x.facts {
			apply(&r)
		}
		got := JudgeReplacement(r)
		if got.Objection != x.want.Objection || !slices.Equal(got.KeepFor, x.want.KeepFor) {
			t.Errorf("%s: JudgeReplacement = %+v, want %+v", name, got, x.want)
		}
	}
}

func TestVersionsArePromisedOnlyIfMembersKeepThem(t *testing.T) {
	stored := []report.Version{{Copies: []report.Peer{"nas"}}}
	for name, x := range map[string]struct {
		v    report.Versions
		want bool
	}{
		"all are new":  {report.Versions{List: stored}, true},
		"one is old":   {report.Versions{List: stored, Outdated: []report.Peer{"nas"}}, false},
		"none answers": {report.Versions{List: []report.Version{{}}, Silent: []report.Peer{"nas"}}, false},
	} {
		if got := MayPromiseVersions(x.v); got != x.want {
			t.Errorf("%s: MayPromiseVersions = %t, want %t", name, got, x.want)
		}
	}
}

func TestSecondNames(t *testing.T) {
	long := share.Name(strings.Repeat("ä", 125))
	for _, name := range []share.Name{"Documents", "report.pdf", long} {
		kept := NameKept(name, "ann", "Ann's Laptop")
		if _, err := share.ParseName(string(kept)); err != nil || !strings.Contains(string(kept), ".kept-annslaptop-") {
			t.Errorf("NameKept = %q, %v", kept, err)
		}
		for _, text := range append(ListLossNames(name), kept, NameKept(name, "ann", "")) {
			second, _ := ParseSecondName(string(text))
			main, isKnown := second.MainName()
			if !second.BelongsTo(name) || second.BelongsTo(name+"x") || isKnown != (main == name) {
				t.Errorf("%q has the main name %q, %t", text, main, isKnown)
			}
			if second.IsKeptFor("bob") || second.IsKeptFor("ann") != strings.Contains(string(text), "kept") {
				t.Errorf("%q is kept for the wrong device", text)
			}
		}
	}
	if _, ok := ParseSecondName("notes.kept-old"); ok {
		t.Error("an ordinary name counts as a second name")
	}
}
