package catalog

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// TestPlainRecordsAreDecodedAsJSON changes one field of a record after the other, and compares decodeShare
// with json.Unmarshal.
func TestPlainRecordsAreDecodedAsJSON(t *testing.T) {
	e := envelopeOf(t, sharetest.Key(t, 1))
	at := time.Date(2026, 12, 1, 2, 3, 4, 0, time.UTC)
	plain := Record{
		Share: report.Share{Name: "a ü.txt", ID: sharetest.NumberID(1), Kind: names.KindFile, Size: 5, Files: 1, Path: "/b/a ü.txt", State: report.StateShared, Added: at},
		Stage: StageLive, Envelope: &e, Own: true, Seq: 6, Expires: at.Add(time.Hour), Since: 4,
	}
	check := func(field string, r Record) {
		t.Helper()
		v, err := json.Marshal(r)
		if err != nil {
			t.Fatal(err)
		}
		want := Record{Key: 7}
		if err := json.Unmarshal(v, &want); err != nil {
			t.Fatal(err)
		}
		if got, err := decodeShare(Key(7).Bytes(), v); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("with another %s, decodeShare returns\n%+v, %v, want\n%+v", field, got, err, want)
		}
		if _, ok := decodeSimpleRecord(v); !ok && field == "" {
			t.Errorf("decodePlain refuses %s", v)
		}
		for n := range v {
			if _, ok := decodeSimpleRecord(v[:n]); ok {
				t.Errorf("decodePlain accepts the truncated record %s", v[:n])
			}
		}
	}
	check("", plain)
	bound := plain
	bound.Area.Networks = "subnet=10.0.0.0/8"
	check("", bound)
	bound.Mtime = at.UnixNano()
	check("", bound)
	for _, f := range reflect.VisibleFields(reflect.TypeFor[Record]()) {
		if f.Anonymous || f.Tag.Get("json") == "-" {
			continue
		}
		for _, other := range []any{"other", `"\<`, "", int64(3), int64(-1), int64(0), true, false, time.Time{}, at.Add(time.Millisecond).In(time.FixedZone("", 3600)), []string{"x"},
			report.Area{Declined: "x"}, report.Area{Networks: "x", Declined: "y"},
			report.Scope{LANOnly: true}, report.Scope{To: e.Sender}, []report.Problem{{Path: "x"}}, sharetest.NumberID(2), &WatchRecord{Scanned: 1}, &HowAdded{Hidden: true}} {
			r := plain
			field := reflect.ValueOf(&r).Elem().FieldByIndex(f.Index)
			v := reflect.ValueOf(other)
			if v.Kind() == field.Kind() && v.CanConvert(field.Type()) {
				field.Set(v.Convert(field.Type()))
				check(f.Name, r)
			}
		}
	}
	v, err := json.Marshal(plain)
	if err != nil {
		t.Fatal(err)
	}
	for before, after := range map[string]string{`"size":5`: `"size":+5`, `"seq":6`: `"seq":06`, `"a ü.txt"`: "\"a\t\"", `/b/`: "/\xff/"} {
		damaged := strings.Replace(string(v), before, after, 1)
		if r, ok := decodeSimpleRecord([]byte(damaged)); ok || damaged == string(v) {
			t.Errorf("decodeSimpleRecord(%q) = %+v", damaged, r)
		}
	}
	plain.Envelope = nil
	check("envelope", plain)
}
