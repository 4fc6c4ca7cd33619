package human

import (
	"strings"
	"testing"
)

func TestTextIsClippedToColumns(t *testing.T) {
	for _, test := range []struct {
		text    string
		columns int // width of text
		max     int
		want    string
	}{
		{"", 0, 3, ""}, {"abc", 3, 3, "abc"}, {"abcd", 4, 3, "ab…"}, {"abcd", 4, 1, "…"},
		{"ｒｅ", 4, 4, "ｒｅ"}, {"ｒｅｐ", 6, 5, "ｒｅ…"}, {"ｒｅｐ", 6, 4, "ｒ…"},
		{"日本", 4, 3, "日…"}, {"e\u0301a", 2, 2, "e\u0301a"}, {"e\u0301abc", 4, 2, "e\u0301…"},
		{strings.Repeat(`\u200d`, 80), 480, 40, strings.Repeat(`\u200d`, 6) + `\u2…`},
	} {
		if n := Width(test.text); n != test.columns {
			t.Errorf("%q takes %d columns, want %d", test.text, n, test.columns)
		}
		if got := Clip(test.text, test.max); got != test.want || Width(got) > test.max {
			t.Errorf("Clip(%q, %d) = %q, want %q", test.text, test.max, got, test.want)
		}
	}
}
