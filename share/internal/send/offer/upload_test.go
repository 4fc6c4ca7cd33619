package offer

import (
	"testing"

	"github.com/p2pshare/p2pshare/share/names"
)

func TestCodeOfALinkIsAPassword(t *testing.T) {
	code := names.Code{Number: "482107", Words: "guitar-river-lamp"}
	for typed, want := range map[names.Code]bool{
		code:                                         true,
		{Number: "4821", Words: code.Words}:          true,
		{Number: "482108", Words: code.Words}:        false,
		{Number: "2107", Words: code.Words}:          false,
		{Number: "4821", Words: "guitar-river-wolf"}: false,
	} {
		if got := isFormOfCode(typed, code); got != want {
			t.Errorf("%s for the code %s: %v, want %v", typed, code, got, want)
		}
	}
}
