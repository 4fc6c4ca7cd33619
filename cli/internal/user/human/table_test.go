package human

import (
	"strings"
	"testing"
)

func TestTablesFitTheScreenAndCutNothing(t *testing.T) {
	columns := []Column{{Header: "NAME"}, {Header: "EMPTY"}, {Header: "SIZE", IsNumber: true}, {Header: "NOTE", IsProse: true}}
	rows := [][]string{
		{"日本.txt", "", "3 B", "short"},
		{"\x1b[2mdim\x1b[0m", "", "12 KiB", "this note is longer than the room that it has"},
		{"a name with spaces that the user types.txt", "", "1 B"},
	}
	want := `NAME        SIZE  NOTE
日本.txt     3 B  short
dim       12 KiB  this note is longer than
                  the room that it has
a name with spaces that the user types.txt
             1 B`
	if got := stripStyles(strings.Join(Table(columns, rows, 42), "\n")); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
