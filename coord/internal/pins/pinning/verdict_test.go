package pinning

import (
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/coord/report"
	sharereport "github.com/p2pshare/p2pshare/share/report"
)

// Each case changes the facts of a file with three proved replicas.
func TestJudgeOriginal(t *testing.T) {
	invite := sharereport.Sentencef("invite")
	noon := time.Date(2030, 5, 1, 12, 0, 0, 0, time.Local)
	haveTwo := func(f *Facts) {
		f.Verified = 2
		f.Proved = &report.Proved{Copies: 2, Elsewhere: 1}
	}
	beginCopying := func(f *Facts) {
		f.Verified = 0
		f.Proved = nil
	}
	for _, x := range []struct {
		name   string
		change func(*Facts)
		want   report.Reason
		text   string // the end of the message and the advice, joined by " / "
	}{
		{"all proved", func(*Facts) {}, report.ReasonSafe, "3 of 3 are verified: you can delete /taxes"},
		{"no path", func(f *Facts) { f.Path = "" }, report.ReasonSafe, "3 of 3 are verified"},
		{"a hostile path", func(f *Facts) { f.Path = "/a\nb" }, report.ReasonSafe, `/a\x0ab`},
		{"the awaited two", haveTwo, report.ReasonSafe, "2 of 3 are verified: you can delete /taxes"},
		{"a spare replica fails", func(f *Facts) { f.Verified = 4 }, report.ReasonSafe, "you can delete /taxes"},
		{"a remedy for a third replica", func(f *Facts) { haveTwo(f); f.Wanted, f.Remedy = 2, invite }, report.ReasonSafe, "you can delete /taxes"},

		{"edited", func(f *Facts) { f.WasEdited = true }, report.ReasonEdited, "pin it again with --replace"},
		{"edited and sealed", func(f *Facts) { f.WasEdited, f.IsSealed = true, true }, report.ReasonEdited, "with --sealed --replace"},
		{"adopted", func(f *Facts) { f.Proved.InPlace = 1 }, report.ReasonInPlace, "your own file: keep it"},
		{"only here", func(f *Facts) { f.Verified, f.Proved, f.Remedy = 1, &report.Proved{Copies: 1}, invite }, report.ReasonOnlyHere,
			"none on another device: keep your file / fewer copies than wanted: invite"},
		{"hidden files", func(f *Facts) { f.LacksFiles = true }, report.ReasonLacksFiles, "keep your folder"},
		{"no role for the phrase", func(f *Facts) { f.CannotRestore = true }, report.ReasonUnrestorable, "keep the original"},
		{"expires", func(f *Facts) { f.Expires = noon }, report.ReasonExpires, "they expire on 2030-05-01 12:00"},
		{"one proof fails", func(f *Facts) { f.Proved.Copies = 2 }, report.ReasonUnproved, "waits for them"},
		{"one of two proofs fails", func(f *Facts) { haveTwo(f); f.Proved.Copies = 1 }, report.ReasonUnproved, "waits for them"},
		{"no replica is wanted", func(f *Facts) { f.Verified, f.Wanted, f.Proved = 0, 0, &report.Proved{} }, report.ReasonUnproved, "waits for them"},
		{"unreadable now", func(f *Facts) { f.IsUncompared = true }, report.ReasonUncompared, "/taxes could not be compared with them: keep it, if you still have it"},
		{"too few members", func(f *Facts) { haveTwo(f); f.HasSettled, f.Remedy = true, invite }, report.ReasonTooFew,
			"unless so few are enough for you / fewer copies than wanted: invite"},
		{"replaces", func(f *Facts) { f.Replaces = true }, report.ReasonReplaceable, "they match /taxes"},
		{"replaces, too few members", func(f *Facts) { f.Replaces, f.HasSettled = true, true }, report.ReasonTooFew, "keep your file"},

		{"copying", beginCopying, report.ReasonCopying, "pin --wait waits for it"},
		{"copied, but not asked", func(f *Facts) { f.Proved = nil }, report.ReasonCopying, "pin --wait waits for it"},
		{"copying without hidden files", func(f *Facts) { beginCopying(f); f.LacksFiles = true }, report.ReasonLacksFiles, "will lack some files: keep your folder"},
		{"copying for a time", func(f *Facts) { beginCopying(f); f.Expires = noon }, report.ReasonExpires, "2030-05-01 12:00; p2pshare pins shows their progress"},
		{"no member stores", func(f *Facts) { beginCopying(f); f.HasNoHolder, f.Remedy = true, invite }, report.ReasonNoHolder, "no member can keep a copy: invite"},
	} {
		f := Facts{Path: "/taxes", Verified: 3, Wanted: 3, Proved: &report.Proved{Copies: 3, Elsewhere: 2}}
		x.change(&f)
		v := JudgeOriginal(f)
		text := strings.Join(append([]string{v.Message}, v.Advice...), " / ")
		if v.Reason != x.want || !strings.HasSuffix(text, x.text) {
			t.Errorf("%s: JudgeOriginal = %s, %q; want %s, and the end %q", x.name, v.Reason, text, x.want, x.text)
		}
		if v.Reason != report.ReasonSafe && strings.Contains(text, "can delete") {
			t.Errorf("%s: the reason is %s, and the text is %q", x.name, v.Reason, text)
		}
	}
}

// Without --sealed, the members would get a copy that they can read.
func TestAdviceForAnEditedSealedFile(t *testing.T) {
	for _, isSealed := range []bool{false, true} {
		v := JudgeOriginal(Facts{Path: "/home/ann/taxes", WasEdited: true, IsSealed: isSealed, Proved: &report.Proved{}})
		if advice := strings.Join(v.Advice, "\n"); strings.Contains(advice, "--sealed") != isSealed {
			t.Errorf("sealed: %t, and the advice is %s", isSealed, advice)
		}
	}
}

func TestCopyOnAnOutdatedMemberJustifiesNoDeletion(t *testing.T) {
	for outdated, want := range []Permanence{StaysAsFirst, StaysAsFirst, HasOnlyOldPeers} {
		var job Job
		job.checks.proved = &report.Proved{Copies: 3, Elsewhere: 2, Outdated: outdated}
		if got := job.findPermanence(t.Context()); got != want {
			t.Errorf("with %d of 2 other members outdated, the permanence is %d, want %d", outdated, got, want)
		}
	}
}
