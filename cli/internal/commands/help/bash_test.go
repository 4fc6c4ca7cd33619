package help

import (
	"slices"
	"testing"
)

// Bash replaces only a part of the typed word: the part after the last word break or quote. The suggestions
// must match that part.
func TestBashCompletionMatchesReplacedPart(t *testing.T) {
	const breaks = " \t\n\"'@><=;|&(:"
	for _, c := range []struct{ line, name, want string }{
		{"p2pshare get ", "my talk.mp4", `my\ talk.mp4`},
		{`p2pshare get my\ t`, "my talk.mp4", `my\ talk.mp4`},
		{`p2pshare get "my t`, "my t$1.mp4", `my t\$1.mp4`},
		{`p2pshare get 'my t`, "my talk's.mp4", `my talk'\''s.mp4`},
		{`p2pshare get Re:`, "Re: plan.txt", `\ plan.txt`},
		{`p2pshare get "Re: p`, "Re: plan.txt", `Re: plan.txt`},
		{`p2pshare get @g/ta`, "@g/talk.mp4", `g/talk.mp4`},
		{`p2pshare get Ü`, "Über uns.txt", `Über\ uns.txt`},
		{`p2pshare get x`, "talk.mp4", ""},
	} {
		words, last := splitShell(c.line, breaks)
		if got, _ := last.quoteCompletion(c.name); got != c.want || !slices.Equal(words, []string{"p2pshare", "get"}) {
			t.Errorf("%s, completed to %q: %v, %q, want %q", c.line, c.name, words, got, c.want)
		}
	}
}
