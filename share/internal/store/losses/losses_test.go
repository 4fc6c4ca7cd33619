package losses

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/names"
)

// step is a change of a folder. Each letter is a file, and an upper-case one is a directory.
type step struct {
	wait          time.Duration
	answered      bool // before the change
	missing       string
	before, after int64
	held          string // the wanted result
}

func TestQuestionHoldsItsFiles(t *testing.T) {
	const later, tomorrow = 10 * time.Minute, 24 * time.Hour
	asks := step{missing: "abcdef", before: 10, after: 4, held: "abcdef"}
	for name, steps := range map[string][]step{
		"half of the files":         {{missing: "abcde", before: 10, after: 5}},
		"more than half":            {asks},
		"as many others arrive":     {{missing: "abcdef", before: 10, after: 10}},
		"nothing is lost":           {{before: 10, after: 1}},
		"only a directory is gone":  {{missing: "A", before: 10, after: 1}},
		"in two steps":              {{missing: "abcd", before: 10, after: 6}, {wait: later, missing: "ef", before: 6, after: 4, held: "ef"}},
		"on two days":               {{missing: "abcd", before: 10, after: 6}, {wait: tomorrow, missing: "ef", before: 6, after: 4}},
		"the clock is set back":     {{missing: "abcd", before: 10, after: 6}, {wait: -tomorrow, missing: "ef", before: 6, after: 4}},
		"new files do not answer":   {asks, {wait: later, missing: "abcdef", before: 110, after: 104, held: "abcdef"}},
		"time does not answer":      {asks, {wait: 100 * tomorrow, missing: "abcdef", before: 10, after: 4, held: "abcdef"}},
		"most files return":         {asks, {missing: "f", before: 10, after: 9, held: "f"}},
		"all files return":          {asks, {before: 10, after: 10}},
		"they vanish again":         {asks, {before: 10, after: 10}, asks},
		"a directory waits with it": {{missing: "Aab", before: 3, after: 1, held: "Aab"}, {missing: "A", before: 3, after: 3}},
		"other deletions go on":     {asks, {wait: later, missing: "abcdefgh", before: 10, after: 2, held: "abcdef"}},
		"one more goes at once":     {asks, {missing: "abcdefg", before: 10, after: 3, held: "abcdef"}},
		"the accident continues":    {asks, {missing: "abcdefgh", before: 10, after: 2, held: "abcdefgh"}},
		"most of the rest vanishes": {asks, {wait: later, missing: "abcdefghi", before: 10, after: 1, held: "abcdefghi"}},
		"an answer ends the count":  {asks, {answered: true, missing: "gh", before: 4, after: 2}},
	} {
		g := Guard{MostFor: time.Hour, BurstFor: time.Minute}
		now := time.Unix(1e9, 0)
		for i, s := range steps {
			now = now.Add(s.wait)
			if s.answered {
				g.NoteAnswer()
			}
			doubts := Doubts{}
			for _, letter := range s.missing {
				doubts[names.Path(letter)] = letter >= 'a'
			}
			if loss := g.Weigh(doubts, s.before, s.after, now); loss.IsOfMost() || loss.Continues() {
				g.Ask(doubts, loss.Left, now)
			}
			var held strings.Builder
			for _, p := range slices.Sorted(maps.Keys(g.Asked)) {
				held.WriteString(string(p))
			}
			if held.String() != s.held {
				t.Errorf("%s, step %d: the question holds %q, want %q", name, i+1, &held, s.held)
			}
		}
	}
}

func TestQuestionFollowsARename(t *testing.T) {
	var g Guard
	g.Ask(Doubts{"old/a": true}, 0, time.Time{})
	g.NoteRename("old/a", "new/a")
	g.NoteRename("old/b", "new/b")
	if !maps.Equal(g.Asked, Doubts{"new/a": true}) {
		t.Errorf("the question holds %v, want only new/a", g.Asked)
	}
}
