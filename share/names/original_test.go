package names

import (
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
)

func TestOriginalSurvivesAsText(t *testing.T) {
	list := content.Root([]byte("list"))
	for _, o := range []Original{
		{},
		{Mode: 0o750, Modified: time.Unix(1767323045, 89).UTC()},
		{Mode: 0, Modified: time.Date(1965, 1, 2, 3, 4, 5, 6, time.UTC)},
		{Attrs: list},
		{Attrs: list, Hidden: true},
		{Attrs: list, Hidden: true, HiddenRule: HiddenByDefault, LinkedSize: 7, HasGaps: true},
		{Attrs: list, HiddenRule: HiddenUnshared},
		{Attrs: list, HiddenRule: HiddenWithheld, LinkedSize: 7},
	} {
		for _, text := range []string{o.String(), o.String() + " later"} {
			if got := ParseOriginal(text); got != o {
				t.Errorf("ParseOriginal(%q) = %q", text, got)
			}
		}
	}
}

func TestHostileOriginalHasOnlyPermissionBits(t *testing.T) {
	for text, want := range map[string]string{"37777777777 1.0": "777 1.000000000", "-1 1.0": "", "644": "", "b3:12 hidden": ""} {
		if got := ParseOriginal(text).String(); got != want {
			t.Errorf("ParseOriginal(%q) = %q, want %q", text, got, want)
		}
	}
}
