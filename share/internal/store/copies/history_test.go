package copies

import (
	"fmt"
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
)

func TestSameDownloadChangesNoRecord(t *testing.T) {
	now := Download{Offered: parse("a=2 c=3")}
	once := parse("a=1 b=2").After(now)

	if twice := once.After(now); !slices.Equal(once, twice) {
		t.Errorf("after a second download: %v, want %v", twice, once)
	}
	if !once.Has(keyOf("1")) || !once.HasFileAt("b") {
		t.Errorf("%v lacks a version of the first download", once)
	}
}

func TestRecordForgetsTheOldestVersions(t *testing.T) {
	all := parse("removed=0")
	for i := range earlierMin + 9 {
		all = append(all, Version{Key: keyOf(fmt.Sprint(i)), Age: uint16(earlierMin + 8 - i)})
	}
	all = SortVersions(all).After(Download{Offered: parse("a=new")})

	if len(all) != earlierMin+1 || !all.HasFileAt("removed") {
		t.Errorf("the record has %d versions, want %d with the file that is still on the disk", len(all), earlierMin+1)
	}
	if all.Has(keyOf("9")) || !all.Has(keyOf("10")) {
		t.Error("the record has not forgotten exactly the ten oldest versions")
	}
}

func TestRecordSurvivesItsEncoding(t *testing.T) {
	versions := parse("a=1 b=2").After(Download{Offered: parse("a=3"), KeepsAll: true})
	versions[0].Time = NoTime
	want := Record{Origin: Origin{Name: "set", Part: "train", ID: content.Root(nil)}, Path: "/data", Born: 7, Versions: versions}

	encoded := want.Encode()
	if got, ok := DecodeRecord(encoded); !ok || !got.Equal(want) {
		t.Errorf("DecodeRecord = %+v, %t, want %+v", got, ok, want)
	}
	for _, damaged := range [][]byte{nil, encoded[:10], encoded[:len(encoded)-1], []byte(`{"format":3}` + "\n"), []byte(`{"file_count":1}` + "\n")} {
		if got, ok := DecodeRecord(damaged); ok {
			t.Errorf("DecodeRecord(%q) = %+v, want none", damaged, got)
		}
	}
}

func TestRecordsOfEarlierReleasesOpen(t *testing.T) {
	id := content.Root([]byte("new"))
	last, earlier := keyOf("new"), keyOf("old")
	head := fmt.Sprintf(`{"name":"set","id":%q,"path":"/set","born":7,"file_count":1,"found_count":1}`+"\n", id)

	got, ok := DecodeRecord(slices.Concat([]byte(head), last[:], earlier[:], earlier[:]))
	want := Versions{{Key: last, Time: NoTime, Marks: Given}, {Key: earlier, Time: NoTime, Age: 1, Marks: Given | Found}}
	if !ok || !got.IsOld || got.Origin != (Origin{Name: "set", ID: id}) || !slices.Equal(got.Versions, want) {
		t.Errorf("the record of a folder = %+v, %t, want the versions %v", got, ok, want)
	}

	if got, ok := DecodeRecord(id[:]); !ok || !got.Versions.Has(NewKey(Top, id)) {
		t.Errorf("the record of a single file = %+v, %t", got, ok)
	}
}

func TestFolderThatInheritsABirthTimeIsAnotherOne(t *testing.T) {
	saved := Record{Born: 100, Number: 7}
	if !saved.IsSucceededBy(100, 8) {
		t.Error("a folder with another number counts as the recorded one")
	}
	if saved.IsSucceededBy(100, 7) || saved.IsSucceededBy(100, 0) || (Record{Born: 100}).IsSucceededBy(100, 8) {
		t.Error("the same folder, or one without a known number, counts as another one")
	}
}
