package manual

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestTranslationsFollowTheEnglishPages fails if an English page gets other headings, commands, tables or links,
// and its translation does not.
func TestTranslationsFollowTheEnglishPages(t *testing.T) {
	codeBlock := regexp.MustCompile("(?ms)^```.*?^```")
	outline := regexp.MustCompile("(?ms)^```.*?^```|^#+ |^\\|")
	mention := regexp.MustCompile("`[^`]+`|\\]\\([^#)][^)]*\\)")
	mentions := func(text string) []string {
		text = strings.ReplaceAll(codeBlock.ReplaceAllString(text, ""), "\n", " ")
		return mention.FindAllString(strings.ReplaceAll(text, "-fr.md", ".md"), -1)
	}
	translations := 0
	for _, topic := range Topics() {
		original := Original(topic)
		if original == topic {
			continue
		}
		translations++
		page, _ := Page(topic)
		english, _ := Page(original)
		if !strings.Contains(page, "model-translated") {
			t.Errorf("%s.md does not say that it is model-translated", topic)
		}
		if got, want := outline.FindAllString(page, -1), outline.FindAllString(english, -1); !slices.Equal(got, want) {
			t.Errorf("%s.md has these headings, examples and rows:\n%q\n%s.md has:\n%q", topic, got, original, want)
		}
		got, want := mentions(page), append(mentions(english), "]("+original+".md)")
		for _, m := range slices.Concat(got, want) {
			if slices.Contains(got, m) != slices.Contains(want, m) {
				t.Errorf("only one of %s.md and %s.md has %s", topic, original, m)
			}
		}
	}
	if translations == 0 {
		t.Error("found no translation")
	}
}

func TestPagesForUsersAreShort(t *testing.T) {
	const linesMax = 170
	parts := Parts()
	for _, part := range parts[:len(parts)-1] { // the last part is for developers
		for _, topic := range part.Topics {
			if topic == "speed" {
				continue // all figures stand in its tables, so it grows with each benchmark
			}
			page, _ := Page(topic)
			if lines := strings.Count(page, "\n"); lines > linesMax {
				t.Errorf("%s.md has %d lines, want at most %d: move rare cases to the details of a command", topic, lines, linesMax)
			}
		}
	}
}
