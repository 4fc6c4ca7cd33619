package index

import (
	"maps"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
)

// editText replaces the content of p by a text, or deletes p if the text is empty. Later edits have later times.
func editText(x *Index, p names.Path, text string, minute int64) {
	v := Version{Was: x.Get(p).ID, Time: 1797724800e9 + minute*60e9, By: "ann's laptop"}
	if text != "" {
		v.ID = content.Root([]byte(text))
	}
	x.Edit(p, v)
}

func learnFrom(x, other *Index) { x.Learn(other.NewsFor(x.Known, x.Digest)) }

// meetAll lets the devices learn from each other at the same time, and returns the files on which they then agree.
func meetAll(t *testing.T, all ...*Index) []names.Path {
	t.Helper()
	for range 6 {
		var steps []func()
		for _, x := range all {
			for _, other := range all {
				news := other.NewsFor(x.Known, x.Digest)
				steps = append(steps, func() { x.Learn(news) })
			}
		}
		for _, step := range steps {
			step()
		}
	}
	for _, x := range all {
		if x.Digest != all[0].Digest || !maps.Equal(x.Known, all[0].Known) {
			t.Fatalf("the devices do not agree:\n%v\n%v", maps.Collect(x.All()), maps.Collect(all[0].All()))
		}
	}
	return slices.DeleteFunc(sortPaths(maps.Collect(all[0].All())), func(p names.Path) bool { return all[0].Get(p).ID.IsZero() })
}

func TestAllDevicesMakeTheSameCopy(t *testing.T) {
	ann, bob, nas := New(1), New(2), New(3)
	editText(ann, "plan.txt", "first", 0)
	editText(bob, "plan.txt", "second", 1)
	files := meetAll(t, ann, bob, nas)
	if ok, _ := path.Match("plan (ann-s-laptop, 2026-12-20 ????).txt", string(files[0])); !ok || len(files) != 2 {
		t.Fatalf("files = %q, want plan.txt and one copy", files)
	}
	if nas.Get("plan.txt").ID != content.Root([]byte("second")) || nas.Get(files[0]).ID != content.Root([]byte("first")) {
		t.Errorf("the later version is not in place, or the earlier one not in the copy")
	}

	editText(ann, files[0], "third", 2)
	editText(bob, files[0], "fourth", 3)
	for _, p := range meetAll(t, ann, bob, nas) {
		if strings.Count(string(p), "(") > 1 {
			t.Errorf("the copy of a copy is called %q, want a name after the original", p)
		}
	}
	if copies := nas.Copies(); len(copies) != 2 {
		t.Errorf("Copies = %q, want two", copies)
	}
}

func TestCopiesHaveValidNames(t *testing.T) {
	for _, name := range []names.Path{".profile", "a.tar.gz", names.Path(strings.Repeat("é", 125) + ".jpeg"), names.Path("a." + strings.Repeat("x", 250))} {
		for _, by := range []string{"", "../../etc", "a\x00:\\", strings.Repeat("語", 21)} {
			got := makeCopyPath("dir/"+name, Version{By: by}, 0)
			if p, err := names.ParsePath(string(got)); err != nil || p != got || Parent(got) != "dir" || findOriginal(got) == got {
				t.Errorf("makeCopyPath(%q, by %q) = %q (%v), want a valid name in dir that counts as a copy", name, by, got, err)
			}
		}
	}
}

func TestDeletionOutlivesItsVersion(t *testing.T) {
	ann, phone := New(1), New(2)
	editText(ann, "kept", "a", 0)
	editText(ann, "deleted", "b", 0)
	editText(ann, "edited", "c", 0)
	meetAll(t, ann, phone)
	editText(ann, "deleted", "", 1)
	editText(ann, "edited", "", 1)
	editText(phone, "edited", "d", 0)
	ann.ForgetDeletions(1 << 62)
	if ann.Len() != 1 {
		t.Errorf("%d versions are left, want 1", ann.Len())
	}
	if files := meetAll(t, ann, phone); !slices.Equal(files, []names.Path{"edited", "kept"}) {
		t.Errorf("files = %q, want edited and kept", files)
	}
}

// Without treatDifferencesAsConflicts, only the phone would have the file, for ever.
func TestDevicesWithTheSameStampsAgree(t *testing.T) {
	phone, ann, nas := New(1), New(2), New(3)
	editText(phone, "photo", "same", 0)
	editText(ann, "photo", "same", 0)
	learnFrom(nas, ann)
	learnFrom(nas, phone)
	editText(ann, "photo", "", 1)
	ann.ForgetDeletions(1 << 62)
	learnFrom(phone, ann)
	learnFrom(nas, ann)
	learnFrom(ann, nas)
	if files := meetAll(t, phone, ann, nas); len(files) != 1 {
		t.Errorf("files = %q, want the photo, which nobody has deleted on the phone", files)
	}
}

var (
	writtenNote = Version{ID: content.Root([]byte("text")), Size: 4, Time: 1}
	emptyNote   = Version{ID: content.Root(nil), Time: 2}
)

func TestEmptyFileDoesNotTakeTheName(t *testing.T) {
	for _, knowsOther := range []bool{false, true} {
		ann, bob := New(1), New(2)
		ann.Edit("note", writtenNote)
		if knowsOther { // but has not saved it yet
			learnFrom(bob, ann)
		}
		bob.Edit("note", emptyNote)
		if files := meetAll(t, ann, bob); len(files) != 2 || ann.Get("note").ID != writtenNote.ID {
			t.Errorf("files = %q, and the note is %+v; want the written one, and a copy", files, ann.Get("note"))
		}
	}
}

func TestDecisionOfAnEarlierReleaseIsNotOverruled(t *testing.T) {
	ann, earlier := New(1), New(2)
	ann.Edit("note", writtenNote)
	earlier.Edit("note", emptyNote)
	written := ann.Get("note")
	learnFrom(ann, earlier)

	// What 0.3.0 does at the same time.
	earlier.Known.Add(written.Stamp)
	earlier.enterConflictCopy("note", written)
	earlier.enterWinner("note", earlier.Get("note"), written)

	learnFrom(ann, earlier)
	hasText := func(p names.Path) bool { return ann.Get(p).ID == writtenNote.ID }
	if ann.Get("note").ID != emptyNote.ID || !slices.ContainsFunc(ann.Copies(), hasText) {
		t.Errorf("ann has %v, want the other device's choice, and a copy with the text", maps.Collect(ann.All()))
	}
}
