package control

import (
	"slices"
	"testing"
)

func TestPickSimilarNames(t *testing.T) {
	names := []string{"talk.mp4", "Holiday 2026.zip", "notes.txt", "secret\x1b.txt", "img1.jpg", "img2.jpg", "img3.jpg", "img4.jpg", "İlhanlı.pdf"}
	for word, want := range map[string][]string{
		"tlak":        {"talk.mp4"},
		"talk.mp5":    {"talk.mp4"},
		"HOLDAY":      {"Holiday 2026.zip"},
		"notes":       {"notes.txt"},
		"img5.jpg":    {"img1.jpg", "img2.jpg", "img3.jpg"},
		"Talk.mp4":    nil, // the name itself
		"ilhanlı.pdf": {"İlhanlı.pdf"},
		"film.mkv":    nil,
		"zip":         nil,
		"secret":      nil,
	} {
		if got := pickSimilarNames(word, names); !slices.Equal(got, want) {
			t.Errorf("pickSimilarNames(%q) = %q, want %q", word, got, want)
		}
	}
}
