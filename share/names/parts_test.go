package names

import (
	"slices"
	"testing"
)

// Peers of earlier releases search for whole words, so these stay in the index.
func TestIndexHasWholeWordsAndTheirLongerParts(t *testing.T) {
	for name, want := range map[Name][]string{
		"HolidayPhotos2024.mp4": {"2024", "holiday", "holidayphotos2024", "mp4", "photos"},
		"myHTMLPage":            {"html", "myhtmlpage", "page"},
		"Annual REPORT":         {"annual", "report"},
	} {
		if got := IndexWordsAndParts(name); !slices.Equal(got, want) {
			t.Errorf("IndexWordsAndParts(%q) = %q, want %q", name, got, want)
		}
	}
}
